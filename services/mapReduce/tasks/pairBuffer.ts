/**
 * Buffers the pairs that a map function emits. When the buffer is full, it spills one sorted run
 * per partition.
 *
 * Values are grouped by key, or combined into one, so only the distinct keys have to be sorted.
 */

import { fnvOfText } from '../../../actors/wire/fnv.js';
import type { Json, MapReduceApp } from '../job/app.js';
import { ValueChains } from './offHeapValues.js';
import { type KeyValues, keyOrder } from './pairLine.js';

/** For each partition, its key-value pairs in sorted order. A partition may have no pairs. */
export type Runs = readonly Iterable<KeyValues>[];

export interface PairBufferOptions {
  readonly app: MapReduceApp;
  /** The number of partitions. */
  readonly parts: number;
  /** The approximate size at which the buffer is emptied by calling `spill`, in bytes. */
  readonly bytesMax: number;
  /** Receives the sorted pairs when the buffer is full. They are valid only during the call. */
  readonly spill: (runs: Runs) => void;
  /** Called after `spill`, once the pairs that it received can be garbage-collected. */
  readonly onSpilled?: () => void;
}

/** The estimated overhead per key, in bytes: its header and its slots in the map and arrays. */
const keyOverheadBytes = 160;
/** The estimated overhead per heap value, in bytes: its header and the reference to it. */
const valueOverheadBytes = 48;

export class PairBuffer {
  readonly #options: PairBufferOptions;
  /**
   * Maps each key to its combined value. Without a combiner, maps it to the address of its values
   * in `#chains`.
   */
  #values = new Map<string, Json>();
  readonly #chains = new ValueChains();
  /** The estimated size of the keys and combined values. */
  #heapBytes = 0;

  constructor(options: PairBufferOptions) {
    this.#options = options;
  }

  /** Adds a pair. Throws if the key is not a string or the value is not JSON. */
  readonly add: (key: string, value: Json) => void = (key, value) => {
    assertPair(key, value);
    const { app, bytesMax, spill, onSpilled } = this.#options;
    const existingValue = this.#values.get(key);
    if (app.combine === undefined) {
      const chain = this.#chains.append(
        existingValue as number | undefined,
        stringifyValue(key, value),
      );
      if (existingValue !== undefined) this.#values.set(key, chain);
      else this.#addKey(key, chain);
    } else this.#combine(app, key, existingValue, value);
    if (this.#heapBytes + this.#chains.bytes <= bytesMax) return;
    spill(this.take());
    this.clear();
    onSpilled?.();
  };

  /** Removes all pairs and returns them sorted. The caller must read them before the next `add`. */
  take(): Runs {
    const { app, parts } = this.#options;
    const partitionOf = app.partition?.bind(app) ?? hashPartition;
    const runs: string[][] = Array.from({ length: parts }, () => []);
    const values = this.#values;
    for (const key of values.keys()) {
      const run = runs[partitionOf(key, parts)];
      if (run === undefined) throw new RangeError(invalidPartitionMessage(key, parts));
      run.push(key);
    }
    this.#values = new Map();
    this.#heapBytes = 0;
    const order = keyOrder(app);
    return runs.map((keys) => {
      keys.sort(order);
      return { [Symbol.iterator]: () => this.#entries(keys, values) };
    });
  }

  /** Empties the buffer and releases its memory. The result of `take` becomes invalid. */
  clear(): void {
    this.#values = new Map();
    this.#heapBytes = 0;
    this.#chains.clear();
  }

  *#entries(keys: readonly string[], values: ReadonlyMap<string, Json>): Generator<KeyValues> {
    const isCombining = this.#options.app.combine !== undefined;
    for (const key of keys) {
      const value = values.get(key)!;
      if (isCombining) yield { key, values: stringifyValue(key, value) };
      else
        for (const batch of this.#chains.jsonBatches(value as number)) yield { key, values: batch };
    }
  }

  #addKey(key: string, value: Json): void {
    this.#values.set(detachString(key), value);
    this.#heapBytes += keyOverheadBytes + 2 * key.length;
  }

  #combine(app: MapReduceApp, key: string, existingValue: Json | undefined, value: Json): void {
    const copy =
      typeof value === 'number' ? value : (JSON.parse(stringifyValue(key, value)) as Json);
    // Count the new value's size as if combining it saved no space. Numbers are not counted,
    // because a combined number takes no more space than before.
    if (typeof value !== 'number') this.#heapBytes += estimateHeapBytes(copy);
    if (existingValue === undefined) this.#addKey(key, copy);
    else {
      const combined: unknown = app.combine!(existingValue, copy);
      assertPair(key, combined);
      this.#values.set(key, combined as Json);
    }
  }
}

/** Copies a long string, because it may be a slice that keeps a much larger string alive. */
export function detachString(text: string): string {
  return text.length < sliceLengthMin ? text : (JSON.parse(JSON.stringify(text)) as string);
}

/** V8 copies substrings shorter than this, so they do not retain their parent string. */
const sliceLengthMin = 13;

/** Throws for a non-string key, or a value that JSON would silently alter. The check is shallow. */
function assertPair(key: unknown, value: unknown): void {
  if (typeof key !== 'string') throw new TypeError(`a key must be a string, not ${typeof key}`);
  switch (typeof value) {
    case 'number':
      if (Number.isFinite(value)) return;
      break;
    case 'string':
    case 'boolean':
    case 'object':
      return;
    default:
  }
  throw invalidValueError(
    key,
    typeof value === 'number' || value === undefined ? String(value) : `a ${typeof value}`,
  );
}

function stringifyValue(key: string, value: Json): string {
  if (typeof value === 'number') return `${value}`;
  // This comes first, because it throws for a cycle.
  const json = JSON.stringify(value);
  if (typeof value === 'object') assertSurvives(key, value);
  return json;
}

/**
 * Throws unless `reduce` would get an equal value. A property that is `undefined` may be dropped,
 * because it reads the same afterwards.
 */
function assertSurvives(key: string, value: unknown): void {
  if (typeof value !== 'object') return assertPair(key, value);
  if (value === null) return;
  if (JSON.isRawJSON(value)) throw invalidValueError(key, 'a value of JSON.rawJSON');
  const prototype: unknown = Object.getPrototypeOf(value);
  const members: readonly unknown[] = Object.values(value);
  if (prototype === Array.prototype) {
    if (members.length !== (value as unknown[]).length)
      throw invalidValueError(key, 'an array with holes or named properties');
    for (const item of value as unknown[]) assertSurvives(key, item);
  } else if (prototype === Object.prototype || prototype === null) {
    for (const member of members) if (member !== undefined) assertSurvives(key, member);
  } else throw invalidValueError(key, `an instance of ${value.constructor.name}`);
}

function invalidValueError(key: string, part: string): TypeError {
  const remedy = 'emit only plain objects, arrays, strings, finite numbers, booleans and null';
  return new TypeError(`the value of ${JSON.stringify(key)} is not JSON: ${part}; ${remedy}`);
}

/** Estimates a value's size on the heap, in bytes. */
function estimateHeapBytes(value: Json): number {
  if (typeof value === 'string') return valueOverheadBytes + 2 * value.length;
  if (typeof value !== 'object' || value === null) return valueOverheadBytes;
  const parts: readonly Json[] = Object.values(value as Readonly<Record<string, Json>>);
  return parts.reduce<number>((size, part) => size + estimateHeapBytes(part), valueOverheadBytes);
}

function invalidPartitionMessage(key: string, parts: number): string {
  return `partition(${JSON.stringify(key)}, ${parts}) is not an integer from 0 to ${parts - 1}`;
}

/** The default partitioner: FNV-1a over UTF-16 code units, so that all workers agree. */
export function hashPartition(key: string, parts: number): number {
  return fnvOfText(key) % parts;
}
