/**
 * Compares the ways in which a collection can be read. Its size, its lookups and its secondary
 * indexes are stored apart from its elements, so a command can update one and forget another.
 */
import type { TestStore } from '../../../../services/kv/testSupport/testStore.fixture.js';
import type { Words } from './storeSchedules.js';

/** A read, and the reply that the collection's elements imply for it. */
type Expectation = readonly [read: Words, reply: unknown];
type Read = (...words: string[]) => any[];

/** The most elements of a collection that are looked up. */
const lookupsMax = 12;

/** Returns a few items with their positions, spread over the list. */
function spacedItemsOf<T>(items: readonly T[]): (readonly [position: number, item: T])[] {
  const stride = Math.ceil(items.length / lookupsMax);
  return [...items.entries()].filter(([position]) => position % stride === 0);
}

const expectations: Readonly<Record<string, (read: Read, key: string) => Expectation[]>> = {
  list(read, key) {
    const items = read('lrange', key, '0', '-1');
    const lookups = spacedItemsOf(items).map(
      ([n, item]): Expectation => [['lindex', key, `${n}`], item],
    );
    return [[['llen', key], items.length], ...lookups];
  },
  hash(read, key) {
    const [fields, values] = [read('hkeys', key), read('hvals', key)];
    const lookups = spacedItemsOf(fields).map(
      ([n, name]): Expectation => [['hget', key, name], values[n]],
    );
    return [[['hlen', key], new Set(fields).size], ...lookups];
  },
  set(read, key) {
    const members = read('smembers', key);
    const lookups = spacedItemsOf(members).map(
      ([, name]): Expectation => [['sismember', key, name], 1],
    );
    return [[['scard', key], new Set(members).size], ...lookups];
  },
  zset(read, key) {
    const members = read('zrange', key, '0', '-1');
    const lookups = spacedItemsOf(members).map(
      ([n, name]): Expectation => [['zrank', key, name], n],
    );
    return [[['zcard', key], new Set(members).size], ...lookups];
  },
  stream: (read, key) => [
    [['xlen', key], read('xrange', key, '-', '+').length],
    ...read('xinfo', 'groups', key).flatMap(([, group]) => {
      const listing = ['xpending', key, group, '-', '+', '100000'];
      const pending = read(...listing);
      return read('xinfo', 'consumers', key, group).map(
        ([, name]): Expectation => [
          [...listing, name],
          pending.filter(([, owner]) => owner === name),
        ],
      );
    }),
  ],
};

/** Describes a read of `key` that contradicts the listing of its elements. */
export function findDisagreement(store: TestStore, key: string): string | undefined {
  const read: Read = (...words) => store.run(words) as any[];
  for (const [words, reply] of expectations[store.run(['type', key]) as string]?.(read, key) ??
    []) {
    const [actual, expected] = [store.run(words), reply].map((value) => JSON.stringify(value));
    if (actual === expected) continue;
    const [label, left, right] = [words.join(' '), actual!, expected!].map((text) =>
      text.slice(0, 200),
    );
    return `${label} gives ${left} instead of ${right}`;
  }
  return undefined;
}
