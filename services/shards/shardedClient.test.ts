/** Tests the sharded client with a bank whose accounts are spread over two clusters. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { type Cluster, createCluster } from '../../actors/cluster.js';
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
});
afterAll(async () => {
  for (const group of Object.values(groups)) await group.stop();
});

it('preserves the total balance while accounts move between groups', async () => {
  const accountIds = Array.from({ length: shardCount }, (_, account) => account);
  for (const account of accountIds) await bank.execute({ account, amount: 100 });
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
