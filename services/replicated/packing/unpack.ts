/** Decodes the JSON that `pack.ts` produces. */

import { limits } from '../limits.js';
import { createDate } from '../validation/platformTraps.js';
import { decodeBase64 } from './base64.js';
import { assertDepth, depthMax, isPlainLeaf, NotPackable } from './pack.js';

/** Packed values nest deeper: a Map becomes an object with an array of pairs. */
const packedDepthMax = 4 * depthMax;

/** The inverse of `pack`. Plain parts are not copied. Throws {@link NotPackable}. */
export function unpack(packed: unknown, path: string): unknown {
  return unpackAt(packed, path, 0);
}

function unpackAt(packed: unknown, path: string, depth: number): unknown {
  if (typeof packed !== 'object' || packed === null) return packed;
  assertDepth(path, depth + 1, packedDepthMax);
  if (Array.isArray(packed)) return unpackArray(packed, path, depth + 1);
  const names = Object.keys(packed);
  if (names.length === 1 && names[0]!.startsWith('$')) {
    const tag = names[0]!;
    return unpackTagged(tag, (packed as Record<string, unknown>)[tag], path, depth + 1);
  }
  return unpackRecord(packed as Record<string, unknown>, path, depth + 1);
}

function unpackArray(packed: readonly unknown[], path: string, depth: number): unknown[] {
  let copy: unknown[] | undefined;
  for (let index = 0; index < packed.length; index++) {
    const item = packed[index];
    const value = isPlainLeaf(item) ? item : unpackAt(item, `${path}[${index}]`, depth);
    if (value !== item) copy ??= packed.slice(0, index);
    if (copy !== undefined) copy.push(value);
  }
  return copy ?? (packed as unknown[]);
}

function unpackRecord(packed: Readonly<Record<string, unknown>>, path: string, depth: number) {
  let copy: Record<string, unknown> | undefined;
  for (const name of Object.keys(packed)) {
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
  const malformed = () => new NotPackable(path, `${tag} has malformed content`);
  switch (tag) {
    case '$map': {
      if (!isListOf(content, (pair) => Array.isArray(pair) && pair.length === 2)) throw malformed();
      return new Map(unpackArray(content, path, depth) as [unknown, unknown][]);
    }
    case '$set':
      if (!isListOf(content, () => true)) throw malformed();
      return new Set(unpackArray(content, path, depth));
    case '$date':
      if (content !== null && typeof content !== 'number') throw malformed();
      return createDate(content ?? Number.NaN);
    case '$bytes':
      return (typeof content === 'string' ? decodeBase64(content) : undefined) ?? fail(malformed());
    case '$bigint':
      if (typeof content !== 'string' || content.length > limits.bigintDigitsMax) throw malformed();
      if (!/^-?\d+$/u.test(content)) throw malformed();
      return BigInt(content);
    case '$undefined':
      return undefined;
    case '$number':
      if (typeof content !== 'string' || !nonJsonNumbers.has(content)) throw malformed();
      return Number(content);
    case '$object':
      if (typeof content !== 'object' || content === null) throw malformed();
      return unpackRecord(content as Record<string, unknown>, path, depth);
    default:
      throw new NotPackable(path, `${tag} is not a type tag that this release supports`);
  }
}

const nonJsonNumbers = new Set(['NaN', 'Infinity', '-Infinity', '-0']);

function fail(error: Error): never {
  throw error;
}

function isListOf(value: unknown, isValidItem: (item: unknown) => boolean): value is unknown[] {
  return Array.isArray(value) && value.every(isValidItem);
}
