/**
 * Structural sharing for a large state, so that a step encodes only what it changes.
 *
 * The state is kept as a tree of parts, each with its JSON. A step gets shallow copies of the large
 * arrays and records. The small values in them are shared between steps, behind proxies that throw
 * on a write. Encoding the next state reuses the JSON of every shared value.
 *
 * Invariant: a step that writes to no shared value cannot tell the tree from `JSON.parse(json)`.
 * In particular, no object occurs twice in it, until the step links those of `sharedObjects.ts`.
 */
import { firstDifference, type SharedArray, sharedValues } from './pack.js';

export interface Part {
  readonly json: string;
  /** A primitive or a shared value. Undefined for a container, and for a value with type tags. */
  readonly value: unknown;
  /** The items or field values of a container, and for a record also the names of its fields. */
  readonly children: readonly Part[] | undefined;
  readonly names: readonly string[] | undefined;
  /** The nesting depth of a shared value. */
  readonly height: number;
  /** For an array of primitives and shared values: those, and the JSON of each run of them. */
  readonly flat: (SharedArray & { readonly runs: readonly string[] }) | undefined;
}

/** A value whose JSON is longer than this becomes a container, down to `containerDepthMax`. */
const leafLengthMax = 2_048;
const containerDepthMax = 8;
const runLength = 128;

let writeCount = 0;

/** Returns how often code has tried to write to a shared value, even if it caught the error. */
export function sharedWriteCount(): number {
  return writeCount;
}

/** Ends a step that needs a private copy of the state. */
export function refuseSharing(): never {
  writeCount++;
  throw new TypeError('the value is shared between steps');
}

// Assignments reach `defineProperty`, as there is no `set` trap.
const readOnly: ProxyHandler<object> = {
  defineProperty: refuseSharing,
  deleteProperty: refuseSharing,
  preventExtensions: refuseSharing,
  setPrototypeOf: refuseSharing,
};

/** Returns the value of a tree, for one step. Adds the items of its flat arrays to `arrays`. */
export function materialize(part: Part, arrays: SharedArray[]): unknown {
  const { json, value, children, names, flat } = part;
  if (children === undefined) return value === undefined ? JSON.parse(json) : value;
  if (flat !== undefined) {
    arrays.push(flat);
    return flat.items.slice();
  }
  if (names === undefined) return children.map((child) => materialize(child, arrays));
  const record: Record<string, unknown> = {};
  for (const [index, name] of names.entries()) record[name] = materialize(children[index]!, arrays);
  return record;
}

/** The part to which each object inside a shared value belongs. */
const owners = new WeakMap<object, Part>();

export interface EncodedTree {
  readonly tree: Part;
  /** The length of the JSON that the old tree could not supply. */
  readonly encodedLength: number;
  /** Set if the data may hold an object twice. Tells which values need no search for one. */
  readonly isOpaque: ((value: object) => boolean) | undefined;
}

export function encodeTree(value: unknown, old?: Part): EncodedTree {
  let encoder = new PartEncoder(false);
  let tree = encoder.encode(value, old, 0);
  if (encoder.hasMoves) tree = (encoder = new PartEncoder(true)).encode(value, old, 0);
  const { encodedLength, hasRepeats, sources } = encoder;
  const hasSource = (part: Part): boolean => sources.has(part) || !!part.children?.some(hasSource);
  const isOpaque = (it: object): boolean =>
    sharedValues.has(it) && !sources.has(sharedValues.get(it) as Part);
  const mayRepeat = hasRepeats || (sources.size > 0 && hasSource(tree));
  return { tree, encodedLength, isOpaque: mayRepeat ? isOpaque : undefined };
}

class PartEncoder {
  encodedLength = 0;
  hasRepeats = false;
  /** The old parts that have given an object to a new part. */
  readonly sources = new Set<Part>();
  /** The objects of the new parts. */
  readonly #seen = new Set<object>();
  /** Whether a shared value has left its position, and so may occur twice. */
  hasMoves = false;
  /** The shared values in the new tree. Tracking them is slow, and needed only after a move. */
  readonly #usedParts: Set<Part> | undefined;

  constructor(tracksParts: boolean) {
    this.#usedParts = tracksParts ? new Set() : undefined;
  }

  /** `old` is the part that the previous state has in the same position. */
  encode(value: unknown, old: Part | undefined, depth: number): Part {
    const isInPlace = old !== undefined && old.value === value;
    if (typeof value !== 'object' || value === null) return isInPlace ? old : this.#leaf(value);
    const known = isInPlace ? old : (sharedValues.get(value) as Part | undefined);
    if (known !== undefined) {
      this.hasMoves ||= !isInPlace;
      if (this.#usedParts?.has(known) === true) return this.#leaf(value, known.json);
      this.#usedParts?.add(known);
      return known;
    }
    const json = old?.children === undefined ? JSON.stringify(value) : undefined;
    if (json !== undefined && (json.length <= leafLengthMax || depth === containerDepthMax))
      return this.#leaf(value, json);
    if (Array.isArray(value)) return this.#array(this.#note(value), old, depth + 1);
    const record = value as Readonly<Record<string, unknown>>;
    const names = Object.keys(record).filter((name) => record[name] !== undefined);
    const isTagged = names.length === 1 && names[0]!.startsWith('$');
    if (isTagged || names.includes('__proto__')) return this.#leaf(value, json);
    this.#note(record);
    let text = '';
    const children = names.map((name, i) => {
      const child = this.encode(record[name], old?.children?.[i], depth + 1);
      text += `${i === 0 ? '' : ','}${JSON.stringify(name)}:${child.json}`;
      return child;
    });
    return { ...emptyPart, json: `{${text}}`, children, names };
  }

  #array(values: readonly unknown[], old: Part | undefined, depth: number): Part {
    const oldFlat = this.#usedParts === undefined ? old?.flat : undefined;
    const children = old?.children?.slice(0, values.length) ?? [];
    const items = values.slice();
    const runs: string[] = [];
    let [json, height, isFlat] = ['', oldFlat?.height ?? 0, true];
    for (let from = 0; from < values.length; from += runLength) {
      const end = Math.min(from + runLength, values.length);
      const hasSameEnd = end === Math.min(from + runLength, oldFlat?.items.length ?? 0);
      if (hasSameEnd && firstDifference(values, oldFlat!.items, from, end) === end) {
        runs.push(oldFlat!.runs[runs.length]!);
      } else {
        const texts: string[] = [];
        for (let index = from; index < end; index++) {
          const child = this.encode(values[index], children[index], depth);
          [children[index], items[index]] = [child, child.value];
          height = Math.max(height, child.height);
          isFlat &&= child.value !== undefined;
          texts.push(child.json);
        }
        runs.push(texts.join());
      }
      json += `${from === 0 ? '' : ','}${runs.at(-1)!}`;
    }
    const flat = isFlat ? { items, runs, height } : undefined;
    return { ...emptyPart, json: `[${json}]`, children, flat };
  }

  #note<T extends object>(value: T): T {
    this.hasRepeats ||= this.#seen.size === this.#seen.add(value).size;
    const source = (sharedValues.get(value) as Part | undefined) ?? owners.get(value);
    if (source !== undefined) this.sources.add(source);
    return value;
  }

  #noteAll(value: unknown): void {
    if (typeof value !== 'object' || value === null) return;
    for (const field of Object.values(this.#note(value))) this.#noteAll(field);
  }

  #leaf(source: unknown, json = JSON.stringify(source)): Part {
    this.#noteAll(source);
    this.encodedLength += json.length;
    const isObject = typeof source === 'object' && source !== null;
    if (isObject && json.includes('{"$')) return { ...emptyPart, json };
    // Even a string is parsed, as it may be a slice that keeps a much longer string in memory.
    const copy: unknown = JSON.parse(json);
    if (!isObject) return { ...emptyPart, json, value: copy };
    const part = { ...emptyPart, json, value: new Proxy(copy as object, readOnly) };
    part.height = protectFields(copy as object, part);
    sharedValues.set(part.value, part);
    return part;
  }
}

const emptyPart: Part = {
  json: '',
  value: undefined,
  children: undefined,
  names: undefined,
  flat: undefined,
  height: 0,
};

/** Puts the objects inside `holder` behind read-only proxies, and returns its nesting depth. */
function protectFields(holder: object, owner: Part): number {
  let height = 1;
  for (const [name, field] of Object.entries(holder) as [string, unknown][]) {
    if (typeof field !== 'object' || field === null) continue;
    height = Math.max(height, 1 + protectFields(field, owner));
    const proxy = new Proxy(field, readOnly);
    owners.set(proxy, owner);
    Reflect.set(holder, name, proxy);
  }
  return height;
}
