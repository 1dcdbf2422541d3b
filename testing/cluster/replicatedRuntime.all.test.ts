import { of } from 'rxjs';
import { describe, expect, it } from 'vitest';
import {
  assign,
  createActor,
  createMachine,
  fromCallback,
  fromObservable,
  fromPromise,
  sendTo,
  setup,
} from 'xstate';
import type { ActorConnection } from '../../services/replicated/client/followChanges.js';
import {
  type MachinesByName,
  type ReplicateOptions,
  replicate,
} from '../../services/replicated/replicate.js';
import { now } from '../../services/replicated/sandbox/stepContext.js';
import { type ActivityCall, activity } from '../../services/replicated/step/activity.js';
import { createTestCluster } from './createTestCluster.js';

function start<Ms extends MachinesByName>(charts: Ms, options: ReplicateOptions<Ms> = {}) {
  const machines = replicate(charts, options);
  return { machines, cluster: createTestCluster({ seed: 1, stateMachine: machines }) };
}

const order = setup({
  types: {
    input: {} as { lines: number[] },
    context: {} as { lines: number[]; openedMs: number },
    events: {} as { type: 'add'; line: number } | { type: 'close' | 'other' | 'expire' },
  },
}).createMachine({
  context: ({ input }) => ({ lines: [...input.lines], openedMs: now() }),
  initial: 'open',
  states: {
    open: {
      on: {
        add: {
          actions: assign(({ context, event }) => {
            if (event.line < 0) throw new Error('a negative line');
            return { lines: [...context.lines, event.line] };
          }),
        },
        expire: { guard: ({ context }) => now() - context.openedMs > 500, target: 'closed' },
        close: 'closed',
      },
    },
    closed: { type: 'final' },
  },
});

describe('the logic of an instance', () => {
  it('begins it once with input, and tells whether it exists', async () => {
    const { machines, cluster } = start({ order });
    const logic = machines.actor(cluster, 'order', '7');
    const before = await cluster.settled(Promise.all([logic.exists(), logic.find()]));
    expect(before).toEqual([false, undefined]);
    await expect(cluster.settled(logic.read())).rejects.toMatchObject({ reason: 'missing' });
    const first = await cluster.settled(logic.start({ input: { lines: [1] } }));
    const second = await cluster.settled(logic.start({ input: { lines: [2] } }));
    expect([first.created, second.created]).toEqual([true, false]);
    expect(second.snapshot.context.lines).toEqual([1]);
    expect(await cluster.settled(logic.exists())).toBe(true);
    expect(second.snapshot.can({ type: 'expire' })).toBe(false);
    await cluster.advance(600);
    expect(second.snapshot.can({ type: 'expire' })).toBe(true);
  });

  it('applies an id once, also after a leader change and after the instance is gone', async () => {
    const { machines, cluster } = start({ order }, { finalKeptMs: 0 });
    const logic = machines.actor(cluster, 'order', '7');
    await cluster.settled(logic.start({ input: { lines: [] } }));
    const add = (line: number, id: string) =>
      cluster.settled(logic.execute({ type: 'add', line }, { id }));
    const first = await add(1, 'a');
    await expect(add(-1, 'b')).rejects.toMatchObject({ code: 'RAFT_APPLY_THREW' });
    cluster.crash(cluster.leader()!);
    const repeated = await add(1, 'a');
    expect(repeated).toMatchObject({ index: first.index, handled: true });
    expect(repeated.snapshot?.context.lines).toEqual([1]);
    await expect(add(-1, 'b')).rejects.toThrow('a negative line');
    await expect(add(2, 'b')).rejects.toMatchObject({ reason: 'idReused' });
    await expect(add(2, '')).rejects.toThrow('an id must be a string of 1 to 256');
    const other = logic.execute({ type: 'other' }, { rejectUnhandled: false });
    expect((await cluster.settled(other)).handled).toBe(false);
    await cluster.settled(logic.execute({ type: 'close' }));
    expect(await add(1, 'a')).toEqual({ index: first.index, handled: true, snapshot: undefined });
    expect(await cluster.settled(logic.exists())).toBe(false);
  });

  it('lets concurrent events share an entry, but never those of one instance', async () => {
    const { machines, cluster } = start(
      { order },
      { input: { order: () => ({ lines: [] }) }, create: { order: true } },
    );
    await cluster.advance(1_000);
    const add = (key: string, line: number) =>
      machines.actor(cluster, 'order', key).execute({ type: 'add', line });
    await cluster.settled(add('a', 0));
    const sent = [add('a', 1), add('b', 1), add('c', -1).catch(String), add('d', 1), add('d', 2)];
    const [a, b, c, d1, d2] = (await cluster.settled(Promise.all(sent))) as any[];
    expect(b.index).toBeGreaterThan(a.index);
    expect(d1.index).toBe(b.index);
    expect(d2.index).toBeGreaterThan(d1.index);
    expect(c).toContain('a negative line');
    expect(d2.snapshot.context.lines).toEqual([1, 2]);
  });

  it('batches a burst in order, and reports each rejection before the actor ends', async () => {
    const { machines, cluster } = start({ order }, { finalKeptMs: 0 });
    let commands = 0;
    const connection: ActorConnection = {
      clock: cluster.clock,
      execute: (command) => (commands++, cluster.execute(command)),
      query: (query) => cluster.query(query),
      watch: (query, options) => cluster.watch(query, options),
    };
    await cluster.advance(2_000);
    const actor = createActor(machines.actor(connection, 'order', '7'), { input: { lines: [0] } });
    const rejected: string[] = [];
    actor.on('@rejected', ({ error }) => rejected.push(error.message));
    actor.start();
    const lines = Array.from({ length: 300 }, (_, line) => line);
    for (const line of [...lines.slice(1), -1]) actor.send({ type: 'add', line });
    actor.send({ type: 'close' });
    for (const line of lines) actor.send({ type: 'add', line });
    await cluster.eventually(() => actor.getSnapshot().status === 'done');
    expect(actor.getSnapshot().context.lines).toEqual(lines);
    const final = lines.map(() => 'order/7 is final: it accepts no more events');
    expect(rejected).toEqual(['a negative line', ...final]);
    expect(commands).toBe(3);
  });
});

/** A machine that invokes `work`, and records how it ended. */
function job(work: object) {
  const record = assign(({ event }) => ({ result: event.output ?? event.error }));
  return setup({ actors: { work: work as never } }).createMachine({
    context: { result: undefined as unknown },
    initial: 'working',
    states: {
      working: {
        invoke: {
          src: 'work',
          onDone: { target: 'done', actions: record },
          onError: { target: 'failed', actions: record },
        } as never,
      },
      done: {},
      failed: {},
    },
  });
}

const hang = () => new Promise<never>(() => {});

describe('an activity', () => {
  it('is retried with backoff under one id, across a leader change', async () => {
    const calls: (ActivityCall & { atMs: number })[] = [];
    const work = activity(
      async (call) => {
        calls.push({ ...call, atMs: cluster.clock.wallMs() });
        if (call.attempt === 2) return hang();
        throw Object.assign(new Error('declined', { cause: new Error('funds') }), { status: 402 });
      },
      { retry: { attempts: 3, delayMs: 300, factor: 3 } },
    );
    const { machines, cluster } = start({ job: job(work) });
    const logic = machines.actor(cluster, 'job', '1');
    await cluster.settled(logic.start());
    await cluster.eventually(() => calls.length === 2);
    cluster.crash(cluster.leader()!);
    await cluster.eventually(() => calls.length === 4);
    await cluster.advance(100);
    expect(calls.map(({ attempt }) => attempt)).toEqual([1, 2, 3, 4]);
    expect(new Set(calls.map(({ id }) => id)).size).toBe(1);
    expect(calls[1]!.atMs - calls[0]!.atMs).toBeGreaterThanOrEqual(300);
    expect(calls[3]!.atMs - calls[2]!.atMs).toBeGreaterThanOrEqual(900);
    const cause = { name: 'Error', message: 'funds' };
    const { result } = (await cluster.settled(logic.read())).context;
    const error = { name: 'Error', message: 'declined', status: 402, cause };
    expect(JSON.parse(JSON.stringify(result))).toEqual({ ...error, outcome: 'unknown' });
    await cluster.settled(logic.forget());
    await cluster.settled(logic.start());
    await cluster.eventually(() => calls.length === 5);
    expect(calls[4]!.id).not.toBe(calls[0]!.id);
  });

  it('times out, keeps its concurrency limit, and does not delay other activities', async () => {
    const signals: AbortSignal[] = [];
    const slow = activity(({ signal }) => (signals.push(signal), hang()), {
      timeoutMs: 500,
      concurrency: 2,
      retry: { attempts: 5, when: ({ code }) => code !== 'ACTIVITY_TIMEOUT' },
    });
    const quick = activity(() => Promise.reject({ reason: 'funds', retry: () => {} }));
    const { machines, cluster } = start({ slow: job(slow), quick: job(quick) });
    for (const key of 'abc') await cluster.settled(machines.actor(cluster, 'slow', key).start());
    await cluster.settled(machines.actor(cluster, 'quick', 'a').start());
    await cluster.advance(100);
    const resultOf = async (machine: 'slow' | 'quick') =>
      (await cluster.settled(machines.actor(cluster, machine, 'a').read())).context.result;
    expect(await resultOf('quick')).toEqual({ reason: 'funds' });
    expect(signals.map(({ aborted }) => aborted)).toEqual([false, false]);
    await cluster.advance(500);
    expect(signals.map(({ aborted }) => aborted)).toEqual([true, true, false]);
    expect(await resultOf('slow')).toMatchObject({ code: 'ACTIVITY_TIMEOUT' });
  });

  it('rejects options that are out of range', () => {
    expect(() => activity(hang, { concurrency: 0 })).toThrow('concurrency: 0 is not a number');
    expect(() => activity(hang, { retry: {} as never })).toThrow('retry.attempts: undefined');
  });
});

describe("a machine with effects: 'leader'", () => {
  it('runs promises, callbacks, observables and plain actions on the leader', async () => {
    const effects: string[] = [];
    const note = (read: (event: any) => unknown) =>
      assign(({ context, event }: any) => ({ seen: [...context.seen, read(event)] })) as never;
    const chart = setup({
      actors: {
        echo: fromCallback(({ sendBack, receive }) => {
          effects.push('echo starts');
          receive(({ type }) => sendBack({ type: 'echoed', of: type }));
          return () => effects.push('echo stops');
        }),
        numbers: fromObservable(() => of(1, 2)),
        failing: fromPromise(() => Promise.reject(new RangeError('too far'))),
      },
    }).createMachine({
      context: { seen: [] as unknown[] },
      initial: 'echoing',
      states: {
        echoing: {
          invoke: { id: 'echo', src: 'echo' },
          on: {
            ping: { actions: sendTo('echo', { type: 'ping' }) },
            echoed: { target: 'counting', actions: note((event) => event.of) },
          },
        },
        counting: {
          invoke: {
            src: 'numbers',
            onSnapshot: { actions: note((event) => event.snapshot.context) },
            onDone: 'failing',
          },
        },
        failing: {
          invoke: {
            src: 'failing',
            onError: {
              target: 'acting',
              actions: note(({ error }) => error instanceof RangeError),
            },
          },
        },
        acting: {
          entry: ({ self }) => {
            effects.push('action');
            self.send({ type: 'acted' });
            throw new Error('after the send');
          },
          on: { acted: 'over' },
        },
        over: {},
      },
    });
    const onActionError = (error: unknown) => void effects.push((error as Error).message);
    const { machines, cluster } = start({ chart }, { effects: 'leader', onActionError });
    const logic = machines.actor(cluster, 'chart', '1');
    await cluster.settled(logic.start());
    const actor = createActor(logic).start();
    actor.send({ type: 'ping' });
    await cluster.eventually(() => actor.getSnapshot().matches('over'));
    const seen = actor.getSnapshot().context.seen.filter((value: unknown) => value !== undefined);
    expect(seen).toEqual(['ping', 1, 2, true]);
    actor.stop();
    const leader = cluster.leader()!;
    cluster.crash(leader);
    cluster.restart(leader);
    await cluster.advance(2_000);
    expect(effects).toEqual(['echo starts', 'echo stops', 'action', 'after the send']);
  });
});

it('two machines share the rate limit of an activity, in virtual time', async () => {
  let callCount = 0;
  const send = activity(async () => callCount++, { rate: { limit: 3, periodMs: 10_000 } });
  const chart = () => createMachine({ invoke: { src: send } });
  const { machines, cluster } = start({
    a: chart(),
    b: createMachine({ invoke: { src: chart() } }),
  });
  for (const key of ['1', '2', '3', '4'])
    for (const name of ['a', 'b'] as const)
      await cluster.settled(machines.actor(cluster, name, key).start());
  await cluster.advance(9_000);
  expect(callCount).toBe(3);
  await cluster.advance(2_000);
  expect(callCount).toBe(6);
});
