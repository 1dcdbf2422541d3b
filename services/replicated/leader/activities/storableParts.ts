/**
 * Saves what can be saved of an activity's result that cannot be stored as it is.
 *
 * An object of a class becomes the result of its `toJSON`, or else its own primitive fields. A
 * result that is too large loses its longest fields. A list is kept whole or not at all.
 */

import { limits } from '../../model/limits.js';
import { type Packed, packJson } from '../../model/packing/pack.js';

const depthMax = 20;
/** The most values of one field that are converted, and the most of a whole result. */
const [fieldValuesMax, valuesMax] = [100_000, 1_000_000];

/** Returns the plain data in `value`, or undefined if none of it can be stored. */
export function storablePartsOf(value: unknown): Packed | undefined {
  const converter = new Converter();
  const shallow = attempt(() => shallowPlainOf(value));
  if (!isPlain(shallow)) return parse(converter.jsonOf(shallow, []));
  const fields = (attempt(() => Object.keys(shallow)) ?? [])
    // A lone field whose name starts with a dollar sign would be read as a type tag.
    .filter((name) => name !== '__proto__' && !name.startsWith('$'))
    .slice(0, fieldValuesMax)
    .flatMap((name) => {
      const json = attempt(() => converter.jsonOf(shallow[name], [value]));
      return json === undefined ? [] : { name, json, length: name.length + json.length + 5 };
    });
  let total = 0;
  const shortest = fields.toSorted((a, b) => a.length - b.length);
  const kept = new Set(shortest.filter(({ length }) => (total += length) < limits.stateLengthMax));
  return Object.fromEntries(
    fields.flatMap((it) => (kept.has(it) ? [[it.name, parse(it.json)!]] : [])),
  );
}

const parse = (json: string | undefined) =>
  json === undefined ? json : (JSON.parse(json) as Packed);

/** Returns undefined if a getter or `toJSON` throws, or if a value cannot be stored. */
function attempt<T>(run: () => T): T | undefined {
  try {
    return run();
  } catch {
    return undefined;
  }
}

function isPlain(value: unknown): value is Readonly<Record<string, unknown>> {
  if (typeof value !== 'object' || value === null) return false;
  return Object.getPrototypeOf(Object.getPrototypeOf(value) ?? value) === null;
}

/** Replaces an object of a class that cannot be stored with plain data, but not its parts. */
function shallowPlainOf(value: any): unknown {
  if (typeof value === 'function' || typeof value === 'symbol') return undefined;
  if (
    Object(value) !== value ||
    Array.isArray(value) ||
    value instanceof Map ||
    value instanceof Set
  )
    return value;
  if (ArrayBuffer.isView(value)) return value instanceof Uint8Array ? value : undefined;
  if (!isPlain(value) && attempt(() => packJson(value, '', 'stateLengthMax'))) return value;
  if (typeof value.toJSON === 'function') return value.toJSON();
  if (isPlain(value)) return value;
  return Object.fromEntries(Object.entries(value).filter(([, field]) => Object(field) !== field));
}

class Converter {
  #left = 0;
  #totalLeft = valuesMax;

  /** Returns undefined if nothing of the value can be stored, or if it is too large. */
  jsonOf(value: unknown, ancestors: unknown[]): string | undefined {
    const allowed = (this.#left = Math.min(fieldValuesMax, this.#totalLeft));
    const plain = this.#convert(value, ancestors);
    const isWhole = this.#left >= 0;
    this.#totalLeft -= allowed - Math.max(0, this.#left);
    if (plain === undefined || !isWhole) return undefined;
    return attempt(() => packJson(plain, 'output', 'stateLengthMax'));
  }

  #convert(value: unknown, ancestors: unknown[]): unknown {
    if (--this.#left < 0 || ancestors.length > depthMax || ancestors.includes(value))
      return undefined;
    ancestors.push(value);
    const plain = attempt(() => this.#convertParts(shallowPlainOf(value), ancestors));
    ancestors.pop();
    return plain;
  }

  #convertParts(value: any, ancestors: unknown[]): unknown {
    const inner = (part: unknown): unknown => this.#convert(part, ancestors);
    const isList = Array.isArray(value) || value instanceof Map || value instanceof Set;
    // A long text makes its whole field too large, and must leave no gap in a list.
    if (typeof value === 'string' || value instanceof Uint8Array) return value;
    if (!isList && !isPlain(value))
      return attempt(() => packJson(value, '', 'stateLengthMax')) && value;
    const names = isList ? [] : Object.keys(value).filter((name) => name !== '__proto__');
    if ((isList ? (Object(value).size ?? Object(value).length) : names.length) > this.#left)
      return void (this.#left = -1);
    if (Array.isArray(value)) return Array.from(value, inner);
    if (value instanceof Map)
      return new Map([...value].map(([key, it]) => [inner(key), inner(it)]));
    if (value instanceof Set) return new Set([...value].map(inner));
    const fields = names.map((name) => [name, inner(value[name])]);
    return Object.fromEntries(fields.filter(([, field]) => field !== undefined));
  }
}
