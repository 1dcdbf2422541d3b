/**
 * The Redis commands of the search, with their meaning on a single, sequential store. To add a
 * command to the workload and the checks, add an entry to {@link kvCommands}.
 */
import { byteLengthOf, type RespValue } from './respClient.js';

/** The sequential store on which the commands are specified. */
export interface ModelStore {
  get(key: string): string | undefined;
  /** Writes a value, and keeps the key's expiry. */
  update(key: string, value: string): void;
  /** Deletes a key with its expiry. Returns whether the key existed. */
  delete(key: string): boolean;
  /** Makes the key expire after the time to live that the current command specifies. */
  expire(key: string): void;
  /** Removes the key's expiry. Returns whether it had one. */
  persist(key: string): boolean;
}

/** The arguments of a command, without its name. */
type Arguments = readonly string[];

export interface KvCommand {
  /**
   * The forms in which schedules use the command. These words are replaced: `key` by a key,
   * `volatile` by a key that may expire, `counter` by a key that holds a number, `value` by a
   * unique value, and `ttl` by a time in ms.
   */
  readonly forms: readonly string[];
  readonly isWrite: boolean;
  /** Whether the argument at this position is a key. */
  isKey(position: number): boolean;
  /** Applies the command, and returns its reply. */
  run(store: ModelStore, args: Arguments): RespValue;
  /** Returns the time to live that the command gives to its first key, in ms. */
  ttlMs?(args: Arguments): number | undefined;
}

const first = (position: number) => position === 0;
const firstTwo = (position: number) => position < 2;
const every = () => true;
const everyOther = (position: number) => position % 2 === 0;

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

function setIfAbsent(store: ModelStore, args: Arguments): number {
  if (args.some((key, position) => everyOther(position) && exists(store, key))) return 0;
  replaceAll(store, args);
  return 1;
}

const read = (forms: readonly string[], isKey: KvCommand['isKey'], run: KvCommand['run']) => ({
  forms,
  isWrite: false,
  isKey,
  run,
});
const write: typeof read = (forms, isKey, run) => ({ forms, isWrite: true, isKey, run });

/** The commands that name their keys. Each takes effect atomically, also inside MULTI. */
export const kvCommands: Readonly<Record<string, KvCommand>> = {
  GET: read(
    ['key', 'key', 'volatile', 'counter'],
    first,
    (store, [key]) => store.get(key!) ?? null,
  ),
  MGET: read(['key key', 'key key key', 'volatile key volatile'], every, (store, keys) =>
    keys.map((key) => store.get(key) ?? null),
  ),
  EXISTS: read(
    ['key key', 'volatile key'],
    every,
    (store, keys) => keys.filter((key) => exists(store, key)).length,
  ),
  STRLEN: read(['key'], first, (store, [key]) => byteLengthOf(store.get(key!) ?? '')),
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
    const previous = store.get(key!) ?? null;
    replace(store, key!, value!);
    return previous;
  }),
  GETDEL: write(['key'], first, (store, [key]) => {
    const previous = store.get(key!) ?? null;
    store.delete(key!);
    return previous;
  }),
  APPEND: write(['key value', 'key value', 'volatile value'], first, (store, [key, suffix]) => {
    const value = `${store.get(key!) ?? ''}${suffix}`;
    store.update(key!, value);
    return byteLengthOf(value);
  }),
  INCR: write(['counter'], first, (store, [key]) => {
    const count = Number(store.get(key!) ?? 0) + 1;
    if (!Number.isInteger(count)) return { error: 'ERR value is not an integer or out of range' };
    store.update(key!, String(count));
    return count;
  }),
  MSET: write(['key value key value', 'key value key value key value'], everyOther, replaceAll),
  MSETNX: write(['key value key value'], everyOther, setIfAbsent),
  DEL: write(
    ['key', 'key key'],
    every,
    (store, keys) => keys.filter((key) => store.delete(key)).length,
  ),
  RENAME: write(['key key'], firstTwo, (store, [source, destination]) => {
    const value = store.get(source!);
    if (value === undefined) return { error: 'ERR no such key' };
    if (source === destination) return 'OK';
    store.delete(source!);
    return replace(store, destination!, value);
  }),
  PEXPIRE: {
    ...write(['volatile ttl'], first, (store, [key]) => {
      if (!exists(store, key!)) return 0;
      store.expire(key!);
      return 1;
    }),
    ttlMs: ([, ms]) => Number(ms),
  },
  PERSIST: write(['volatile'], first, (store, [key]) => Number(store.persist(key!))),
};

/**
 * The other requests of a schedule. `KEYS *` and `FLUSHALL` are atomic for each key only. `SCAN`
 * stands for a whole iteration. `READONLY` makes a connection cluster-aware, and `RAFTCHART` is the
 * operator's command.
 */
const otherRequests = ['WATCH', 'KEYS', 'SCAN', 'FLUSHALL', 'READONLY', 'RAFTCHART'];

/** A command's name and its arguments. */
export type Words = readonly string[];

/** Splits a request, such as `GET a` or `MULTI; GET a; INCR n; EXEC`, into its commands. */
export function parseRequest(request: string): readonly Words[] {
  return request.split(';').map((command) => command.trim().split(/ +/u));
}

/** Returns why the search cannot check a request, or undefined if it can. */
export function validateRequest(request: string): string | undefined {
  const names = parseRequest(request).map(([name]) => name!);
  const isTransaction = names[0] === 'MULTI' && names.at(-1) === 'EXEC';
  if (names.length > 1 && !isTransaction) return 'several commands must be inside MULTI and EXEC';
  const known = [...Object.keys(kvCommands), ...(isTransaction ? [] : otherRequests)];
  const unknown = (isTransaction ? names.slice(1, -1) : names).find(
    (name) => !known.includes(name),
  );
  return unknown === undefined ? undefined : `"${unknown}" is not one of ${known.join(', ')}`;
}

/** Whether the word at `index` of a command is a key. */
export function isKeyAt([name]: Words, index: number): boolean {
  return index > 0 && (name === 'WATCH' || kvCommands[name!]?.isKey(index - 1) === true);
}

export function keysOf(commands: readonly Words[]): string[] {
  return commands.flatMap((words) => words.filter((_, index) => isKeyAt(words, index)));
}

export function isWrite([name]: Words): boolean {
  return name === 'FLUSHALL' || kvCommands[name!]?.isWrite === true;
}
