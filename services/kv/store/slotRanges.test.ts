import { describe, expect, it } from 'vitest';
import { keySlot, slotCount } from './keySlot.js';
import { encodeCommand, operation } from './kvCommand.js';
import { kvStateMachine, shardableKvStateMachine } from './kvStore.js';
import { latin1, latin1Bytes } from './latin1.js';
import { placesOf } from './slotRanges.js';
import { isAboutAllKeys, readSlotRefusal, slotRefusal, slotsOf } from './slots.js';
import { TransactionBytes } from './transactionBytes.js';

const command = (code: number, ...words: readonly (string | number)[]) =>
  encodeCommand(code, 0, ...words.map((word) => latin1Bytes(String(word))));

const names = Array.from({ length: 3_000 }, (_, n) => `k${n}`);
const slotOf = (name: string) => keySlot(latin1Bytes(name));

/** A store with 3,000 keys. Some slots have several. */
function filled() {
  const store = kvStateMachine();
  let index = 0;
  const apply = (bytes: Uint8Array) =>
    latin1(store.apply(bytes, { index: ++index, term: 1, at: 0, random: () => 0 }));
  for (const name of names) apply(command(operation.set, name, name));
  const ask = (...all: Parameters<typeof command>) => latin1(store.query(command(...all)));
  return { store, apply, ask };
}

const within = (first: number, last: number) =>
  names.filter((name) => first <= slotOf(name) && slotOf(name) <= last);

describe('operations restricted to slot ranges', () => {
  it('count, list and scan only the keys in the ranges', () => {
    const { ask } = filled();
    const { countSlots, keys, scan } = operation;
    expect(ask(countSlots, 0, 99, 16_000, 16_383)).toBe(
      `:${within(0, 99).length + within(16_000, 16_383).length}`,
    );
    expect(ask(countSlots, 0, slotCount - 1)).toBe(':3000');
    const found = (reply: string) => (reply.match(/k\d+/gu) ?? []).toSorted();
    expect(found(ask(keys, '*', 500, 900, 7, 7))).toEqual(
      [...within(500, 900), ...within(7, 7)].toSorted(),
    );
    const { begin } = placesOf({ first: 500, last: 500 });
    const scanned = ask(scan, begin, 10_000, '*', 900);
    expect(found(scanned)).toEqual(within(500, 900).toSorted());
    expect(scanned.slice(0, 4)).toBe('*\x02$0');
  });

  it('pick a random key from anywhere in the ranges', () => {
    const { ask } = filled();
    const own = within(3_000, 3_100);
    const chosen = [0, 0.3, 0.6, 0.999].map((part) =>
      ask(operation.randomKey, Math.floor(part * 2 ** 32), 3_000, 3_100).slice(1),
    );
    expect(new Set(chosen).size).toBe(4);
    expect(chosen.filter((name) => !own.includes(name))).toEqual([]);
    const used = new Set(names.map(slotOf));
    let empty = 0;
    while (used.has(empty)) empty++;
    expect(ask(operation.randomKey, 5, empty, empty)).toBe('_');
  });

  it('clear only the given ranges', () => {
    const { apply, ask, store } = filled();
    expect(apply(command(operation.clearSlots, 0, 8_000))).toBe('+OK');
    expect(store.counts().keys).toBe(within(8_001, 16_383).length);
    expect(ask(operation.countSlots, 0, 8_000)).toBe(':0');
    expect(apply(command(operation.clearSlots, 8_001, 9_000, 9_001, 16_383))).toBe('+OK');
    expect(store.counts().keys).toBe(0);
  });

  it('report the slots of their ranges', () => {
    const { clearSlots, countSlots, keys, randomKey, scan } = operation;
    for (const bytes of [
      command(clearSlots, 1, 3),
      command(countSlots, 1, 3),
      command(keys, '*', 1, 3),
      command(randomKey, 5, 1, 3),
      command(scan, placesOf({ first: 1, last: 1 }).begin + 5, 10, '*', 3),
    ]) {
      expect([slotsOf(bytes), isAboutAllKeys(bytes)]).toEqual([[1, 2, 3], false]);
    }
    for (const bytes of [command(operation.count), command(keys, '*'), command(scan, 0, 9, '*')]) {
      expect([slotsOf(bytes), isAboutAllKeys(bytes)]).toEqual([[], true]);
    }
    const transaction = new TransactionBytes();
    transaction.add(command(operation.get, 'a'));
    expect(isAboutAllKeys(transaction.encode([]).command)).toBe(false);
    transaction.add(command(operation.count));
    expect(isAboutAllKeys(transaction.encode([]).command)).toBe(true);
  });
});

describe('a batch of commands', () => {
  const row = (...commands: readonly Uint8Array[]) => encodeCommand(operation.row, 0, ...commands);

  it('returns a reply for each command, and continues after an error', () => {
    const { apply } = filled();
    const { append, get, increment } = operation;
    const commands = [command(append, 'k1', '!'), command(increment, 'k1', 1), command(get, 'k1')];
    const reply = apply(row(...commands));
    expect(reply).toContain(':3');
    expect(reply).toContain('-ERR value is not an integer');
    expect(reply).toContain('$k1!');
  });

  it('stops before the command whose reply would make it too long', () => {
    const { store, ask } = filled();
    const at = { index: 10_000, term: 1, at: 0, random: () => 0 };
    const long = new Uint8Array(7 * 1024 * 1024);
    store.apply(encodeCommand(operation.set, 0, latin1Bytes('long'), long), at);
    const get = command(operation.get, 'long');
    const reply = store.apply(row(get, get, get, command(operation.set, 'k1', 'changed')), at);
    expect(Math.floor(reply.length / long.length)).toBe(2);
    expect(ask(operation.get, 'k1')).toBe('$k1');
  });
});

it('round-trips MOVED and TRYAGAIN replies', () => {
  for (const why of ['busy', 'moved'] as const) {
    const refusal = slotRefusal(why, 12_182, 'main/2');
    expect(readSlotRefusal(refusal)).toEqual({ why, shard: 12_182, to: 'main/2' });
  }
  expect(readSlotRefusal(slotRefusal('moved', 5, ''))).toEqual({ why: 'moved', shard: 5, to: '' });
  for (const reply of ['-ERR MOVED 1 a', '$MOVED 1 a', '-MISCONF x', '+OK']) {
    expect(readSlotRefusal(latin1Bytes(reply))).toBeUndefined();
  }
});

it('never gives a migrated key a version that it had in another group', () => {
  const [first, second] = [shardableKvStateMachine(1), shardableKvStateMachine(2)];
  const at = (index: number) => ({ index, term: 1, at: 0, random: () => 0 });
  const version = (store: typeof first) => latin1(store.query(command(operation.versions, 'a')));
  first.apply(command(operation.set, 'a', 'watched'), at(5));
  const watched = version(first);
  first.apply(command(operation.set, 'a', 'changed'), at(6));
  const all = { first: 0, last: slotCount - 1 };
  second.take(first.give(all, undefined, 1_000).piece, 5);
  expect([watched, version(second)]).toEqual(['*\x02:5', `*\x0f:${2 ** 45 + 5}`]);
  second.apply(command(operation.append, 'a', '!'), at(6));
  expect(version(second)).toBe(`*\x0f:${2 ** 45 + 6}`);
});
