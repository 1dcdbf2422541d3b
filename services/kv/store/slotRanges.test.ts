import { describe, expect, it } from 'vitest';
import { encodeCommand } from '../../platform/redis/protocol/commandEncoding.js';
import { keySlot, slotCount } from '../../platform/redis/protocol/keySlot.js';
import { latin1, latin1Bytes } from '../../platform/redis/protocol/latin1.js';
import { TransactionEncoder } from '../../platform/redis/protocol/transactionEncoder.js';
import { operation } from './kvCommand.js';
import { kvStateMachine, shardableKvStateMachine } from './kvStore.js';
import { hashRangeOf } from './slotRanges.js';
import { coversAllKeys, decodeRedirect, encodeRedirect, slotsOf } from './slots.js';

const command = (opcode: number, ...words: readonly (string | number)[]) =>
  encodeCommand(opcode, 0, ...words.map((word) => latin1Bytes(String(word))));

const names = Array.from({ length: 3_000 }, (_, n) => `k${n}`);
const slotOf = (name: string) => keySlot(latin1Bytes(name));

/** A store with 3,000 keys. Some slots have several. */
function filledStore() {
  const store = kvStateMachine();
  let index = 0;
  const apply = (bytes: Uint8Array) =>
    latin1(store.apply(bytes, { index: ++index, term: 1, at: 0, random: () => 0 }));
  for (const name of names) apply(command(operation.set, name, name));
  const query = (...args: Parameters<typeof command>) => latin1(store.query(command(...args)));
  return { store, apply, query };
}

const keysInSlots = (first: number, last: number) =>
  names.filter((name) => first <= slotOf(name) && slotOf(name) <= last);

describe('operations restricted to slot ranges', () => {
  it('count, list and scan only the keys in the ranges', () => {
    const { query } = filledStore();
    const { countSlots, keys, scan } = operation;
    expect(query(countSlots, 0, 99, 16_000, 16_383)).toBe(
      `:${keysInSlots(0, 99).length + keysInSlots(16_000, 16_383).length}`,
    );
    expect(query(countSlots, 0, slotCount - 1)).toBe(':3000');
    const keysOf = (reply: string) => (reply.match(/k\d+/gu) ?? []).toSorted();
    expect(keysOf(query(keys, '*', 500, 900, 7, 7))).toEqual(
      [...keysInSlots(500, 900), ...keysInSlots(7, 7)].toSorted(),
    );
    const { begin } = hashRangeOf({ first: 500, last: 500 });
    const scanned = query(scan, begin, 10_000, '*', 900);
    expect(keysOf(scanned)).toEqual(keysInSlots(500, 900).toSorted());
    expect(scanned.slice(0, 4)).toBe('*\x02$0');
  });

  it('pick a random key from anywhere in the ranges', () => {
    const { query } = filledStore();
    const keysInRange = keysInSlots(3_000, 3_100);
    const chosen = [0, 0.3, 0.6, 0.999].map((fraction) =>
      query(operation.randomKey, Math.floor(fraction * 2 ** 32), 3_000, 3_100).slice(1),
    );
    expect(new Set(chosen).size).toBe(4);
    expect(chosen.filter((name) => !keysInRange.includes(name))).toEqual([]);
    const used = new Set(names.map(slotOf));
    let empty = 0;
    while (used.has(empty)) empty++;
    expect(query(operation.randomKey, 5, empty, empty)).toBe('_');
  });

  it('clear only the given ranges', () => {
    const { apply, query, store } = filledStore();
    expect(apply(command(operation.clearSlots, 0, 8_000))).toBe('+OK');
    expect(store.counts().keys).toBe(keysInSlots(8_001, 16_383).length);
    expect(query(operation.countSlots, 0, 8_000)).toBe(':0');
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
      command(scan, hashRangeOf({ first: 1, last: 1 }).begin + 5, 10, '*', 3),
    ]) {
      expect([slotsOf(bytes), coversAllKeys(bytes)]).toEqual([[1, 2, 3], false]);
    }
    for (const bytes of [command(operation.count), command(keys, '*'), command(scan, 0, 9, '*')]) {
      expect([slotsOf(bytes), coversAllKeys(bytes)]).toEqual([[], true]);
    }
    const transaction = new TransactionEncoder();
    transaction.add(command(operation.get, 'a'));
    expect(coversAllKeys(transaction.encode([]).command)).toBe(false);
    transaction.add(command(operation.count));
    expect(coversAllKeys(transaction.encode([]).command)).toBe(true);
  });
});

describe('a batch of commands', () => {
  const batch = (...commands: readonly Uint8Array[]) =>
    encodeCommand(operation.batch, 0, ...commands);

  it('returns a reply for each command, and continues after an error', () => {
    const { apply } = filledStore();
    const { append, get, increment } = operation;
    const commands = [command(append, 'k1', '!'), command(increment, 'k1', 1), command(get, 'k1')];
    const reply = apply(batch(...commands));
    expect(reply).toContain(':3');
    expect(reply).toContain('-ERR value is not an integer');
    expect(reply).toContain('$k1!');
  });

  it('stops before the command whose reply would make it too long', () => {
    const { store, query } = filledStore();
    const entry = { index: 10_000, term: 1, at: 0, random: () => 0 };
    const long = new Uint8Array(7 * 1024 * 1024);
    store.apply(encodeCommand(operation.set, 0, latin1Bytes('long'), long), entry);
    const get = command(operation.get, 'long');
    const reply = store.apply(batch(get, get, get, command(operation.set, 'k1', 'changed')), entry);
    expect(Math.floor(reply.length / long.length)).toBe(2);
    expect(query(operation.get, 'k1')).toBe('$k1');
  });
});

it('round-trips MOVED and TRYAGAIN replies', () => {
  for (const why of ['busy', 'moved'] as const) {
    const redirect = encodeRedirect(why, 12_182, 'main/2');
    expect(decodeRedirect(redirect)).toEqual({ why, shard: 12_182, to: 'main/2' });
  }
  expect(decodeRedirect(encodeRedirect('moved', 5, ''))).toEqual({
    why: 'moved',
    shard: 5,
    to: '',
  });
  for (const reply of ['-ERR MOVED 1 a', '$MOVED 1 a', '-MISCONF x', '+OK']) {
    expect(decodeRedirect(latin1Bytes(reply))).toBeUndefined();
  }
});

it('never gives a migrated key a version that it had in another group', () => {
  const [first, second] = [shardableKvStateMachine(1), shardableKvStateMachine(2)];
  const entryAt = (index: number) => ({ index, term: 1, at: 0, random: () => 0 });
  const version = (store: typeof first) => latin1(store.query(command(operation.versions, 'a')));
  first.apply(command(operation.set, 'a', 'watched'), entryAt(5));
  const watched = version(first);
  first.apply(command(operation.set, 'a', 'changed'), entryAt(6));
  const allSlots = { first: 0, last: slotCount - 1 };
  second.take(first.give(allSlots, undefined, 1_000).piece, 5);
  expect([watched, version(second)]).toEqual(['*\x02:5', `*\x0f:${2 ** 45 + 5}`]);
  second.apply(command(operation.append, 'a', '!'), entryAt(6));
  expect(version(second)).toBe(`*\x0f:${2 ** 45 + 6}`);
});
