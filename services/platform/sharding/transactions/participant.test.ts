/** Tests how a participant handles malformed and stale protocol commands. */
import { expect, it } from 'vitest';
import type { AppliedEntry } from '../../../../actors/applying/stateMachine.js';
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

it('keeps its low watermark at an open transaction, and passes it once that has closed', () => {
  const { table, give: apply } = createParticipant('a');
  apply({ order: 'begin', parts });
  expect(table.lowWatermark).toBe(1);
  apply({ order: 'close', transaction: 1, isDone: true });
  expect(table.lowWatermark).toBe(2);
});

const step = { from: '0', transaction: 7, floor: 7 };
const held = [{ shard: 1, text: 'y' }];

it.each<[TransactionCommand<Append, string>, Append[]]>([
  [{ order: 'decide', ...step, transaction: 8, commands, isReady: true }, commands],
  [{ order: 'begin', parts }, []],
  [{ order: 'hold', ...step, commands }, []],
  [{ order: 'close', transaction: 1, isDone: true }, commands],
  [{ order: 'close', transaction: 1, isDone: false }, []],
  [{ order: 'close', transaction: 2, isDone: true }, []],
  [{ order: 'end', ...step, isDone: true }, held],
  [{ order: 'end', ...step, transaction: 8, isDone: true }, []],
])('predicts the commands that %j may run', (command, expected) => {
  const { table, give: apply } = createParticipant('a');
  apply({ order: 'begin', parts });
  apply({ order: 'hold', ...step, commands: held });
  expect(table.commandsRunBy(command)).toEqual(expected);
});

it('lets a decision wait for a locked shard, and commits it once the lock is released', () => {
  const { give: apply } = createParticipant('a');
  const decide = { order: 'decide', ...step, commands, isReady: true } as const;
  apply({ order: 'begin', parts });
  expect(apply(decide)).toMatchObject({ verdict: 'busy' });
  apply({ order: 'close', transaction: 1, isDone: true });
  expect(apply(decide)).toMatchObject({ isDone: true, answers: [{ result: 'x' }] });
});
