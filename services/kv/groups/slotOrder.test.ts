import { expect, it } from 'vitest';
import { array, bulkText } from '../redis/reply.js';
import { CommandReader, encodeCommand, operation } from '../store/kvCommand.js';
import { latin1, latin1Bytes } from '../store/latin1.js';
import type { SlotRequest } from './shardRouter.js';
import { SlotOrder } from './slotOrder.js';

function keysOf(command: Uint8Array): string[] {
  const reader = new CommandReader(command);
  if (reader.opcode !== operation.batch) return [latin1(reader.field())];
  const keys: string[] = [];
  while (reader.hasMore) keys.push(...keysOf(reader.field()));
  return keys;
}

/** A key is a letter plus its slot. Slots from 5,000 on are in a second group; slot 0 migrates. */
function stage() {
  const deferred: (() => void)[] = [];
  const asked: SlotRequest[] = [];
  const answered: string[] = [];
  let seen = 0;
  const order = new SlotOrder({
    ask: (request) => asked.push(request),
    flush: () => {},
    groupOf: (slot) => (slot === 0 ? undefined : `${slot < 5_000}`),
    clock: { defer: (run) => deferred.push(run) },
  });
  const give = (keys: string, code: number = operation.set, bytes = 1) => {
    for (const key of keys.split(' ')) {
      const command = encodeCommand(code, 0, latin1Bytes(key), new Uint8Array(bytes));
      order.give(command, [Number(key.slice(1))], (outcome) =>
        answered.push(key + (outcome.type === 'done' ? latin1(outcome.value) : ` ${outcome.type}`)),
      );
    }
  };
  /** Ends the event-loop tick, and returns the keys of each new entry. */
  const sent = () => {
    for (const run of deferred.splice(0)) run();
    const news = asked.slice(seen);
    seen = asked.length;
    return news.map(({ bytes }) => keysOf(bytes).join(' '));
  };
  const answerRow = (place: number, ...replies: string[]) =>
    asked[place]!.done({ type: 'done', index: 1, value: array(replies.map(bulkText)) });
  return { give, sent, asked, answerRow, answered };
}

it('batches the commands of a slot, and sends no more until the batch completes', () => {
  const { give, sent, asked, answered } = stage();
  give('a1 b5000 c1');
  expect(asked).toEqual([]);
  expect(sent()).toEqual(['a1 c1', 'b5000']);
  give('d1');
  expect(sent()).toEqual([]);
  asked[0]!.done({ type: 'notDone', reason: 'no leader' });
  expect(answered).toEqual(['a1 notDone', 'c1 notDone']);
  expect(sent()).toEqual(['d1']);
});

it('batches short writes to one group, and returns each its own reply', () => {
  const { give, sent, asked, answerRow, answered } = stage();
  give('a1 b5000 c2 d1 e5001');
  expect(sent()).toEqual(['a1 d1 c2', 'b5000 e5001']);
  expect(asked[0]!.slots).toEqual([1, 2]);
  give('f2 g1');
  answerRow(0, 'x', 'y', 'z');
  expect(answered).toEqual(['a1$x', 'd1$y', 'c2$z']);
  expect(sent()).toEqual(['g1 f2']);
});

it.each([
  ['a read', operation.get, 1],
  ['a write that returns a value', operation.getAndRemove, 1],
  ['a long write', operation.set, 5_000],
])('sends %s separately and in order', (_, code, bytes) => {
  const { give, sent } = stage();
  give('a1 b2');
  give('c3', code, bytes);
  give('d4 e5');
  expect(sent()).toEqual(['a1 b2', 'c3', 'd4 e5']);
});

it('does not let a migrating slot block others', () => {
  const { give, sent, asked, answered } = stage();
  give('a1 b0 c2 d1');
  expect(sent()).toEqual(['b0', 'a1 d1 c2']);
  give('e2');
  asked[1]!.refused!();
  expect(sent()).toEqual(['a1 d1', 'c2 e2']);
  expect(asked.slice(2).map(({ refused }) => refused)).toEqual([undefined, undefined]);
  expect(answered).toEqual([]);
});

it('resends the commands that a batch did not reach', () => {
  const { give, sent, answerRow, answered } = stage();
  give('a1 b1 c2');
  sent();
  answerRow(0, 'x');
  expect(sent()).toEqual(['b1 c2']);
  answerRow(1, 'y', 'z');
  expect(answered).toEqual(['a1$x', 'b1$y', 'c2$z']);
});

it.each([
  [1_001, 1, [1_000, 1]],
  [70, 4_000, [65, 5]],
])('splits %i writes of %i bytes into batches of %j', (length, bytes, lengths) => {
  const { give, sent } = stage();
  give(Array.from({ length }, (_, at) => `a${at + 1}`).join(' '), operation.set, bytes);
  expect(sent().map((keys) => keys.split(' ').length)).toEqual(lengths);
});
