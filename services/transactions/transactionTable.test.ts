/** Tests how a participant handles malformed and stale protocol commands. */
import { expect, it } from 'vitest';
import type { AppliedEntry } from '../../actors/applying/stateMachine.js';
import { type Append, shardedTexts } from './shardedTexts.fixture.js';
import type { TransactionOrder } from './transactionOrder.js';
import { TransactionTable } from './transactionTable.js';

function tableOf(group: string) {
  const machine = shardedTexts();
  const table = new TransactionTable<Append, string>({
    group,
    life: () => undefined,
    objectionTo: () => undefined,
    shardsOf: (command) => (command.text === 'all' ? 'all' : machine.shardsOf(command)),
    refuses: (command) => machine.refuses!(command),
    run: (command, entry) => machine.apply(command, entry),
  });
  let index = 0;
  const give = (order: TransactionOrder<Append, string>) =>
    table.carryOut(order, { index: ++index, at: 0 } as AppliedEntry);
  return { table, give };
}

const commands = [{ shard: 0, text: 'x' }];
const parts = ['a', 'b', 'c'].map((group) => ({ group, commands }));

it('rejects a begin that is misaddressed, unsorted, for one group or for all shards', () => {
  const { table, give } = tableOf('b');
  const verdict = 'malformed';
  expect(give({ order: 'begin', parts })).toMatchObject({ verdict });
  expect(give({ order: 'begin', parts: parts.slice(1, 2) })).toMatchObject({ verdict });
  expect(give({ order: 'begin', parts: parts.slice(1).toReversed() })).toMatchObject({ verdict });
  const all = { group: 'b', commands: [{ shard: 0, text: 'all' }] };
  expect(give({ order: 'begin', parts: [all, parts[2]!] })).toMatchObject({ verdict });
  expect(table.held.size).toBe(0);
  expect(table.pack()).toBeUndefined();
});

it('releases the locks of transactions that a lost group began', () => {
  const { table, give } = tableOf('b');
  const known = { from: 'a', transaction: 7, floor: 7, commands };
  expect(give({ order: 'hold', ...known })).toEqual({ verdict: 'held' });
  expect([...table.held.keys()]).toEqual([0]);
  table.giveUp((group) => group === 'a');
  expect(table.held.size).toBe(0);
});

it('accepts a new incarnation of a group and rejects the old one', () => {
  const { give } = tableOf('b');
  const hold = { order: 'hold', from: 'a', commands } as const;
  expect(give({ ...hold, transaction: 70, floor: 70 })).toEqual({ verdict: 'held' });
  expect(give({ ...hold, transaction: 3, floor: 3, life: 1 })).toEqual({ verdict: 'held' });
  expect(give({ ...hold, transaction: 71, floor: 71 })).toEqual({ verdict: 'over' });
});
