/**
 * The values of the sequential model. Every value is encoded as text, which makes states cheap to
 * copy and compare. A collection is its type and its items, separated by spaces. No argument in a
 * schedule contains a space, so a value without spaces is a Redis string.
 */

/** The sequential store on which the commands are specified. */
export interface ModelStore {
  get(key: string): string | undefined;
  /** Writes a value, and keeps the key's expiry. WATCH notices it, unless `isWatched` is false. */
  update(key: string, value: string, isWatched?: boolean): void;
  /** Deletes a key with its expiry. Returns whether the key existed. */
  delete(key: string): boolean;
  /** Makes the key expire after the time to live that the current command specifies. */
  expire(key: string): void;
  /** Removes the key's expiry. Returns whether it had one. */
  persist(key: string): boolean;
}

export type CollectionType = 'list' | 'hash' | 'set' | 'zset' | 'stream';

export class WrongType {
  readonly message = 'WRONGTYPE Operation against a key holding the wrong kind of value';
}

/** Returns the type of a key, as Redis's TYPE command would report it. */
export function typeAt(store: ModelStore, key: string): string {
  const value = store.get(key);
  if (value === undefined) return 'none';
  return value.includes(' ') ? value.slice(0, value.indexOf(' ')) : 'string';
}

function valueOfType(store: ModelStore, key: string, type: string): string | undefined {
  if (![type, 'none'].includes(typeAt(store, key))) throw new WrongType();
  return store.get(key);
}

/** Returns the string at a key. Throws `WrongType` if the key holds a collection. */
export function stringAt(store: ModelStore, key: string): string | undefined {
  return valueOfType(store, key, 'string');
}

/** Returns a collection's items, or [] for a missing key. Throws `WrongType` for other types. */
export function itemsAt(store: ModelStore, key: string, type: CollectionType): string[] {
  return valueOfType(store, key, type)?.split(' ').slice(1) ?? [];
}

/** Stores a collection, or deletes its key if it is empty. Does nothing if it is unchanged. */
export function putItems(
  store: ModelStore,
  key: string,
  type: CollectionType,
  items: readonly string[],
): void {
  const value = [type, ...items].join(' ');
  if (items.length === 0) store.delete(key);
  else if (value !== store.get(key)) store.update(key, value);
}

export type Pair = [string, string];

/** Turns a flat list into pairs, such as [field, value]. */
export function pairsOf(items: readonly string[]): Pair[] {
  return items.flatMap((item, index): Pair[] => (index % 2 ? [[items[index - 1]!, item]] : []));
}

export const compareTexts = (a: string, b: string): number => Number(a > b) - Number(a < b);
