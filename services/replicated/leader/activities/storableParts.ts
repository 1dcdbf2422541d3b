/**
 * Saves what can be saved of an activity's result that cannot be stored as it is.
 *
 * An object of a class becomes the result of its `toJSON`, or else its own primitive fields. A
 * result that is too large loses its longest fields.
 */

import { limits } from '../../model/limits.js';
import { copyJson, type Packed, pack } from '../../model/packing/pack.js';

const depthMax = 20;
const visitsMax = 100_000;

/**
 * Returns the plain data in `value`. An object of a class becomes the result of its `toJSON`, or
 * else its own primitive fields. If the whole is too long, its longest fields are dropped.
 */
export function storablePartsOf(value: unknown): Packed | undefined {
  let visitCount = 0;
  const convert = (part: any, ancestors: readonly unknown[]): unknown => {
    if (ancestors.length > depthMax || ancestors.includes(part) || ++visitCount > visitsMax)
      return undefined;
    const inner = (child: unknown) => convert(child, [...ancestors, part]);
    const isPlain =
      Object(part) === part && Object.getPrototypeOf(Object.getPrototypeOf(part) ?? part) === null;
    try {
      if (Array.isArray(part)) return Array.from(part, inner);
      if (!isPlain && isPackable(part)) return part;
      if (typeof part !== 'object') return undefined;
      if (part instanceof Map)
        return new Map([...part].map(([key, item]) => [inner(key), inner(item)]));
      if (part instanceof Set) return new Set([...part].map(inner));
      if (typeof part.toJSON === 'function') return inner(part.toJSON());
      const fields = Object.entries(part)
        .filter(([name, field]) => name !== '__proto__' && (isPlain || Object(field) !== field))
        .map(([name, field]) => [name, inner(field)]);
      return Object.fromEntries(fields.filter(([, field]) => field !== undefined));
    } catch {
      // A getter or `toJSON` has thrown.
      return undefined;
    }
  };
  try {
    return withinLimit(copyJson(pack(convert(value, []), 'output')));
  } catch {
    return undefined;
  }
}

function isPackable(value: unknown): boolean {
  try {
    pack(value, '');
    return true;
  } catch {
    return false;
  }
}

function withinLimit(packed: Packed): Packed | undefined {
  if (JSON.stringify(packed).length <= limits.stateLengthMax) return packed;
  if (typeof packed !== 'object' || Array.isArray(packed)) return undefined;
  const fields = Object.entries(packed!)
    // A lone field whose name starts with a dollar sign would be read as a type tag.
    .filter(([name]) => !name.startsWith('$'))
    .map((field) => ({ field, length: JSON.stringify(field).length }))
    .sort((a, b) => a.length - b.length);
  let total = 0;
  const kept = fields.filter(({ length }) => (total += length) < limits.stateLengthMax);
  return Object.fromEntries(kept.map(({ field }) => field));
}
