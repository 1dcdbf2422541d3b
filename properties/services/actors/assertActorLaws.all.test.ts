import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { assign, createMachine, fromPromise, setup } from 'xstate';
import { replicate } from '../../../services/replicated/replicate.js';
import { activity } from '../../../services/replicated/step/activity.js';
import { instance } from '../../../services/replicated/step/messages/instanceLogic.js';
import { sendToInstance } from '../../../services/replicated/step/messages/sendToInstance.js';
import { assertLaws, LawBroken } from '../../search/assertLaws.js';
import { assertShardLaws } from '../shards/assertShardLaws.js';
import { type ActorSearch, assertActorLaws, playActors, searchActors } from './assertActorLaws.js';

const unreachable = (): Promise<number> => Promise.reject(new Error('the search called it'));

const receipt = createMachine({
  initial: 'printing',
  states: {
    printing: { invoke: { id: 'print', src: fromPromise(unreachable), onDone: 'done' } },
    done: {},
  },
});

const order = setup({
  actors: { charge: activity(unreachable, { timeoutMs: 600 }), receipt },
}).createMachine({
  context: { cents: 0 },
  initial: 'open',
  states: {
    open: { on: { pay: 'charging', refund: 'refunded' } },
    charging: {
      invoke: {
        id: 'charge',
        src: 'charge',
        onDone: { target: 'checking', actions: assign({ cents: ({ event }) => event.output }) },
        onError: [
          { guard: ({ event }) => Object(event.error).code === 'ACTIVITY_TIMEOUT', target: 'late' },
          { target: 'declined' },
        ],
      },
    },
    checking: { always: 'paid' },
    paid: { invoke: { src: 'receipt' } },
    late: { after: { 2_000: 'declined' } },
    declined: {},
    refunded: {},
  },
});

const machines = replicate({ order }, { effects: 'leader' });
const command = fc.record({
  machine: fc.constant('order' as const),
  key: fc.constantFrom('a', 'b', 'c', 'd', 'e', 'f'),
  event: fc.constant({ type: 'pay' }),
});
const search: ActorSearch<{ order: typeof order }> = {
  machines,
  command,
  activities: { charge: { output: fc.integer({ min: 1, max: 9 }) }, print: { error: false } },
  runs: 12,
  servers: 1,
  waive: ['unreached'],
};

describe('the search of replicated actors', () => {
  it('runs activities on workers that fail, and applies only the latest attempt', () => {
    let hasChangedWorker = false;
    assertActorLaws({
      ...search,
      workers: 2,
      groups: 2,
      servers: 3,
      runs: 6,
      activities: {
        charge: { output: ({ token }) => fc.constant(token), delayMs: fc.constant(500) },
        print: { error: false },
      },
      invariants: {
        fenced: ({ instances, attempts }) =>
          instances.every(({ key, snapshot }) => {
            const own = attempts.filter((it) => it.key === key && it.activity === 'charge');
            hasChangedWorker ||= new Set(own.flatMap(({ worker }) => worker ?? [])).size > 1;
            return (
              !snapshot.matches('paid') || own.every((it) => it.token <= snapshot.context.cents)
            );
          }),
      },
      eventually: {
        ended: ({ instances }) => !instances.some(({ snapshot }) => snapshot.matches('charging')),
      },
    });
    expect(hasChangedWorker).toBe(true);
  });

  it.each([0, 2])('resumes a stream from its checkpoint, with %i workers and moves', (workers) => {
    const stream = activity(unreachable, {
      retry: { attempts: Infinity, delayMs: 50, factor: 1 },
      concurrency: { key: () => 'tenant', limit: 2 },
      interruptionsMax: Infinity,
    });
    const agent = setup({ actors: { stream } }).createMachine({
      context: { text: '' },
      initial: 'writing',
      on: { token: { actions: assign({ text: ({ context, event }) => context.text + event.n }) } },
      states: { writing: { invoke: { src: 'stream', onDone: 'done' } }, done: {} },
    });
    const steps = [1, 2, 3, 4].map((n) => ({ event: { type: 'token', n }, checkpoint: n }));
    let hasResumed = false;
    const agents = replicate({ order: agent });
    assertActorLaws({
      machines: agents,
      command,
      workers,
      groups: 2,
      runs: 3,
      activities: {
        stream: {
          progress: ({ checkpoint = 0 }) => fc.constant(steps.slice(checkpoint)),
          delayMs: fc.constant(500),
        },
      },
      eventually: {
        exact: ({ instances, attempts }) => {
          hasResumed ||= attempts.some(({ checkpoint }) => checkpoint > 0);
          return instances.every(({ snapshot }) => snapshot.context.text === '1234');
        },
      },
      waive: ['unreached', 'unknown-name:pay'],
    });
    expect(hasResumed).toBe(true);
  });

  it('reaches the states behind outputs, errors and timeouts, and names the others', () => {
    const { unreached } = assertActorLaws({
      ...search,
      unreachable: { 'order.refunded': 'no client asks for it' },
      waive: ['unreached:order.open: refund line 1'],
      invariants: {
        'the amount was charged': ({ instances, attempts }) =>
          instances.every(
            ({ key, snapshot }) =>
              !snapshot.matches('paid') ||
              attempts.some(
                (item) =>
                  item.key === key && Object(item.outcome).output === snapshot.context.cents,
              ),
          ),
      },
      eventually: {
        'no order is pending': ({ instances }) =>
          instances.every(
            ({ snapshot }) => snapshot.matches('paid') || snapshot.matches('declined'),
          ),
      },
    });
    expect(unreached).toEqual({
      states: ['order.refunded'],
      transitions: ['order.open: refund line 1'],
    });
    expect(() => searchActors({ ...search, runs: 1, waive: [] })).toThrow('order.refunded');
  });

  // Another event delays the attempt into its fault with seed 1, and speeds it up with seed 5.
  it.each([1, 5])('shrinks to one event and one fault, and replays its message (%i)', (seed) => {
    const invariants: typeof search.invariants = {
      'never late': ({ instances }) => instances.every(({ snapshot }) => !snapshot.matches('late')),
    };
    let error: unknown;
    try {
      assertActorLaws({ ...search, invariants, faults: [], seed });
    } catch (thrown) {
      error = thrown;
    }
    expect(error).toBeInstanceOf(LawBroken);
    const { message, found } = error as LawBroken;
    expect(message).toMatch(/^never late.*is in "late".*attempt 1 of charge.*hangs/su);
    const minimal = { windows: [], load: [{}], activityFaults: [{ kind: 'timeout' }] };
    expect(found.case.schedule).toMatchObject(minimal);
    const printed = JSON.parse(message.slice(message.lastIndexOf('\n{\n')));
    expect(playActors({ ...search, invariants }, printed).violations).toEqual([found.violation]);
  });

  it('finds a condition that never becomes true, also while instances move', () => {
    const eventually = { never: () => false };
    const options = { groups: 2, settleMs: 1_000, faults: [], runs: 1, shrinkRunsMax: 0 };
    expect(searchActors({ ...search, ...options, eventually }).found?.violation.law).toBe('never');
  });

  it('finds what only calls that share an entry can cause in one group', () => {
    const payment = createMachine({
      initial: 'open',
      states: {
        open: { on: { confirm: 'paid', '@cancelled': 'voided' } },
        paid: { type: 'final' },
        voided: { type: 'final' },
      },
    });
    const pay = instance('payment', ({ parentKey }) => parentKey);
    // These use up the call's own messages, so the cancellation waits for the end of the entry.
    const exit: any = Array.from({ length: 64 }, () =>
      sendToInstance('desk', 'a', { type: 'note' }),
    );
    const sale = setup({ actors: { pay } }).createMachine({
      initial: 'paying',
      states: {
        paying: { invoke: { src: 'pay', onDone: 'paid' }, on: { cancel: 'cancelled' }, exit },
        paid: {},
        cancelled: {},
      },
    });
    const calls = ['a', 'b', 'c', 'd', 'e', 'f'].flatMap((key) => [
      { machine: 'sale', key, start: {} },
      { machine: 'sale', key, event: { type: 'cancel' } },
      { machine: 'payment', key, event: { type: 'confirm' } },
    ]);
    const { found } = searchActors<any>({
      machines: replicate(
        { sale, payment, desk: createMachine({}) },
        { create: { sale: false, payment: false } },
      ),
      command: fc.constantFrom<any>(...calls),
      invariants: {
        uncrossed: ({ instances }) => {
          const keysIn = (value: string) =>
            instances.filter(({ snapshot }) => snapshot.value === value).map(({ key }) => key);
          return !keysIn('cancelled').some((key) => keysIn('paid').includes(key));
        },
      },
      servers: 1,
      faults: [],
      runs: 60,
    });
    const { load } = found!.case.schedule;
    const { at, client } = load.at(-1)!;
    expect(found!.case.schedule).toMatchObject({ connection: 'direct' });
    expect(load.at(-2)).toMatchObject({ at, client });
  });

  it('lets idle hours pass, and replays them', () => {
    const offer = createMachine({
      initial: 'open',
      states: { open: { on: { pay: {} }, after: { 3_600_000: 'expired' } }, expired: {} },
    });
    const offers: ActorSearch<{ order: typeof offer }> = {
      machines: replicate({ order: offer }),
      command,
      invariants: { open: ({ instances }) => instances.every((it) => it.snapshot.matches('open')) },
      servers: 1,
      faults: [],
    };
    const { case: saved, violation } = searchActors(offers).found!;
    expect(saved.schedule).toMatchObject({ load: [{}], idle: { load: [{}] } });
    expect(playActors(offers, JSON.parse(JSON.stringify(saved))).violations).toEqual([violation]);
  });

  it('needs no model of an activity that only the idle hours reach', () => {
    const offer = createMachine({
      initial: 'open',
      states: {
        open: { on: { pay: {} }, after: { 3_600_000: 'reminding' } },
        reminding: { invoke: { src: activity(async () => {}) } },
      },
    });
    const machines = replicate({ order: offer });
    const { found, unreached } = searchActors({
      machines,
      command,
      servers: 1,
      faults: [],
      runs: 6,
    });
    expect([found, unreached.states]).toEqual([undefined, []]);
  });

  it('counts the idle hours in the time of an attempt', () => {
    const remind = activity(async () => {});
    const offer = setup({ actors: { remind } }).createMachine({
      initial: 'open',
      states: {
        open: { on: { pay: {} }, after: { 3_600_000: 'reminding' } },
        reminding: { invoke: { src: 'remind' } },
      },
    });
    const { found, unreached } = searchActors<{ order: typeof offer }>({
      machines: replicate({ order: offer }),
      command,
      activities: { remind: { error: false } },
      invariants: { late: ({ attempts }) => attempts.every(({ at }) => at >= 3_600_000) },
      servers: 1,
      faults: [],
      runs: 6,
    });
    expect([found, unreached.states]).toEqual([undefined, []]);
  });

  it('finds an error without a handler', () => {
    const activities = { ...search.activities, print: {} };
    const { found } = searchActors({ ...search, activities, shrinkRunsMax: 0 });
    expect(found?.violation.detail).toMatch(/^order\/. has failed.*a simulated failure/u);
  });

  it.each([{}, { start: {} }])('does not convert the events of its own version (%j)', (fields) => {
    const ledger = createMachine({
      context: { cents: 0 },
      on: { book: { actions: assign({ cents: ({ event }) => event['cents'] }) } },
    });
    const book = (old: any) => ({ type: 'book', cents: 100 * old.cents });
    const migratePayloads = { ledger: { events: { book } } };
    const machines = replicate({ ledger }, { version: 2, migratePayloads });
    const { found } = searchActors({
      machines,
      command: fc.constant({
        machine: 'ledger' as const,
        key: 'a',
        event: { type: 'book', cents: 1 },
        ...fields,
      }),
      invariants: {
        Unconverted: ({ instances }) => instances.every((it) => it.snapshot.context.cents <= 1),
      },
      runs: 2,
      servers: 1,
      shrinkRunsMax: 0,
    });
    expect(found?.violation).toBeUndefined();
  });

  it('rejects an async activity without a model, and an async invariant', () => {
    expect(() => searchActors({ ...search, activities: { charge: {} } })).toThrow(
      /"print" is async/u,
    );
    const invariants = { late: (() => Promise.resolve(false)) as never };
    const { found } = searchActors({ ...search, invariants, shrinkRunsMax: 0 });
    expect(found?.violation.detail).toContain('late must return true or false, but it is async');
  });

  it('is named by the searches that cannot finish an async activity', () => {
    const remedy = /activity charge is async.*assertActorLaws/u;
    expect(() => assertLaws({ stateMachine: machines, command, runs: 5 })).toThrow(remedy);
    const sharding = { stateMachine: () => machines(), command, model: false as const };
    expect(() => assertShardLaws({ ...sharding, groups: 2, faults: [] })).toThrow(remedy);
  });
});
