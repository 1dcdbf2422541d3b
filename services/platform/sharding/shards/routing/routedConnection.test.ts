/** Tests the deadlines, copies and retries of calls, on groups that respond as a test says. */

import { getEventListeners } from 'node:events';
import { expect, it, vi } from 'vitest';
import { RaftError } from '../../../../../actors/raftError.js';
import { ManualClock } from '../../../../../testSupport/manualClock.js';
import { jsonShardCodec } from '../shardCodec.js';
import { OwnerLoader } from './ownerLoader.js';
import { RoutedConnection } from './routedConnection.js';

type Respond = (request: any, options?: { readonly timeoutMs?: number }) => Promise<unknown>;

const status = { owned: [], open: [] };

function setUp(respond: Respond, isReplaced = false, readStatus = async () => status) {
  const clock = new ManualClock();
  const query: Respond = (request, options) =>
    jsonShardCodec.isStatusQuery(request) ? readStatus() : respond(request, options);
  const group = { execute: respond, query, watch: respond };
  const limits = { timeoutMs: 5_000, idleTimeoutMs: 5_000 };
  const connection = new RoutedConnection<unknown, unknown, unknown, unknown>(
    { names: () => ['a'], connectionTo: () => group, isReplaced: () => isReplaced },
    { machine: { shardsOf: () => [0] }, codec: jsonShardCodec, clock, batching: true, ...limits },
  );
  const advance = async (ms: number): Promise<void> => {
    for (let passedMs = 0; passedMs < ms; passedMs += 100) {
      await new Promise((resolve) => setImmediate(resolve));
      clock.advance(100);
    }
  };
  const execute = (command: unknown, timeoutMs?: number) =>
    connection
      .execute(command, { timeoutMs })
      .catch(
        ({ outcome }: RaftError) => `${outcome} at ${Math.round(clock.monotonicMs() / 1_000)} s`,
      );
  const sleep = (ms: number) => new Promise<void>((resolve) => clock.schedule(ms, resolve));
  return { connection, advance, execute, sleep, clock };
}

/** Responds to a command or batch with the commands themselves, at most `countMax` of them. */
function echo(request: any, countMax = Infinity): unknown {
  const commands: unknown[] | undefined = request['@transactions']?.commands;
  const answers = commands?.slice(0, countMax).map((result) => ({ result }));
  return answers ? { '@transactions': { verdict: 'decided', isDone: true, answers } } : request;
}

it('each call has its own deadline, in a batch and in the queue behind it', async () => {
  const sent: unknown[] = [];
  const { execute, advance, sleep } = setUp(async (request, options) => {
    sent.push([request['@transactions'].commands, Math.round(options!.timeoutMs! / 1_000)]);
    await sleep(8_000);
    return echo(request);
  });
  const calls = [execute('a', 1_000), execute('b', 30_000), execute('c')];
  await advance(200);
  calls.push(execute('d', 2_000), execute('e', Infinity), execute('f'), execute('g', 30_000));
  await advance(17_000);
  expect((await Promise.all(calls)).join()).toBe(
    'unknown at 1 s,b,unknown at 5 s,notDone at 2 s,e,notDone at 5 s,g',
  );
  expect(sent).toEqual([
    [['a', 'b', 'c'], 30],
    [['e', 'g'], Infinity],
  ]);
});

it('a burst without timeouts succeeds as long as its queue advances', async () => {
  const { execute, advance, sleep } = setUp((request) => sleep(3_000).then(() => echo(request, 1)));
  const calls = ['a', 'b', 'c', 'd'].map((command) => execute(command));
  await advance(14_000);
  expect(await Promise.all(calls)).toEqual(['a', 'b', 'c', 'd']);
});

it('a long timeout outlasts a slow move, and resends what the caller gave', async () => {
  const { execute, advance, clock } = setUp(async (request) => {
    if (clock.monotonicMs() > 8_000) return request;
    throw new RaftError('RAFT_APPLY_THREW', 'done', 'TRYAGAIN 0 a');
  });
  const command = { amounts: [1] };
  const call = execute(command, 30_000);
  command.amounts[0] = 2;
  await advance(9_000);
  expect(await call).toEqual({ amounts: [1] });
});

it('a deadline covers the wait for the owners of the shards', async () => {
  const errors = [new RaftError('RAFT_TIMEOUT', 'notDone', 'no leader')];
  const readStatus = (): Promise<typeof status> =>
    errors.length > 0
      ? sleep(5_000).then(() => Promise.reject(errors.pop()!))
      : Promise.resolve(status);
  const { execute, advance, sleep } = setUp(async (request) => request, false, readStatus);
  const calls = [execute('a', 1_000), execute('b', 30_000)];
  await advance(6_000);
  expect(await Promise.all(calls)).toEqual(['notDone at 1 s', 'b']);
});

it.each([
  ['watch', 'RAFT_STOPPED', 'notDone', true, 'repeated'],
  ['query', 'RAFT_STOPPED', 'unknown', true, 'repeated'],
  ['execute', 'RAFT_STOPPED', 'notDone', true, 'repeated'],
  ['execute', 'RAFT_STOPPED', 'unknown', true, 'rejected'],
  ['query', 'RAFT_STOPPED', 'notDone', false, 'rejected'],
  ['query', 'RAFT_TIMEOUT', 'notDone', true, 'rejected'],
] as const)(
  '%s after %s (%s, replaced: %s) is %s',
  async (method, code, outcome, isReplaced, end) => {
    const errors = [new RaftError(code, outcome, 'rejected')];
    const call = () =>
      errors.length > 0 ? Promise.reject(errors.pop()!) : Promise.resolve('repeated');
    const { connection, advance } = setUp(call, isReplaced);
    const result = connection[method]({}).catch((error: Error) => error.message);
    await advance(300);
    expect(await result).toBe(end);
  },
);

it.each([
  ['execute', false, { code: 'RAFT_TIMEOUT', outcome: 'unknown' }],
  ['execute', true, { code: 'RAFT_ABORTED', outcome: 'unknown' }],
  ['query', false, { code: 'RAFT_TIMEOUT', outcome: 'notDone' }],
  ['query', true, { name: 'AbortError' }],
] as const)(
  '`%s` ends (aborted: %s) even if its group never reports that',
  async (method, isAborted, error) => {
    const { connection, advance, clock } = setUp(() => new Promise(() => {}));
    const controller = new AbortController();
    const { signal } = controller;
    const result = connection[method]({}, { signal, timeoutMs: isAborted ? 9_000 : 500 }).catch(
      (thrown: unknown) => thrown,
    );
    await advance(200);
    if (isAborted) controller.abort();
    await advance(500);
    expect([await result, clock.timers, getEventListeners(signal, 'abort')]).toMatchObject([
      error,
      0,
      [],
    ]);
  },
);

it('an operation rejects if it throws, and does not start if no group responds', async () => {
  const start = vi.fn(() => JSON.parse('{'));
  await expect(setUp(vi.fn()).connection.run(start)).rejects.toThrow(SyntaxError);
  await expect(
    setUp(vi.fn(), false, () => Promise.reject(new Error('down'))).connection.run(start),
  ).rejects.toThrow('down');
  expect(start).toHaveBeenCalledOnce();
});

it('a call waits for the discovery of its group, and names what is missing', async () => {
  const connect = (names: string[]) => {
    const group = { query: async (): Promise<unknown> => status };
    const discover = () => Promise.resolve().then(() => void (group.query = async () => 'found'));
    return new RoutedConnection(
      { names: () => names, connectionTo: () => group as never, discover },
      {
        machine: { shardsOf: () => [0] },
        codec: jsonShardCodec,
        clock: new ManualClock(),
        batching: true,
        timeoutMs: 1,
      },
    );
  };
  expect(await connect(['a']).query({})).toBe('found');
  await expect(connect(['a']).watch({})).rejects.toThrow('has no watch method');
  await expect(connect([]).query({})).rejects.toThrow('there is no group');
});

it.each([100, 500])(
  'calls keep their order while a slow group delays the owners for %i ms',
  (ms) => {
    const [clock, queryStatus, order] = [new ManualClock(), vi.fn(), [] as number[]];
    const owners = new OwnerLoader({ groups: () => ['a', 'b'], queryStatus, clock });
    owners.whenLoaded(() => order.push(1));
    owners.reload();
    queryStatus.mock.calls[0]![1](status);
    owners.whenLoaded(() => order.push(2));
    expect(order).toEqual([]);
    clock.advance(ms);
    if (ms < 500) queryStatus.mock.calls[1]![1](undefined);
    expect([order, clock.timers, queryStatus.mock.calls.length]).toEqual([[1, 2], 0, 2]);
  },
);

it.each([
  ['RAFT_TIMEOUT', 2],
  ['RAFT_STOPPED', 2],
  ['RAFT_TOO_LARGE', 1],
] as const)('after %s, the owners have been loaded %i times', async (code, count) => {
  const readStatus = vi.fn(async () => status);
  const fail = () => Promise.reject(new RaftError(code, 'notDone', 'failed'));
  await expect(setUp(fail, false, readStatus).connection.query({})).rejects.toThrow('failed');
  expect(readStatus).toHaveBeenCalledTimes(count);
});
