/** Large collections in snapshots and moves. */
import { createHash } from 'node:crypto';
import { expect, it } from 'vitest';
import { keyHash } from '../../../platform/redis/protocol/keySlot.js';
import { TestStore } from '../../testSupport/testStore.fixture.js';
import { fill, numbers, typeNames } from '../../testSupport/transcript.fixture.js';

const allSlots = { first: 0, last: 16_383 };
const snapshotOf = ({ machine }: TestStore): Buffer => Buffer.concat([...machine.snapshot()]);
const digestOf = (store: TestStore): string =>
  createHash('sha1').update(snapshotOf(store)).digest('hex');
const reads = ['HGETALL hash', 'LRANGE list 0 -1', 'SMEMBERS set', 'ZRANGE zset 0 -1 WITHSCORES'];
const contentOf = (store: TestStore): string =>
  JSON.stringify([...reads, 'XRANGE stream - +', 'HGETALL small'].map((read) => store.run(read)));

function createStore(size: number): TestStore {
  const store = fill(new TestStore(), 'hash', 'small', 3);
  for (const type of typeNames) fill(store, type, type, size);
  return store;
}

const large = createStore(6_000);

/** Moves all keys, calls `between` after each chunk is exported, and returns the chunks. */
function move(source: TestStore, target: TestStore, between = (): void => {}): Uint8Array[] {
  const chunks: Uint8Array[] = [];
  let cursor: Uint8Array | undefined;
  do {
    const { piece, next } = source.machine.give(allSlots, cursor, 1_000);
    chunks.push(piece);
    cursor = next;
    between();
  } while (cursor !== undefined);
  for (const chunk of chunks) target.machine.take(chunk, 1);
  return chunks;
}

it('writes the same snapshots and replies after a restore, although its trees differ', () => {
  const [original, restored] = [createStore(2_500), new TestStore()];
  restored.machine.restore(original.machine.snapshot());
  restored.index = original.index;
  expect(restored.machine.heldBytes()).not.toBe(original.machine.heldBytes());
  const changes = ['SPOP set 9', 'XTRIM stream MAXLEN ~ 150', 'LTRIM list 7 300', 'HSCAN hash 0'];
  for (const command of [...changes, 'ZREMRANGEBYRANK zset 5 2450', 'HSET hash new v']) {
    expect(restored.run(command)).toEqual(original.run(command));
    expect(digestOf(restored)).toBe(digestOf(original));
  }
});

it('keeps the stored format', () => {
  expect(digestOf(large)).toBe('0d2bac1b3d5b2f3abefaae54c3e2c1be413dbf63');
});

it('writes a snapshot in bounded slices', () => {
  const lengths = [...large.machine.snapshot()].map(({ length }) => length);
  expect(lengths.length).toBeGreaterThan(8);
  expect(lengths.filter((length) => length > 64 * 1024)).toEqual([]);
});

it('rejects a snapshot that ends between two fragments', () => {
  const store = fill(new TestStore(), 'hash', 'k', 6_000);
  const restore = () => new TestStore().machine.restore([...store.machine.snapshot()].slice(0, 1));
  expect(restore).toThrow('it is truncated');
});

it('moves collections in bounded chunks, which are marked as newer', () => {
  const target = new TestStore();
  const chunks = move(large, target);
  expect(chunks.filter(({ length }) => length > 34 * 1024)).toEqual([]);
  expect(contentOf(target) === contentOf(large)).toBe(true);
  const sentBytes = chunks.reduce((sum, { length }) => sum + length, 0);
  expect(large.machine.bytesOf!(allSlots) / sentBytes).toBeCloseTo(1, 1);
});

it('moves keys with equal hashes, of which the middle one spans chunks', () => {
  const keysByHash = new Map<number, string[]>();
  let keys: string[] = [];
  for (let n = 0; keys.length < 3; n++) {
    const hash = keyHash(Buffer.from(`{t}${n}`));
    keys = [...(keysByHash.get(hash) ?? []), `{t}${n}`].sort();
    keysByHash.set(hash, keys);
  }
  const [source, target] = [new TestStore(), new TestStore()];
  const sizes = [2, 20_000, 3];
  for (const index of numbers(3)) fill(source, 'list', keys[index]!, sizes[index]!);
  expect(move(source, target).length).toBeGreaterThan(2);
  expect(keys.map((key) => target.run(['LLEN', key]))).toEqual(sizes);
});

it('delivers no part of a collection that expires while it moves', () => {
  const [source, target] = [fill(new TestStore(), 'list', 'k', 20_000), new TestStore()];
  source.run('PEXPIRE k 10');
  expect(move(source, target, () => source.machine.tick(source.nowMs + 10))).toHaveLength(2);
  expect(target.run('DBSIZE')).toBe(0);
  fill(source, 'list', 'k', 2);
  move(source, target);
  expect(target.run('LLEN k')).toBe(2);
});
