/** Tests the sharded client with a bank whose accounts are spread over two clusters. */
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { type Cluster, createCluster } from '../../../../actors/cluster.js';
import { slow } from '../../../../testSupport/sampling.js';
import { fromShardReducer } from './fromShardReducer.js';
import { sharded } from './sharded.js';
import { ShardedClient } from './shardedClient.js';

interface BalanceChange {
  readonly account: number;
  readonly amount: number;
}

const shardCount = 8;
const accounts = fromShardReducer<number, BalanceChange, number | string>({
  shardCount,
  shardOf: ({ account }) => account,
  initial: 0,
  apply: (balance, { amount }) => ({ state: balance + amount, result: balance + amount }),
  refuses: (balance, { amount }) => (balance + amount < 0 ? 'insufficient funds' : undefined),
});

const groups: Record<string, Cluster<any, any, any, any>> = {};
const bank = new ShardedClient<BalanceChange, number | string, number, number>({
  groups,
  machine: accounts(),
  timeoutMs: 100_000,
});

beforeAll(async () => {
  const neighbours = {
    execute: (group: string, change: BalanceChange) => groups[group]!.execute(change),
  };
  for (const group of ['east', 'west']) {
    const stateMachine = () =>
      sharded(accounts(), { group, isFirst: group === 'east', neighbours });
    groups[group] = await createCluster({ servers: 3, stateMachine });
  }
  await bank.move({ first: 4, last: 7, to: 'west' });
  for (let account = 0; account < shardCount; account++)
    await bank.execute({ account, amount: 100 });
});
afterAll(async () => {
  for (const group of Object.values(groups)) await group.stop();
});

it('preserves the total balance while accounts move between groups', slow, async () => {
  const accountIds = Array.from({ length: shardCount }, (_, account) => account);
  let isStopped = false;
  let transfers = 0;
  const clients = Array.from({ length: 4 }, async (_, client) => {
    for (let round = client; !isStopped; round++) {
      const [from, to] = [round % shardCount, (round * 3 + 1) % shardCount];
      if (from === to) continue;
      await bank.transaction([
        { account: from, amount: -1 },
        { account: to, amount: 1 },
      ]);
      transfers++;
    }
  });
  const sumOf = async () => {
    const balances = await bank.transaction(accountIds.map((account) => ({ account, amount: 0 })));
    return balances.reduce<number>((sum, balance) => sum + Number(balance), 0);
  };
  for (const to of ['west', 'east', 'west']) {
    // The shard may be locked right now, so retry.
    while (
      !(await bank.move({ first: 2, last: 2, to }).then(
        () => true,
        () => false,
      ))
    );
    expect(await sumOf()).toBe(100 * shardCount);
  }
  isStopped = true;
  await Promise.all(clients);
  expect(await sumOf()).toBe(100 * shardCount);
  expect(transfers).toBeGreaterThan(0);
});

it('applies nothing if one command is rejected, and reports the rejection', async () => {
  const before = await bank.query(1);
  const transfer = bank.transaction([
    { account: 1, amount: 10 },
    { account: 6, amount: -10_000 },
  ]);
  await expect(transfer).rejects.toMatchObject({ refusal: 'insufficient funds' });
  expect(await bank.query(1)).toBe(before);
  expect(await bank.transaction([])).toEqual([]);
});

const lastIndexes = () =>
  Object.values(groups).map((group) => group.leader()!.status().commitIndex);
const entriesSince = (before: readonly number[]) =>
  lastIndexes().reduce((sum, index, group) => sum + index - before[group]!, 0);

describe('concurrent commands', () => {
  it('share entries, and run once and in order while their shard moves', async () => {
    const start = await bank.query(3);
    const before = lastIndexes();
    const results: Promise<unknown>[] = [];
    for (const to of ['west', 'east']) {
      let hasArrived = false;
      const move = bank.move({ first: 3, last: 3, to }).finally(() => (hasArrived = true));
      while (!hasArrived) {
        for (let n = 0; n < 50; n++) results.push(bank.execute({ account: 3, amount: 1 }));
        await bank.query(0);
      }
      await move;
    }
    expect(await Promise.all(results)).toEqual(results.map((_, n) => start + n + 1));
    expect(entriesSince(before)).toBeLessThan(results.length / 2);
  });

  it('are independent of a command that fails, is aborted, or would fail a vote', async () => {
    const start = await bank.query(0);
    const aborter = new AbortController();
    const calls = [
      bank.execute({ account: 0, amount: 1 }),
      bank.execute({ account: 0, amount: -1e6 }),
      bank.execute({ account: 0, amount: 1n as never }),
      bank.execute({ account: 0, amount: 5 }, { signal: aborter.signal }),
      bank.execute({ account: 0, amount: 1e6 }),
    ].map((call) => call.catch((error: Error) => error.name));
    aborter.abort();
    const expected = [start + 1, start + 1 - 1e6, 'TypeError', 'AbortError', start + 1];
    expect(await Promise.all(calls)).toEqual(expected);
  });

  it('keep an entry each if the state machine looks at the entry', async () => {
    const machine = { ...accounts(), apply: (_command: unknown, _entry: unknown) => 0 };
    const client = new ShardedClient({ groups, machine });
    const before = lastIndexes();
    await Promise.all(Array.from({ length: 20 }, () => client.execute({ account: 0, amount: 0 })));
    expect(entriesSince(before)).toBeGreaterThanOrEqual(20);
  });
});

it('rejects a transaction with a command on all shards before it locks any', async () => {
  const execute = () => Promise.reject(new Error('a command was sent'));
  const client = new ShardedClient({
    groups: { east: { execute, query: (query) => groups.east!.query(query) } },
    machine: { shardsOf: (shard: number) => (shard < 0 ? 'all' : [shard]) },
  });
  await expect(client.transaction([1, -1])).rejects.toThrow('a command accesses all shards');
});

describe('a read across groups', () => {
  const accountIds = Array.from({ length: shardCount }, (_, account) => account);
  const sumOf = (balances: readonly number[]) => balances.reduce((sum, item) => sum + item, 0);

  it('returns the results in order, and writes no log entry', async () => {
    const expected = await Promise.all([6, 1, 7].map((account) => bank.query(account)));
    const before = lastIndexes();
    expect(await bank.read([6, 1, 7])).toEqual(expected);
    expect(await bank.read([1])).toEqual([expected[1]]);
    expect(entriesSince(before)).toBe(0);
  });

  it('sees no part of a transaction, and finishes under constant writes', slow, async () => {
    const reader = new ShardedClient<BalanceChange, number | string, number, number>({
      groups,
      machine: accounts(),
      commandFor: (account) => ({ account, amount: 0 }),
      timeoutMs: 100_000,
    });
    const total = sumOf(await reader.read(accountIds));
    let isStopped = false;
    const transfers = (async () => {
      for (let amount = 1; !isStopped; amount = -amount) {
        await bank.transaction([
          { account: 1, amount },
          { account: 6, amount: -amount },
        ]);
      }
    })();
    for (let n = 0; n < 5; n++) expect(sumOf(await reader.read(accountIds))).toBe(total);
    isStopped = true;
    await transfers;
  });
});

it('serves the shards of one group while another does not answer', slow, async () => {
  const silent = { execute: () => new Promise(() => {}), query: () => new Promise(() => {}) };
  const client = new ShardedClient({ groups: { silent, ...groups }, machine: accounts() });
  expect(await client.query(6)).toBe(await bank.query(6));
});

it('follows a watch to the owner of its shard, with its signal', async () => {
  const signal = new AbortController().signal;
  const withWatch = (
    name: string,
    watch: (query: number, options: object) => Promise<unknown>,
  ) => ({
    execute: (command: unknown) => groups[name]!.execute(command),
    query: (query: unknown) => groups[name]!.query(query),
    watch,
  });
  const east = withWatch('east', () => Promise.reject(new Error('MOVED 0 west')));
  const west = withWatch('west', (query, options) => Promise.resolve({ query, options }));
  const client = new ShardedClient({ groups: { east, west }, machine: accounts() });
  expect(await client.watch(0, { signal })).toEqual({ query: 0, options: { signal } });
});

it.each([true, false])('gives up on a stalled move as notDone (batching: %s)', async (batching) => {
  const neighbours = { execute: () => new Promise<never>(() => {}) };
  const stateMachine = () => sharded(accounts(), { group: 'east', isFirst: true, neighbours });
  const east = await createCluster({ servers: 1, stateMachine });
  onTestFinished(() => east.stop());
  const options = { groups: { east }, machine: accounts(), batching, timeoutMs: 20 };
  const client = new ShardedClient<BalanceChange, number | string, number, number>(options);
  client.move({ first: 0, last: 0, to: 'west' }).catch(() => {});
  const deposit = () => client.execute({ account: 0, amount: 1 });
  const message = expect.stringMatching(/^TRYAGAIN 0/u);
  const depositUntilRejected = async () => {
    for (;;) await Promise.all([deposit(), deposit()]);
  };
  await expect(depositUntilRejected()).rejects.toMatchObject({
    code: 'RAFT_TIMEOUT',
    outcome: 'notDone',
    message,
  });
});

it('sends no command while no group reports its shards, but answers an empty read', async () => {
  const east = { query: () => Promise.reject(new Error('east is down')), execute: vi.fn() };
  const client = new ShardedClient({ groups: { east }, machine: accounts() });
  await expect(client.execute({ account: 0, amount: 1 })).rejects.toThrow('east is down');
  expect(east.execute).not.toHaveBeenCalled();
  expect(await client.read([])).toEqual([]);
});

it('copies commands, and gives an error that resembles a redirect to its caller', async () => {
  const apply = vi.fn(({ amount }: BalanceChange): never => {
    throw new Error(`MOVED ${amount} boxes`);
  });
  const options = { group: 'east', isFirst: true, neighbours: { execute: vi.fn() } };
  const stateMachine = () => sharded({ ...accounts(), apply }, options);
  await using east = await createCluster({ servers: 1, stateMachine });
  const client = new ShardedClient({ groups: { east }, machine: accounts() });
  const command = { account: 0, amount: 2 };
  const calls = Promise.allSettled([client.execute(command), client.transaction([command])]);
  command.amount = 3;
  const reason = { code: 'RAFT_APPLY_THREW', message: 'MOVED 2 boxes' };
  expect(await calls).toMatchObject([{ reason }, { reason }]);
  expect(apply).toHaveBeenCalledTimes(2);
});
