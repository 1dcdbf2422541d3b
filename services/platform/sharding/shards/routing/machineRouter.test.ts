import { describe, expect, it, vi } from 'vitest';
import { RaftError } from '../../../../../actors/raftError.js';
import { ManualClock } from '../../../../../testSupport/manualClock.js';
import { jsonShardCodec, type ShardCodec } from '../shardCodec.js';
import { overloadError } from './groupQueue.js';
import { MachineRouter } from './machineRouter.js';
import type { Settled } from './routedCall.js';
import { RoutingTable } from './routingTable.js';

/** A request is the list of its shards. */
type Request = readonly number[] | 'all';

/** Returns a router for the group `a`, which owns shard 0, and `b`, which owns the others. */
function setUp(
  respond: (group: string, request: unknown) => Settled,
  codec: object = {},
  options: object = {},
  latencyMs = 1,
) {
  const [clock, sentOptions] = [new ManualClock(), [] as unknown[]];
  const routingTable = new RoutingTable({ shardCount: 4, defaultGroup: () => 'b' });
  routingTable.learnOwner(0, 'a');
  const router = new MachineRouter<Request, unknown, Request, unknown>({
    machine: { shardsOf: (request) => request },
    codec: { ...jsonShardCodec, ...codec } as ShardCodec<Request, unknown>,
    routingTable,
    clock,
    timeoutMs: 1_000,
    batching: true,
    send(group, _kind, request, done, callOptions) {
      sentOptions.push(callOptions);
      clock.schedule(latencyMs, () => done(respond(group, request)));
    },
    ...options,
  });
  const done = vi.fn<(outcome: Settled) => void>();
  const outcomes = () => {
    clock.advance(5_000);
    return done.mock.calls.flat();
  };
  return { router, done, outcomes, clock, sentOptions };
}

it.each<[Request, string]>([
  ['all', 'a'],
  [[], 'a'],
  [[1, 1, 2], 'b'],
])('sends a command for the shards %j to %s', (request, value) => {
  const { router, done, outcomes } = setUp((group) => ({ value: group }));
  router.execute(request, done);
  expect(outcomes()).toEqual([{ value }]);
});

it('sends no transaction or read that the codec cannot encode', () => {
  const respond = vi.fn();
  const { router, done, outcomes } = setUp(respond, {
    transactions: undefined,
    readings: undefined,
  });
  expect(() => router.transaction([[0], [1]], done)).toThrow('does not support transactions');
  expect(() => router.read([[0], [1]], done)).toThrow('does not support reads');
  const fallback = vi.fn();
  router.read([[0], [1]], done, fallback);
  expect([outcomes(), respond.mock.calls, fallback.mock.calls]).toEqual([[], [], [[]]]);
});

it('returns no values that a group has not validated', () => {
  const indexed = jsonShardCodec.readings!.indexed!;
  const { router, done, outcomes } = setUp((_, request) =>
    indexed.readQuery(request) === undefined
      ? { error: new Error('down') }
      : { value: indexed.answer({ index: 1, answers: [7] }) },
  );
  router.read([[0], [1]], done);
  expect(outcomes()).toMatchObject([{ error: { code: 'RAFT_TIMEOUT', outcome: 'notDone' } }]);
});

it('does not repeat a transaction whose result is unreadable', () => {
  const respond = vi.fn(() => ({ value: undefined }));
  const { router, done, outcomes } = setUp(respond);
  router.transaction([[1], [2]], done);
  expect(outcomes()).toMatchObject([{ error: { outcome: 'unknown' } }]);
  expect(respond).toHaveBeenCalledOnce();
});

it('fails the commands of a batch whose result is unreadable', () => {
  const { router, done, outcomes } = setUp(() => ({ value: undefined }));
  for (let count = 0; count < 3; count++) router.execute([1], done);
  const failure = { error: new Error('this group is not sharded') };
  expect(outcomes().slice(1)).toEqual([failure, failure]);
});

it('reports the error of a command that throws in a committed transaction', () => {
  const answers = [{ result: 1 }, { error: 'no such account' }];
  const value = jsonShardCodec.transactions!.answer({ verdict: 'decided', isDone: true, answers });
  const { router, done, outcomes } = setUp(() => ({ value }));
  router.transaction([[1], [2]], done);
  expect(outcomes()).toMatchObject([{ error: { code: 'RAFT_APPLY_THREW', outcome: 'done' } }]);
});

it('gives up a read whose shards keep changing, at its timeout', () => {
  const { indexed } = jsonShardCodec.readings!;
  const { router, done, outcomes } = setUp((_, request) => ({
    value: indexed!.readQuery(request)
      ? indexed!.answer({ index: 1, answers: [7] })
      : jsonShardCodec.readings!.answer([false, false]),
  }));
  for (let n = 0; n < 2; n++) router.read([[0], [1]], done);
  expect(outcomes()).toMatchObject(
    Array.from({ length: 2 }, () => ({
      error: { outcome: 'notDone', message: expect.stringContaining('kept changing') },
    })),
  );
  expect(() => router.read(['all'], done)).toThrow(RangeError);
});

it.each([
  ['RAFT_TOO_LARGE', 'notDone', { error: expect.any(RangeError) }],
  ['RAFT_TIMEOUT', 'unknown', { error: { outcome: 'unknown' } }],
  ['RAFT_TIMEOUT', 'notDone', { value: [1] }],
] as const)(
  'repeats a transaction after %s (%s) only if that is safe and useful',
  (code, outcome, expected) => {
    const errors = [{ error: new RaftError(code, outcome, '') }];
    const value = jsonShardCodec.transactions!.answer({
      verdict: 'decided',
      isDone: true,
      answers: [{ result: 1 }],
    });
    const { router, done, outcomes } = setUp(() => errors.pop() ?? { value });
    router.transaction([[1]], done);
    expect(outcomes()).toMatchObject([expected]);
  },
);

it.each(['too large', 'refused', 'refused in part'])(
  'applies each command once and in order if their batch is %s',
  (fate) => {
    const codec = jsonShardCodec.transactions!;
    const applied: unknown[] = [];
    const decided = (results: unknown[]) => ({
      value: codec.answer({
        verdict: 'decided',
        isDone: true,
        answers: results.map((result) => ({ result })),
      }),
    });
    let attempts = 0;
    const { router, done, outcomes } = setUp((_, request) => {
      const { commands } = (codec.readOrder(request) ?? {}) as { commands?: unknown[] };
      if (commands === undefined) return { value: applied.push(request) };
      if (fate === 'too large') return { error: new RaftError('RAFT_TOO_LARGE', 'notDone', '') };
      if (attempts++ > 0) return decided(commands.map((command) => applied.push(command)));
      if (fate === 'refused') return { error: overloadError() };
      return decided([
        applied.push(commands[0]),
        { reason: 'overloaded', error: overloadError().message },
      ]);
    });
    const commands = [[1], [1, 1], [1, 1, 1]];
    for (const command of commands) router.execute(command, done);
    expect([outcomes(), applied]).toEqual([[{ value: 1 }, { value: 2 }, { value: 3 }], commands]);
  },
);

it('reports a lasting refusal as overload, and not as a timeout', () => {
  const { router, done, outcomes } = setUp(() => ({ error: overloadError() }));
  router.execute([1], done, { timeoutMs: 2_000 });
  expect(outcomes()).toMatchObject([{ error: { code: 'RAFT_OVERLOADED', outcome: 'notDone' } }]);
});

it('takes locks for a read that is redirected again and again, but not for one that fails', () => {
  const fallbackCounts = ['TRYAGAIN 1 b', 'down'].map((message) => {
    const [{ router, done, outcomes }, fallback] = [setUp(() => ({ error: { message } })), vi.fn()];
    router.read([[1]], done, fallback);
    outcomes();
    return fallback.mock.calls.length;
  });
  expect(fallbackCounts).toEqual([1, 0]);
});

it('starts no further round of a read at its deadline', () => {
  const busy = () => ({ error: { message: 'TRYAGAIN 1 b' } });
  const timeoutMs = 1 + 2 + 4 + 8;
  const { router, done, clock } = setUp(busy, {}, { timeoutMs }, 0);
  router.read([[1]], done);
  clock.advance(timeoutMs);
  expect([done.mock.calls.length, clock.timers]).toEqual([1, 0]);
});

it.each([
  [[[1]], []],
  [
    [[0], [1]],
    ['a', 'b'],
  ],
])('a read of %j writes an entry in %j if no group tracks changes yet', (queries, groups) => {
  const [readings, written] = [jsonShardCodec.readings!, [] as string[]];
  const { router, done, outcomes } = setUp((group, request) => {
    if (jsonShardCodec.transactions!.readOrder(request)) return { value: written.push(group) };
    if (!readings.indexed!.readQuery(request)) return { value: readings.answer([true]) };
    return { value: readings.indexed!.answer({ index: written.length, answers: [7] }) };
  });
  router.read(queries, done);
  expect([outcomes(), written]).toEqual([[{ value: queries.map(() => 7) }], groups]);
});

it('a batch has no signal, the longest timeout, and the shortest one for its admission', () => {
  const { router, done, clock, sentOptions } = setUp(vi.fn());
  router.execute([1], done, { timeoutMs: 2_000, signal: new AbortController().signal });
  router.execute([1], done, { timeoutMs: 9_000 });
  clock.settle();
  expect(sentOptions).toEqual([{ timeoutMs: 9_000, admissionTimeoutMs: 2_000 }]);
});

it('a refusal ends the least patient call of a batch, and the others wait on', () => {
  let response: Settled = { error: overloadError() };
  const { router, done, clock, outcomes } = setUp(() => response, {}, { idleTimeoutMs: 2_000 });
  router.execute([1], done);
  router.execute([1], done, { timeoutMs: 1_000 });
  clock.advance(30_000);
  response = { value: 1 };
  expect(outcomes()).toMatchObject([{ error: { code: 'RAFT_OVERLOADED' } }, { value: 1 }]);
});

describe('a queue of commands that cannot be batched, and take 100 ms each,', () => {
  const invalid = new Error('invalid');
  const refuses = () => {
    throw invalid;
  };
  const urgent = [1];
  const options = {
    machine: { shardsOf: (request: Request) => request, refuses },
    idleTimeoutMs: 5_000,
    isUrgent: (request: Request) => request === urgent,
  };
  const start = (response: Settled) => setUp(() => response, {}, options, 100);
  const isRefusal = (outcome: Settled) => Object(outcome).error?.code === 'RAFT_OVERLOADED';

  it.each([
    [350, false],
    [250, true],
  ])('refuses the third one with a timeout of %i ms: %s', (timeoutMs, isRefused) => {
    const { router, done, outcomes } = start({ value: 1 });
    for (let n = 0; n < 3; n++) router.execute([1], done, { timeoutMs });
    expect(outcomes().map(isRefusal)).toEqual([false, false, isRefused]);
  });

  it.each([
    ['a call after 9 s', 9_000, [1], undefined, 'waits'],
    ['a call after 10 s', 10_000, [2], undefined, 'refused'],
    ['a call with a timeout', 10_000, [1], 60_000, 'waits'],
    ['a call to another group', 10_000, [0], undefined, 'done'],
    ['an urgent call', 10_000, urgent, undefined, 'done'],
    ['a call after the burst', 20_500, [1], undefined, 'done'],
  ])('finishes a burst of 20 s, beside %s', (_, atMs, command, timeoutMs, expected) => {
    const { router, done, clock } = start({ value: 1 });
    for (let n = 0; n < 200; n++) router.execute([1], done);
    clock.advance(atMs);
    let state = 'waits';
    router.execute(command, (it) => (state = isRefusal(it) ? 'refused' : 'done'), { timeoutMs });
    clock.advance(200);
    expect(state).toBe(expected);
    clock.advance(20_000);
    expect(done.mock.calls.flat()).toEqual(Array.from({ length: 200 }, () => ({ value: 1 })));
  });

  it('lets no call time out in flight under lasting overload, although each needs 400 ms', () => {
    const { router, done, clock, outcomes } = setUp(() => ({ value: 1 }), {}, options, 400);
    for (let n = 0; n < 400; n++, clock.advance(50))
      router.execute([1], done, { timeoutMs: 3_000 });
    const results = outcomes().map((it) => Object(it).error?.outcome ?? 'done');
    expect(results.filter((it) => it === 'done').length).toBeGreaterThan(48);
    expect(results).not.toContain('unknown');
  });

  it('ends on time in an outage, and does not call it overload', () => {
    const { router, done, clock } = start({ error: { code: 'RAFT_TIMEOUT' } });
    for (let n = 0; n < 200; n++) router.execute([1], done, n % 2 ? { timeoutMs: 5_000 } : {});
    clock.advance(5_100);
    expect(done.mock.calls.flat().map(isRefusal)).toEqual(Array(200).fill(false));
  });
});

it('names the error of a transaction whose precondition fails', () => {
  const value = jsonShardCodec.transactions!.answer({ verdict: 'refused', why: { refusal: 7 } });
  const { router, done, outcomes } = setUp(() => ({ value }));
  router.transaction([[1]], done);
  expect(outcomes()).toMatchObject([{ error: { name: 'TransactionRefused', refusal: 7 } }]);
});
