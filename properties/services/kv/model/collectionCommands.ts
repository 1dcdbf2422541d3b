/** The specification of the commands on lists, hashes, sets and sorted sets. */
import type { RespValue } from '../respClient.js';
import {
  type Arguments,
  every,
  first,
  firstTwo,
  type KvCommand,
  type KvCommands,
  ofType,
  read,
  write,
} from './command.js';
import {
  type CollectionType,
  compareTexts,
  itemsAt,
  type ModelStore,
  type Pair,
  pairsOf,
  putItems,
} from './values.js';

/** For each type, the command that reads a whole key. */
export const readAllCommands: Readonly<Record<CollectionType, (key: string) => string>> = {
  list: (key) => `LRANGE ${key} 0 -1`,
  hash: (key) => `HGETALL ${key}`,
  set: (key) => `SMEMBERS ${key}`,
  zset: (key) => `ZRANGE ${key} 0 -1 WITHSCORES`,
  stream: (key) => `XRANGE ${key} - +`,
};

const keepsElements = { keepsElements: true } as const;
const popsOne = { popCount: () => 1 };

/** Returns the items between two inclusive indexes. Negative indexes count from the end. */
function rangeOf<T>(items: readonly T[], start: string, stop: string): T[] {
  const indexOf = (text: string) => Number(text) + (Number(text) < 0 ? items.length : 0);
  return items.slice(Math.max(0, indexOf(start)), Math.max(0, indexOf(stop) + 1));
}

const listAt = (store: ModelStore, key: string) => itemsAt(store, key, 'list');

/** Adds elements to the `LEFT` or `RIGHT` end of a list, and returns the list's new length. */
export function push(store: ModelStore, key: string, side: string, elements: Arguments): number {
  const old = listAt(store, key);
  const items = side === 'LEFT' ? [...elements.toReversed(), ...old] : [...old, ...elements];
  putItems(store, key, 'list', items);
  return items.length;
}

/** Removes and returns up to `count` elements from the `LEFT` or `RIGHT` end of a list. */
export function pop(store: ModelStore, key: string, side: string, count = 1): string[] {
  const items = listAt(store, key);
  const popped = side === 'LEFT' ? items.splice(0, count) : items.splice(-count).toReversed();
  putItems(store, key, 'list', items);
  return popped;
}

/** Runs LMOVE. */
export function move(store: ModelStore, [source, destination, from, to]: Arguments): RespValue {
  const element = listAt(store, source!).at(from === 'LEFT' ? 0 : -1);
  if (element === undefined) return null;
  // Push before popping: the push may throw, and a rotated list must keep its expiry.
  if (source !== destination || from !== to) {
    push(store, destination!, to!, [element]);
    pop(store, source!, from!);
  }
  return element;
}

const pushAt = (side: string, forms: readonly string[]): KvCommand =>
  write(forms, first, (store, [key, ...rest]) => push(store, key!, side, rest), keepsElements);
const popAt = (side: string): KvCommand =>
  write(['list', 'queue'], first, (store, [key]) => pop(store, key!, side)[0] ?? null, popsOne);

const lists: KvCommands = {
  RPUSH: pushAt('RIGHT', [
    'list element',
    'list element element',
    'volatileList element',
    'queue element',
    'queue element element',
    'journal element',
  ]),
  LPUSH: pushAt('LEFT', ['list element', 'queue element']),
  LPOP: popAt('LEFT'),
  RPOP: popAt('RIGHT'),
  LMOVE: write(['list list LEFT RIGHT', 'queue queue RIGHT LEFT'], firstTwo, move, keepsElements),
  LTRIM: write(['list 1 -1', 'list 0 3'], first, (store, [key, start, stop]) => {
    putItems(store, key!, 'list', rangeOf(listAt(store, key!), start!, stop!));
    return 'OK';
  }),
  LSET: write(['list 1 element'], first, (store, [key, index, element]) => {
    const items = listAt(store, key!);
    if (items.length === 0) return { error: 'ERR no such key' };
    if (items.at(Number(index)) === undefined) return { error: 'ERR index out of range' };
    putItems(store, key!, 'list', items.with(Number(index), element!));
    return 'OK';
  }),
  LRANGE: read(
    ['list 0 -1', 'list -2 -1', 'volatileList 0 -1', 'queue 0 -1', 'journal 0 -1'],
    first,
    (store, [key, start, stop]) => rangeOf(listAt(store, key!), start!, stop!),
  ),
  LLEN: read(['list'], first, (store, [key]) => listAt(store, key!).length),
};

const byName = ([a]: Pair, [b]: Pair) => compareTexts(a, b);
const byScore = (a: Pair, b: Pair) => Number(a[1]) - Number(b[1]) || byName(a, b);

/** Returns the fields of a hash with their values, or the members of a sorted set with scores. */
const tableAt = (store: ModelStore, key: string, type: 'hash' | 'zset') =>
  new Map(pairsOf(itemsAt(store, key, type)));

/** Changes a hash or a sorted set, and returns by how many entries it has grown. */
function changeTable(
  store: ModelStore,
  key: string,
  type: 'hash' | 'zset',
  change: (table: Map<string, string>) => void,
): number {
  const table = tableAt(store, key, type);
  const previousSize = table.size;
  change(table);
  putItems(store, key, type, [...table].sort(type === 'hash' ? byName : byScore).flat());
  return table.size - previousSize;
}

const removeFrom = (type: 'hash' | 'zset'): KvCommand =>
  write([`${type} name`], first, (store, [key, ...names]) =>
    Math.abs(
      changeTable(store, key!, type, (table) => names.forEach((name) => table.delete(name))),
    ),
  );

const hashes: KvCommands = {
  HSET: write(
    ['hash name element', 'hash element element', 'hash name element name element'],
    first,
    (store, [key, ...rest]) =>
      changeTable(store, key!, 'hash', (table) => {
        for (const [field, value] of pairsOf(rest)) table.set(field, value);
      }),
  ),
  HINCRBY: write(['hash count score'], first, (store, [key, field, increment]) => {
    const sum = Number(tableAt(store, key!, 'hash').get(field!) ?? 0) + Number(increment);
    if (!Number.isInteger(sum)) return { error: 'ERR hash value is not an integer' };
    changeTable(store, key!, 'hash', (table) => table.set(field!, String(sum)));
    return sum;
  }),
  HDEL: removeFrom('hash'),
  HGET: read(
    ['hash name'],
    first,
    (store, [key, field]) => tableAt(store, key!, 'hash').get(field!) ?? null,
  ),
  HGETALL: read(['hash'], first, (store, [key]) => itemsAt(store, key!, 'hash'), {
    normalize: (reply) => (Array.isArray(reply) ? pairsOf(reply).sort(byName).flat() : reply),
  }),
};

const setAt = (store: ModelStore, key: string) => itemsAt(store, key, 'set');

/** Stores a set, and returns its size. */
function putSet(store: ModelStore, key: string, members: readonly string[]): number {
  const items = [...new Set(members)].sort(compareTexts);
  putItems(store, key, 'set', items);
  return items.length;
}

const sets: KvCommands = {
  SADD: write(['set element', 'set name element'], first, (store, [key, ...members]) => {
    const old = setAt(store, key!);
    return putSet(store, key!, [...old, ...members]) - old.length;
  }),
  SREM: write(['set name'], first, (store, [key, ...members]) => {
    const old = setAt(store, key!);
    const kept = old.filter((member) => !members.includes(member));
    return old.length - putSet(store, key!, kept);
  }),
  SUNIONSTORE: write(['set set set'], every, (store, [destination, ...sources]) => {
    const members = sources.flatMap((key) => setAt(store, key));
    store.persist(destination!);
    return putSet(store, destination!, members);
  }),
  SISMEMBER: read(['set name'], first, (store, [key, member]) =>
    Number(setAt(store, key!).includes(member!)),
  ),
  SMEMBERS: read(['set'], first, (store, [key]) => setAt(store, key!), {
    normalize: (reply) => (Array.isArray(reply) ? reply.toSorted(compareTexts) : reply),
  }),
};

/** Removes the lowest member of a sorted set. Returns [member, score], or [] if it is empty. */
export function popLowest(store: ModelStore, key: string): string[] {
  const items = itemsAt(store, key, 'zset');
  putItems(store, key, 'zset', items.slice(2));
  return items.slice(0, 2);
}

const sortedSets: KvCommands = {
  ZADD: write(
    ['zset score element', 'zset score name score element', 'priorityQueue score element'],
    first,
    (store, [key, ...rest]) =>
      changeTable(store, key!, 'zset', (table) => {
        const keepsScores = rest[0] === 'NX';
        for (const [score, member] of pairsOf(rest.slice(Number(keepsScores))))
          if (!keepsScores || !table.has(member)) table.set(member, score);
      }),
    keepsElements,
  ),
  ZINCRBY: write(['zset score name'], first, (store, [key, increment, member]) => {
    const score = Number(tableAt(store, key!, 'zset').get(member!) ?? 0) + Number(increment);
    changeTable(store, key!, 'zset', (table) => table.set(member!, String(score)));
    return String(score);
  }),
  ZREM: removeFrom('zset'),
  ZPOPMIN: write(
    ['zset', 'priorityQueue'],
    first,
    (store, [key]) => popLowest(store, key!),
    popsOne,
  ),
  ZRANGE: read(
    ['zset 0 -1 WITHSCORES', 'zset 0 1', 'priorityQueue 0 -1'],
    first,
    (store, [key, start, stop, option]) =>
      rangeOf(pairsOf(itemsAt(store, key!, 'zset')), start!, stop!).flatMap((pair) =>
        option === 'WITHSCORES' ? pair : pair[0],
      ),
  ),
};

export const collectionCommands: KvCommands = {
  ...ofType('list', lists),
  ...ofType('hash', hashes),
  ...ofType('set', sets),
  ...ofType('zset', sortedSets),
};
