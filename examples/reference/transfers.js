/**
 * Atomic transfers between accounts on two sharded clusters:
 * `node examples/reference/transfers.js`.
 */
import { createCluster, fromShardReducer, ShardedClient, sharded } from 'raftchart';

const accounts = fromShardReducer({
  shardCount: 26,
  shardOf: ({ account }) => account.charCodeAt(0) - 97,
  initial: {},
  apply(balances, { account, amount }) {
    const balance = (balances[account] ?? 0) + amount;
    return { state: { ...balances, [account]: balance }, result: balance };
  },
  refuses: (balances, { account, amount }) =>
    (balances[account] ?? 0) + amount < 0 ? `${account} has too little` : undefined,
});

const groups = {};
const neighbours = { execute: (group, command) => groups[group].execute(command) };
for (const group of ['north', 'south']) {
  const stateMachine = () => sharded(accounts(), { group, isFirst: group === 'north', neighbours });
  groups[group] = await createCluster({ servers: 3, stateMachine });
}
// Accounts a to m stay on the cluster "north"; accounts n to z move to "south".
const bank = new ShardedClient({ groups, machine: accounts() });
await bank.move({ first: 13, last: 25, to: 'south' });

// Both steps commit, or neither does.
const transfer = (from, to, amount) =>
  bank.transaction([
    { account: from, amount: -amount },
    { account: to, amount },
  ]);
await bank.execute({ account: 'ann', amount: 50 });
console.log('ann and zoe have', await transfer('ann', 'zoe', 20));
await transfer('ann', 'zoe', 40).catch(({ refusal }) => console.log(refusal));

for (const group of Object.values(groups)) await group.stop();
