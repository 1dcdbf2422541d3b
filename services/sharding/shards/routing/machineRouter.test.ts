import { expect, it, vi } from 'vitest';
import { RaftError } from '../../../../actors/raftError.js';
import { ManualClock } from '../../../../properties/testSupport/manualClock.js';
import { jsonShardCodec, type ShardCodec } from '../shardCodec.js';
import { overloadError } from './callAdmission.js';
import { MachineRouter } from './machineRouter.js';
import type { Settled } from './routedCall.js';
import { RoutingTable } from './routingTable.js';

/** A request is the list of its shards. */
type Request = readonly number[] | 'all';

/** Returns a router for the group `a`, which owns shard 0, and `b`, which owns the others. */
function setUp(respond: (group: string, request: unknown) => Settled, codec: object = {}) {
  const clock = new ManualClock();
  const routingTable = new RoutingTable({ shardCount: 4, defaultGroup: () => 'b' });
  routingTable.learnOwner(0, 'a');
  const router = new MachineRouter<Request, unknown, Request, unknown>({
    machine: { shardsOf: (request) => request },
    codec: { ...jsonShardCodec, ...codec } as ShardCodec<Request, unknown>,
    routingTable,
    clock,
    timeoutMs: 1_000,
    batching: true,
    send: (group, _kind, request, done) =>
      void clock.schedule(1, () => done(respond(group, request))),
  });
  const done = vi.fn<(outcome: Settled) => void>();
  const outcomes = () => {
    clock.advance(5_000);
    return done.mock.calls.flat();
  };
  return { router, done, outcomes };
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
  expect([outcomes(), respond.mock.calls]).toEqual([[], []]);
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

it('falls back or fails if a group does not understand a read', () => {
  const { router, done, outcomes } = setUp(() => ({ value: undefined }));
  const fallback = vi.fn();
  router.read([[0], [1]], done);
  router.read([[0], [1]], done, fallback);
  expect(outcomes()).toMatchObject([{ error: { code: 'RAFT_VERSION' } }]);
  expect(fallback).toHaveBeenCalledOnce();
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
