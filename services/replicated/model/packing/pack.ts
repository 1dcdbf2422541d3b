/**
 * Encodes the contexts, outputs and events of replicated machines as plain JSON. Besides JSON
 * values it supports Map, Set, Date, Uint8Array, bigint, undefined and non-JSON numbers. Each
 * becomes an object with a single key that starts with `$`:
 *
 * | value               | as JSON                             |
 * | ------------------- | ----------------------------------- |
 * | `new Map([[k, v]])` | `{ "$map": [[k, v]] }`              |
 * | `new Set([v])`      | `{ "$set": [v] }`                   |
 * | `new Date(1)`       | `{ "$date": 1 }`, null if invalid   |
 * | `new Uint8Array(3)` | `{ "$bytes": "AAAA" }`, base64      |
 * | `Buffer.alloc(3)`   | `{ "$buffer": "AAAA" }`             |
 * | `7n`                | `{ "$bigint": "7" }`                |
 * | `undefined`         | `{ "$undefined": true }`            |
 * | `NaN`, `-0`         | `{ "$number": "NaN" }`, `"-0"`      |
 * | `{ $map: 1 }`       | `{ "$object": { "$map": 1 } }`      |
 * | no prototype        | `{ "$object": { "a": 1 } }`         |
 *
 * Earlier releases read the last form as an ordinary object. Two objects gain a prototype: one that
 * has the shape of the row above it, and an event, whose `type` servers read without decoding it.
 *
 * Anything else (functions, symbols, other classes, sparse arrays, cycles) would not survive
 * replication, and is rejected with its path, unless an {@link Extension} encodes it.
 *
 * Packing has a {@link Budget}, so the time to refuse a value does not grow with its size.
 */

import { builtInClassOf } from '../../../../actors/basics/copyValue.js';
import { decodeBase64, encodeBase64 } from '../../../../actors/wire/base64.js';
import { onDate } from '../../sandbox/stepContext.js';
import { RealDate } from '../../sandbox/virtualDate.js';
import { limits } from '../limits.js';
import { Rejection } from '../rejection.js';
import { type LazySource, LazyValue } from './lazyValue.js';
import { asBuffer, isBuffer } from './platformBuffer.js';

/** A JSON value. */
export type Packed =
  null | boolean | number | string | readonly Packed[] | { readonly [name: string]: Packed };

export function copyJson<T>(json: T): T {
  return JSON.parse(JSON.stringify(json)) as T;
}

/**
 * Deep-copies JSON data. Unlike `copyJson`, it shares the strings, so their length costs nothing.
 */
export function copyPacked<T>(json: T, depth = 0): T {
  // `unpack` rejects a value that is nested more deeply, so no code can mutate such a part.
  if (typeof json !== 'object' || json === null || depth > packedDepthMax) return json;
  if (Array.isArray(json)) return json.map((item: unknown) => copyPacked(item, depth + 1)) as T;
  const copy = { ...json };
  for (const name in copy) {
    if (typeof copy[name] === 'object') copy[name] = copyPacked(copy[name], depth + 1);
  }
  return copy;
}

/** Maximum nesting depth. A deeper value could overflow the stack on one server but not another. */
export const depthMax = 100;

/** Thrown for a value that cannot be packed or unpacked. Gives the value's path and a remedy. */
export class NotPackable extends Rejection {
  constructor(path: string, problem: string) {
    super('invalid', `${path}: ${problem}`);
    this.name = 'NotPackable';
  }
}

/**
 * How many characters of JSON one or more values may still take. `pack` counts fewer than the JSON
 * has, so a budget only ends hopeless work early. `packJson` also checks the exact length.
 */
export interface Budget {
  readonly subject: string;
  readonly limit: LengthLimit;
  left: number;
}

type LengthLimit = keyof typeof limits & `${string}${'Length' | 'Bytes'}Max`;

export function budgetOf(subject: string, limit: LengthLimit): Budget {
  return { subject, limit, left: limits[limit] };
}

export class TooLarge extends Rejection {
  constructor({ subject, limit }: Budget) {
    super('tooLarge', `${subject} has too many characters of JSON: ${limit} is ${limits[limit]}`);
  }
}

/** The budget of the `pack` call in progress. */
let budget: Budget | undefined;

function spend(length: number): void {
  if (budget !== undefined && (budget.left -= length) < 0) throw new TooLarge(budget);
}

/** Lets `pack` encode more classes. Each function returns undefined for values it cannot handle. */
export interface Extension {
  pack(value: object, path: string, packPart: PackPart): Packed | undefined;
  unpack(tag: string, content: unknown, unpackPart: (part: unknown) => unknown): object | undefined;
  /** If set, an object that occurs twice is copied only once; see `sharedObjects.ts`. */
  readonly copies?: Map<object, unknown> | undefined;
  /** Default: each value has a budget of `valueLengthMax`. */
  readonly budget?: Budget | undefined;
  /** Set for the parts of a state. Only those may hold lazy values once they are packed. */
  readonly isForState?: boolean;
}

export type PackPart = (part: unknown, path: string) => Packed;

/** The state whose lazy values the running step has. Any other proxy is read like an object. */
let lazySource: LazySource | undefined;

/** Returns the previous source. */
export function setLazySource(next: LazySource | undefined): LazySource | undefined {
  const previous = lazySource;
  lazySource = next;
  return previous;
}

/** Whether packing returns `value` as it is. Charges the budget for such a value. */
function isSkipped(value: unknown): boolean {
  if (!isPlainLeaf(value)) return false;
  spend(typeof value === 'string' ? value.length + 2 : 1);
  return true;
}

/** The extension that was passed to the `pack` or `unpack` call in progress. */
let extension: Extension | undefined;

/** How the classes of values are kept. `legacy/legacyEntries.ts` has the earlier ways. */
export interface Encoding {
  isArray(value: object): value is unknown[];
  isOfClass<T>(value: object, type: new () => T): value is T & object;
  readonly bufferTag: '$buffer' | undefined;
  /** Whether a record is marked as having no prototype. */
  isBare(record: object): boolean;
  /** Returns the object that such a record stands for. */
  toBare(fields: object): object;
  /** Converts data that the current encoding has produced. */
  readonly adapt: (packed: unknown) => unknown;
  readonly hasBudgets: boolean;
}

export const currentEncoding: Encoding = {
  // `Array.prototype` is an array in every realm, and the prototype of a subclass is not.
  isArray: (value): value is unknown[] =>
    Array.isArray(value) && Array.isArray(Object.getPrototypeOf(value)),
  isOfClass: <T>(value: object, type: new () => T): value is T & object =>
    Object.getPrototypeOf(value) === type.prototype ||
    builtInClassOf(value) === (Object.is(type, RealDate) ? 'Date' : type.name),
  bufferTag: '$buffer',
  isBare: (record) => Object.getPrototypeOf(record) === null,
  toBare: (fields) => Object.assign(Object.create(null), fields),
  adapt: (packed) => packed,
  hasBudgets: true,
};

let encoding = currentEncoding;

/** Sets the encoding for the rest of an entry. Returns the previous one. */
export function setEncoding(next: Encoding): Encoding {
  const previous = encoding;
  encoding = next;
  return previous;
}

/** Returns a function that gives fresh copies of a value, in the encoding of their entry. */
export function copierOf(value: unknown, path: string, withExtension: Extension): () => unknown {
  const outer = setEncoding({ ...encoding, isBare: (record) => currentEncoding.isBare(record) });
  try {
    const text = JSON.stringify(pack(value, path, withExtension));
    return () => unpack(encoding.adapt(JSON.parse(text)), path, withExtension);
  } finally {
    encoding = outer;
  }
}

/** Whether a record with these keys would be read as a type tag. */
export function looksTagged(keys: readonly string[]): boolean {
  return keys.length === 1 && keys[0]!.startsWith('$');
}

/** Returns the fields of a packed object without a prototype, and any other value as it is. */
export function fieldsOf(packed: unknown): unknown {
  const fields = (packed as { readonly $object?: object } | null | undefined)?.$object;
  return fields && looksTagged(Object.keys(packed!)) && !looksTagged(Object.keys(fields))
    ? fields
    : packed;
}

let dateListener = onDate;

/** Sets the function that `unpack` calls for each date. It must call `onDate`. */
export function onDateUnpacked(listener: () => void): void {
  dateListener = listener;
}

/** Returns a function that ends any `pack` or `unpack` call that is interrupted after this one. */
export function savePacking(): () => void {
  const saved = { lazySource, extension, encoding, budget };
  return () => void ({ lazySource, extension, encoding, budget } = saved);
}

/**
 * Encodes a value as JSON, without copying the parts that are plain already. `path` names the value
 * in errors. Throws {@link NotPackable} or {@link TooLarge}.
 */
export function pack(
  value: unknown,
  path: string,
  withExtension?: Extension,
  withBudget = withExtension?.budget ?? budgetOf(path, 'valueLengthMax'),
): Packed {
  const [outerExtension, outerBudget] = [extension, budget];
  extension = withExtension;
  budget = encoding.hasBudgets ? withBudget : undefined;
  try {
    return packAt(value, path, 0);
  } finally {
    extension = outerExtension;
    budget = outerBudget;
  }
}

/** Encodes a value as JSON text within a limit. Throws like `pack`. */
export function packJson(
  value: unknown,
  path: string,
  limit: LengthLimit,
  withExtension?: Extension,
): string {
  const own = budgetOf(path, limit);
  const json = JSON.stringify(pack(value, path, withExtension, own));
  if (json.length > limits[limit]) throw new TooLarge(own);
  return json;
}

/** The length of `{"$date":0}`. */
const tagLengthMin = 11;

function packAt(value: unknown, path: string, depth: number): Packed {
  switch (typeof value) {
    case 'string':
      spend(value.length);
      return value;
    case 'boolean':
      return value;
    case 'number':
      return isPlainNumber(value) ? value : { $number: Object.is(value, -0) ? '-0' : `${value}` };
    case 'bigint':
      return packBigint(value, path);
    case 'undefined':
      spend(tagLengthMin);
      return { $undefined: true };
    case 'object':
      return value === null ? null : packReference(value, path, depth);
    default:
      throw new NotPackable(path, `a ${typeof value} cannot be replicated; keep plain values`);
  }
}

function packReference(value: object, path: string, depth: number): Packed {
  const lazy = lazySource && LazyValue.of(value, lazySource);
  if (lazy === undefined || lazy.isTouched)
    return firstCopyOf(value, packObject(lazy?.target ?? value, path, depth + 1));
  const isForState = extension?.isForState === true;
  if (isForState && depth <= lazy.depth) spend(lazy.range.to - lazy.range.from);
  else {
    // For a state, this checks that the value may be nested as deeply as it is now.
    const packed = packObject(lazy.source.copyOf(lazy), path, depth + 1);
    if (!isForState) return packed;
  }
  return lazy as never;
}

function firstCopyOf<T>(original: object, copy: T): T {
  const copies = extension?.copies;
  if (copy === original || copies === undefined) return copy;
  if (!copies.has(original)) copies.set(original, copy);
  return copies.get(original) as T;
}

function packBigint(value: bigint, path: string): Packed {
  const { bigintDigitsMax } = limits;
  // Converting a far longer number to digits would take seconds.
  const digits = BigInt.asIntN(4 * bigintDigitsMax + 1, value) === value ? `${value}` : undefined;
  if (digits === undefined || digits.length > bigintDigitsMax)
    throw new NotPackable(path, `a bigint of more than ${bigintDigitsMax} digits`);
  spend(digits.length + tagLengthMin);
  return { $bigint: digits };
}

function packObject(value: object, path: string, depth: number): Packed {
  assertDepth(path, depth, depthMax);
  if (encoding.isArray(value)) return packArray(value, path, depth);
  if (isPlainObject(value)) return packRecord(value as Record<string, unknown>, path, depth);
  if (encoding.isOfClass(value, Map)) {
    const pairs = itemsOf(value).map((pair, index) =>
      packArray(pair, `${path}.$map[${index}]`, depth),
    );
    return { $map: pairs };
  }
  if (encoding.isOfClass(value, Set))
    return { $set: packArray(itemsOf(value), `${path}.$set`, depth) };
  if (encoding.isOfClass(value, RealDate)) {
    spend(tagLengthMin);
    const ms = value.getTime();
    return { $date: Number.isNaN(ms) ? null : ms };
  }
  if (encoding.isOfClass(value, Uint8Array)) return { $bytes: packBytes(value) };
  if (isBuffer(value)) return { $buffer: packBytes(value as Uint8Array) };
  const packedByExtension = extension?.pack(value, path, (part, partPath) =>
    packOptional(part, partPath, depth),
  );
  if (packedByExtension !== undefined) return packedByExtension;
  const name = (value.constructor as { name?: string } | undefined)?.name || 'a class';
  throw new NotPackable(path, `an object of ${name} cannot be replicated; keep its plain fields`);
}

function itemsOf<T>(collection: Iterable<T> & { readonly size: number }): T[] {
  if (budget !== undefined && collection.size > budget.left) throw new TooLarge(budget);
  return [...collection];
}

function packBytes(bytes: Uint8Array): string {
  spend(bytes.length);
  return encodeBase64(bytes);
}

/** An extension may leave out a part that fails, so such a part costs nothing. */
function packOptional(value: unknown, path: string, depth: number): Packed {
  const left = budget?.left ?? 0;
  try {
    return packAt(value, path, depth);
  } catch (error) {
    if (budget !== undefined) budget.left = left;
    throw error;
  }
}

function packArray(values: readonly unknown[], path: string, depth: number): Packed[] {
  spend(values.length + 1);
  // `Object.values` counts what `Object.keys` does, but creates no string for each index.
  if (Object.values(values).length !== values.length) {
    throw new NotPackable(
      path,
      'an array with holes or named properties cannot be replicated; use a dense array',
    );
  }
  let copy: Packed[] | undefined;
  for (let index = 0; index < values.length; index++) {
    const value = values[index];
    if (isSkipped(value)) continue;
    const packed = packAt(value, `${path}[${index}]`, depth);
    if (packed !== value) (copy ??= values.slice() as Packed[])[index] = packed;
  }
  return copy ?? (values as Packed[]);
}

function packRecord(
  record: Readonly<Record<string, unknown>>,
  path: string,
  depth: number,
): Packed {
  if (Object.getOwnPropertySymbols(record).length > 0) {
    throw new NotPackable(path, 'a symbol key cannot be replicated; use a string');
  }
  const keys = Object.keys(record);
  spend(1);
  let copy: Record<string, Packed> | undefined;
  for (const key of keys) {
    if (key === '__proto__') throw new NotPackable(path, 'rename the field named __proto__');
    const value = record[key];
    spend(key.length + 4);
    if (isSkipped(value)) continue;
    const packed = packAt(value, `${path}.${key}`, depth);
    if (packed === value) continue;
    copy ??= { ...record } as Record<string, Packed>;
    copy[key] = packed;
  }
  const packed = copy ?? (record as Record<string, Packed>);
  if (keys[0] === 'rawJSON' && JSON.isRawJSON(record))
    throw new NotPackable(path, 'JSON.rawJSON cannot be replicated; use a string or a bigint');
  const isBare = encoding.isBare(record) && !(depth === 1 && typeof record['type'] === 'string');
  return isBare || looksTagged(keys) ? { $object: packed } : packed;
}

function isPlainNumber(value: number): boolean {
  return Number.isFinite(value) && !Object.is(value, -0);
}

function isPlainLeaf(value: unknown): value is string | number | boolean | null {
  if (typeof value === 'number') return isPlainNumber(value);
  return typeof value === 'string' || typeof value === 'boolean' || value === null;
}

/** Whether `value` is a plain object, even one from another JavaScript realm. */
function isPlainObject(value: object): boolean {
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}

function assertDepth(path: string, depth: number, max: number): void {
  if (depth <= max) return;
  const problem = `nested deeper than ${max}, or circular; flatten it`;
  throw new NotPackable(`${path.slice(0, 60)}…`, problem);
}

/** The depth limit for packed values. It exceeds `depthMax` because packing adds nesting levels. */
export const packedDepthMax = 4 * depthMax;

/** The inverse of `pack`. Plain parts are not copied. Throws {@link NotPackable}. */
export function unpack(packed: unknown, path: string, withExtension?: Extension): unknown {
  const outerExtension = extension;
  extension = withExtension;
  try {
    return unpackAt(packed, path, 0);
  } finally {
    extension = outerExtension;
  }
}

function unpackAt(packed: unknown, path: string, depth: number): unknown {
  if (typeof packed !== 'object' || packed === null) return packed;
  if (packed instanceof LazyValue) {
    if (packed.source.holdsDate(packed)) dateListener();
    return packed.proxy;
  }
  return firstCopyOf(packed, unpackObject(packed, path, depth + 1));
}

function unpackObject(packed: object, path: string, depth: number): unknown {
  assertDepth(path, depth, packedDepthMax);
  if (Array.isArray(packed)) return unpackArray(packed, path, depth);
  const names = Object.keys(packed);
  if (looksTagged(names)) {
    const tag = names[0]!;
    return unpackTagged(tag, (packed as Record<string, unknown>)[tag], path, depth);
  }
  return unpackRecord(packed as Record<string, unknown>, names, path, depth);
}

function unpackArray(packed: readonly unknown[], path: string, depth: number): unknown[] {
  let copy: unknown[] | undefined;
  for (let index = 0; index < packed.length; index++) {
    const item = packed[index];
    if (isPlainLeaf(item) || (depth < packedDepthMax && isFlatRecord(item))) continue;
    const value = unpackAt(item, `${path}[${index}]`, depth);
    if (value !== item) (copy ??= packed.slice())[index] = value;
  }
  return copy ?? (packed as unknown[]);
}

/** Whether unpacking would return a record as it is. Most long lists consist of such records. */
function isFlatRecord(packed: unknown): boolean {
  if (typeof packed !== 'object' || Array.isArray(packed) || packed instanceof LazyValue)
    return false;
  for (const name in packed) {
    const isLeaf = isPlainLeaf((packed as Record<string, unknown>)[name]);
    if (!isLeaf || name[0] === '$' || name === '__proto__') return false;
  }
  return true;
}

function unpackRecord(
  packed: Readonly<Record<string, unknown>>,
  names: readonly string[],
  path: string,
  depth: number,
) {
  let copy: Record<string, unknown> | undefined;
  for (const name of names) {
    if (name === '__proto__') throw new NotPackable(path, 'rename the field named __proto__');
    const item = packed[name];
    if (isPlainLeaf(item)) continue;
    const value = unpackAt(item, `${path}.${name}`, depth);
    if (value === item) continue;
    copy ??= { ...packed };
    copy[name] = value;
  }
  return copy ?? packed;
}

function unpackTagged(tag: string, content: unknown, path: string, depth: number): unknown {
  const malformedError = () => new NotPackable(path, `${tag} has malformed content`);
  if (tag === encoding.bufferTag)
    return asBuffer(unpackTagged('$bytes', content, path, depth) as Uint8Array);
  switch (tag) {
    case '$map': {
      if (!isListOf(content, (pair) => Array.isArray(pair) && pair.length === 2))
        throw malformedError();
      return new Map(unpackArray(content, path, depth) as [unknown, unknown][]);
    }
    case '$set':
      if (!isListOf(content, () => true)) throw malformedError();
      return new Set(unpackArray(content, path, depth));
    case '$date':
      if (content !== null && typeof content !== 'number') throw malformedError();
      dateListener();
      return new RealDate(content ?? Number.NaN);
    case '$bytes':
      return (
        (typeof content === 'string' ? decodeBase64(content) : undefined) ?? fail(malformedError())
      );
    case '$bigint':
      if (typeof content !== 'string' || content.length > limits.bigintDigitsMax)
        throw malformedError();
      if (!/^-?\d+$/u.test(content)) throw malformedError();
      return BigInt(content);
    case '$undefined':
      return undefined;
    case '$number':
      if (typeof content !== 'string' || !nonJsonNumbers.has(content)) throw malformedError();
      return Number(content);
    case '$object': {
      if (typeof content !== 'object' || content === null) throw malformedError();
      const names = Object.keys(content);
      const fields = unpackRecord(content as Record<string, unknown>, names, path, depth);
      return looksTagged(names) ? fields : encoding.toBare(fields);
    }
    default:
      return (
        extension?.unpack(tag, content, (part) => unpackAt(part, path, depth)) ??
        fail(new NotPackable(path, `${tag} is not a type tag that this release supports`))
      );
  }
}

const nonJsonNumbers = new Set(['NaN', 'Infinity', '-Infinity', '-0']);

function fail(error: Error): never {
  throw error;
}

function isListOf(value: unknown, isValidItem: (item: unknown) => boolean): value is unknown[] {
  return Array.isArray(value) && value.every(isValidItem);
}
