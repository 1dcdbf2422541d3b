/** The specification of the commands on strings, and of those on keys of any type. */
import { byteLengthOf } from '../respClient.js';
import { type Arguments, every, first, firstTwo, type KvCommands, read, write } from './command.js';
import { type ModelStore, stringAt, typeAt } from './values.js';

const isEvenPosition = (position: number) => position % 2 === 0;

function replace(store: ModelStore, key: string, value: string): 'OK' {
  store.persist(key);
  store.update(key, value);
  return 'OK';
}

function replaceAll(store: ModelStore, args: Arguments): 'OK' {
  for (let i = 0; i < args.length; i += 2) replace(store, args[i]!, args[i + 1]!);
  return 'OK';
}

const exists = (store: ModelStore, key: string) => store.get(key) !== undefined;

/** Copies the value of `source` to `destination`. Schedules never copy a key that has a TTL. */
function copy(store: ModelStore, source: string, destination: string): void {
  replace(store, destination, store.get(source)!);
}

function setIfAbsent(store: ModelStore, args: Arguments): number {
  if (args.some((key, position) => isEvenPosition(position) && exists(store, key))) return 0;
  replaceAll(store, args);
  return 1;
}

export const stringCommands: KvCommands = {
  GET: read(
    ['key', 'key', 'volatile', 'counter'],
    first,
    (store, [key]) => stringAt(store, key!) ?? null,
  ),
  MGET: read(['key key', 'key key key', 'volatile key volatile'], every, (store, keys) =>
    keys.map((key) => (typeAt(store, key) === 'string' ? store.get(key)! : null)),
  ),
  EXISTS: read(
    ['key key', 'volatile key', 'collection collection'],
    every,
    (store, keys) => keys.filter((key) => exists(store, key)).length,
  ),
  STRLEN: read(['key'], first, (store, [key]) => byteLengthOf(stringAt(store, key!) ?? '')),
  SET: {
    ...write(['key value', 'volatile value PX ttl'], first, (store, [key, value, option]) => {
      replace(store, key!, value!);
      if (option === 'PX') store.expire(key!);
      return 'OK';
    }),
    ttlMs: ([, , option, ms]) => (option === 'PX' ? Number(ms) : undefined),
  },
  SETNX: write(['key value', 'volatile value'], first, setIfAbsent),
  GETSET: write(['key value'], first, (store, [key, value]) => {
    const previous = stringAt(store, key!) ?? null;
    replace(store, key!, value!);
    return previous;
  }),
  GETDEL: write(['key'], first, (store, [key]) => {
    const previous = stringAt(store, key!) ?? null;
    store.delete(key!);
    return previous;
  }),
  APPEND: write(['key value', 'key value', 'volatile value'], first, (store, [key, suffix]) => {
    const value = `${stringAt(store, key!) ?? ''}${suffix}`;
    store.update(key!, value);
    return byteLengthOf(value);
  }),
  INCR: write(['counter'], first, (store, [key]) => {
    const count = Number(stringAt(store, key!) ?? 0) + 1;
    if (!Number.isInteger(count)) return { error: 'ERR value is not an integer or out of range' };
    store.update(key!, String(count));
    return count;
  }),
  MSET: write(['key value key value', 'key value key value key value'], isEvenPosition, replaceAll),
  MSETNX: write(['key value key value'], isEvenPosition, setIfAbsent),
  DEL: write(
    ['key', 'key key', 'collection'],
    every,
    (store, keys) => keys.filter((key) => store.delete(key)).length,
  ),
  RENAME: write(['key key', 'collection collection'], firstTwo, (store, [source, destination]) => {
    if (!exists(store, source!)) return { error: 'ERR no such key' };
    if (source === destination) return 'OK';
    copy(store, source!, destination!);
    store.delete(source!);
    return 'OK';
  }),
  COPY: write(['collection collection REPLACE'], firstTwo, (store, [source, destination, mode]) => {
    if (source === destination) return { error: 'ERR source and destination objects are the same' };
    if (!exists(store, source!) || (exists(store, destination!) && mode !== 'REPLACE')) return 0;
    copy(store, source!, destination!);
    return 1;
  }),
  TYPE: read(['collection'], first, (store, [key]) => typeAt(store, key!)),
  PEXPIRE: {
    ...write(['volatile ttl', 'volatileList ttl'], first, (store, [key]) => {
      if (!exists(store, key!)) return 0;
      store.expire(key!);
      return 1;
    }),
    ttlMs: ([, ms]) => Number(ms),
  },
  PERSIST: write(['volatile'], first, (store, [key]) => Number(store.persist(key!))),
};
