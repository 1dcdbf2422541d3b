/** Tests how a participant handles malformed and stale protocol commands. */
import { expect, it } from 'vitest';
import type { AppliedEntry } from '../../../actors/applying/stateMachine.js';
import { type Append, shardedTexts } from '../testSupport/shardedTexts.fixture.js';
import { Participant } from './participant.js';
import type { TransactionCommand } from './transactionCommand.js';

function createParticipant(group: string) {
  const machine = shardedTexts();
  const table = new Participant<Append, string>({
    group,
    incarnation: () => undefined,
    redirectFor: () => undefined,
    shardsOf: (command) => (command.text === 'all' ? 'all' : machine.shardsOf(command)),
    refuses: (command) => machine.refuses!(command),
    run: (command, entry) => machine.apply(command, entry),
  });
  let index = 0;
  const apply = (command: TransactionCommand<Append, string>) =>
    table.apply(command, { index: ++index, at: 0 } as AppliedEntry);
  return { table, give: apply };
}

const commands = [{ shard: 0, text: 'x' }];
const parts = ['a', 'b', 'c'].map((group) => ({ group, commands }));

it('rejects a begin that is misaddressed, unsorted, for one group or for all shards', () => {
  const { table, give: apply } = createParticipant('b');
  const verdict = 'malformed';
  expect(apply({ order: 'begin', parts })).toMatchObject({ verdict });
  expect(apply({ order: 'begin', parts: parts.slice(1, 2) })).toMatchObject({ verdict });
  expect(apply({ order: 'begin', parts: parts.slice(1).toReversed() })).toMatchObject({ verdict });
  const allShardsPart = { group: 'b', commands: [{ shard: 0, text: 'all' }] };
  expect(apply({ order: 'begin', parts: [allShardsPart, parts[2]!] })).toMatchObject({ verdict });
  expect(table.locks.size).toBe(0);
  expect(table.pack()).toBeUndefined();
});

it('releases the locks of transactions that a lost group began', () => {
  const { table, give: apply } = createParticipant('b');
  const identity = { from: 'a', transaction: 7, floor: 7, commands };
  expect(apply({ order: 'hold', ...identity })).toEqual({ verdict: 'held' });
  expect([...table.locks.keys()]).toEqual([0]);
  table.abandonLostGroups((group) => group === 'a');
  expect(table.locks.size).toBe(0);
});

it('accepts a new incarnation of a group and rejects the old one', () => {
  const { give: apply } = createParticipant('b');
  const hold = { order: 'hold', from: 'a', commands } as const;
  expect(apply({ ...hold, transaction: 70, floor: 70 })).toEqual({ verdict: 'held' });
  expect(apply({ ...hold, transaction: 3, floor: 3, life: 1 })).toEqual({ verdict: 'held' });
  expect(apply({ ...hold, transaction: 71, floor: 71 })).toEqual({ verdict: 'over' });
});
