import { describe, expect, it } from 'vitest';
import {
  type AnyStateMachine,
  assign,
  createMachine,
  fromPromise,
  raise,
  sendParent,
} from 'xstate';
import { doubtKinds } from '../../properties/search/doubts.js';
import { slow } from '../../testSupport/sampling.js';
import { checkChart } from './checkChart.js';

/** An upload that is stuck for good once it has used its retries. */
const upload = (retriesMax: number) =>
  createMachine({
    id: 'upload',
    context: { retries: 0 },
    initial: 'sending',
    states: {
      sending: { on: { fail: 'failed', finish: 'sent' } },
      failed: {
        on: {
          retry: {
            guard: ({ context }) => context.retries < retriesMax,
            target: 'sending',
            actions: assign({ retries: ({ context }) => context.retries + 1 }),
          },
        },
      },
      sent: { type: 'final' },
    },
  });
const canReach = { Sent: ({ value }: { value: unknown }) => value === 'sent' };

describe('checkChart', () => {
  it('proves an invariant of a finite chart', slow, () => {
    const verdict = checkChart(upload(2), {
      invariants: { Bounded: ({ context }) => context.retries <= 2 },
    });
    expect(verdict).toMatchObject({ ok: true, isComplete: true, states: 9, doubts: [] });
  });

  it('finds the state from which a goal is out of reach', () => {
    expect(checkChart(upload(1), { canReach }).counterexample).toMatchObject({
      message: 'Sent is out of reach after fail → retry → fail',
      transitions: { 'sending: fail line 1': 2, 'sending: finish line 1': 0 },
      active: ['upload.failed'],
    });
  });

  it('returns the shortest counterexample of all properties', () => {
    const { ok, counterexample } = checkChart(upload(3), {
      canReach,
      invariants: {
        Few: ({ context }) => context.retries < 2,
        None: ({ context }) => context.retries < 1,
      },
    });
    expect(ok).toBe(false);
    expect(counterexample).toMatchObject({
      property: 'None',
      events: [{ type: 'fail' }, { type: 'retry' }],
    });
  });

  const needsPayload = createMachine({
    initial: 'open',
    states: {
      open: { on: { pay: { guard: ({ event }) => event['amount'] > 0, target: 'sent' } } },
      sent: {},
    },
  });
  it.each([
    [upload(Number.POSITIVE_INFINITY), 'stopped at 50 states'],
    [needsPayload, 'needs a payload'],
  ])(
    'neither passes nor invents a counterexample if the search is incomplete (%#)',
    (machine: any, reason) => {
      const options = { canReach, limit: 50 };
      expect(checkChart(machine, options)).toMatchObject({
        ok: false,
        isComplete: false,
        counterexample: undefined,
      });
      expect(checkChart(machine, options).message).toContain(reason);
    },
  );

  it('reports a hang in a state that lacks no payload', () => {
    const onDone = { target: 'sent', actions: assign({ user: ({ event }: any) => event.output }) };
    const states = {
      loading: {
        invoke: { id: 'load', src: fromPromise(async () => 1), onDone, onError: 'asking' },
      },
      asking: {
        invoke: { src: createMachine({ entry: sendParent({ type: 'failed' }) }) },
        on: { failure: 'sent' },
      },
      sent: {},
    };
    const machine = createMachine({ initial: 'loading', states } as never);
    expect(checkChart(machine, { canReach, children: true, events: () => [] })).toMatchObject({
      isComplete: false,
      counterexample: { message: 'Sent is out of reach after xstate.error.actor.load' },
    });
  });

  it('sends an event without its payload to the states that do not read it', () => {
    const open = {
      on: { pay: { guard: ({ event }: any) => event.amount > 0, target: 'sent' }, hold: 'held' },
    };
    const counterexampleWith = (target: string) => {
      const states = { open, held: { on: { pay: target } }, sent: {}, lost: {} };
      return checkChart(createMachine({ initial: 'open', states } as never), {
        canReach,
      }).counterexample;
    };
    expect(counterexampleWith('sent')).toBeUndefined();
    expect(counterexampleWith('lost')?.events).toEqual([{ type: 'hold' }]);
  });

  describe('a state name in a condition', () => {
    const cart = createMachine({
      initial: 'open',
      states: {
        open: { initial: 'empty', states: { empty: {} }, on: { ship: 'v1\\.0' } },
        'v1.0': {},
      },
    });
    const check = (value: unknown, kind = 'canReach') =>
      checkChart(cart, { [kind]: { Named: (snapshot: any) => snapshot.matches(value) } });

    it.each(['open', 'open.empty', { open: 'empty' }, { open: {} }, 'v1\\.0'])(
      'may be %j',
      (value) => {
        expect(check(value).doubts).toEqual([]);
      },
    );

    it.each(['invariants', 'canReach'])('is refused in %s if the chart lacks it', (kind) => {
      for (const value of ['open.emty', { open: 'emty' }])
        expect(() => check(value, kind)).toThrow(
          'there is no state open.emty; did you mean open.empty?',
        );
    });
  });

  describe.each([
    { after: { patience: 'sent' } },
    { entry: raise({ type: 'late' }, { delay: 'patience' as never }), on: { late: 'sent' } },
  ])('a delay without an implementation (%#)', (timer) => {
    const chart = (open: object) =>
      createMachine({
        initial: 'open',
        states: { open: { ...timer, ...open }, sent: {} },
      } as never);
    const invariants = { Alive: ({ status }: { status: string }) => status !== 'error' };

    it.each([false, true])('is a timer (in a child: %s)', (children) => {
      const saving = chart({ invoke: { id: 'save', src: fromPromise(async () => {}) } });
      const machine = children ? createMachine({ invoke: { src: saving } }) : saving;
      const { counterexample, doubts } = checkChart(machine, {
        invariants,
        children,
        events: () => [],
      });
      expect(counterexample?.message).toBe('Alive does not hold after xstate.error.actor.save');
      expect(doubts.map(({ name }) => name)).toContain('no-implementation:patience');
      expect(saving.implementations.delays['patience']).toBeUndefined();
    });

    it('may be shorter or longer than another', () => {
      const machine = chart({
        initial: 'early',
        states: { early: { after: { 5: 'late' } }, late: {} },
      });
      const seen = new Set<string>();
      const Any = ({ value }: { value: unknown }) => seen.add(JSON.stringify(value)).size > 0;
      const waive = ['no-implementation:patience'];
      expect(checkChart(machine, { invariants: { Any }, events: () => [], waive }).ok).toBe(true);
      expect(seen.size).toBe(3);
    });
  });

  it('refuses conditions that cannot fail', () => {
    expect(() => checkChart(upload(1), {})).toThrow('name a condition');
    const invariants = { Async: (async () => false) as never };
    expect(() => checkChart(upload(1), { invariants })).toThrow(
      'must return true or false, but it is async',
    );
  });

  it('is undecided by a branch that was never taken, unless that doubt is waived', () => {
    const options = { invariants: { Any: () => true }, events: [{ type: 'pay', amount: 0 }] };
    const { ok, counterexample, message } = checkChart(needsPayload, options);
    expect([ok, counterexample]).toEqual([false, undefined]);
    expect(message).toContain('waive: ["unreached:open: pay line 1"]');
    const isOkWith = (name: string) => checkChart(needsPayload, { ...options, waive: [name] }).ok;
    const names = ['unreached:open: pay line 1', 'unreached', 'unreached:other', 'limit'];
    expect(names.map(isOkWith)).toEqual([true, true, false, false]);
  });

  it('lets no waiver hide a failure', () => {
    expect(checkChart(upload(1), { canReach, waive: doubtKinds }).ok).toBe(false);
  });

  describe.each([
    ['invoked', (src: AnyStateMachine) => ({ invoke: { id: 'job', src } })],
    [
      'spawned',
      (src: AnyStateMachine) => ({
        entry: assign({ job: ({ spawn }) => spawn(src, { id: 'job' }) }),
      }),
    ],
  ])('a child machine that is %s', (_, start) => {
    const parentOf = (last: object) => {
      const child = createMachine({
        initial: 'busy',
        states: { busy: { after: { 100: 'last' } }, last },
      });
      const open = { ...start(child), on: { 'xstate.done.actor.job': 'sent' } };
      return createMachine({ initial: 'open', states: { open, sent: {} } } as never);
    };

    it('runs', () => {
      expect(checkChart(parentOf({ type: 'final' }), { canReach }).ok).toBe(true);
      expect(checkChart(parentOf({}), { canReach }).counterexample?.property).toBe('Sent');
    });

    it('is a doubt if it must not run', () => {
      const { doubts } = checkChart(parentOf({}), { canReach, children: false });
      expect(doubts.map(({ name }) => name)).toEqual(['not-modelled:job']);
    });
  });

  it('checks each input of a list, and counts the transitions that any of them takes', () => {
    const machine = createMachine({
      context: ({ input }) => ({ size: input }),
      initial: 'open',
      states: {
        open: {
          on: {
            go: [
              { guard: ({ context }) => context.size === 0, target: 'sent' },
              { guard: ({ context }) => context.size === 1, target: 'sent' },
            ],
          },
        },
        sent: {},
      },
    });
    expect(checkChart(machine, { canReach, input: 0 }).ok).toBe(false);
    expect(checkChart(machine, { canReach, input: [0, 1] })).toMatchObject({ ok: true, states: 4 });
    expect(checkChart(machine, { canReach, input: [0, 1, 2] }).counterexample).toMatchObject({
      input: 2,
      message: 'Sent is out of reach at the beginning, with the input 2',
    });
    expect(() => checkChart(machine, { canReach, input: [] })).toThrow('the list is empty');
  });

  it('stops before its limit if the states are large', slow, () => {
    const machine = createMachine({
      context: { count: 0, text: 'x'.repeat(1_000_000) },
      on: { add: { actions: assign({ count: ({ context }) => context.count + 1 }) } },
    });
    const { states, doubts } = checkChart(machine, { invariants: { Any: () => true } });
    expect(states).toBeLessThan(100);
    expect(doubts.map(({ name }) => name)).toEqual(['limit']);
  });
});
