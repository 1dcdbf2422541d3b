/**
 * The text of a state for one step, which parses only the parts that the step touches, and copies
 * the others into the next text.
 *
 * The long arrays and records of the root's context are lazy (`lazyValue.ts`). Touching a list
 * makes its items lazy, and touching a record makes its long fields lazy. Their positions come from
 * scanning the text. Only an immutable base remembers any of them, so none can be out of date.
 *
 * A field of the context is parsed at once if it holds a shared object, an actor or an error,
 * because restoring those affects more than the field.
 */
import {
  type Field,
  fieldsAt,
  type KnownEnds,
  nameOf,
  type Range,
  rangeAt,
  startOfField,
} from './jsonRanges.js';
import { type LazySource, LazyValue } from './lazyValue.js';
import { unpack } from './pack.js';
import { type PackedState, parseState } from './packedState.js';
import { withSharedObjects } from './sharedObjects.js';

/** The lengths of JSON from which a field, and the average item of a list, is lazy. */
export interface LazyLengths {
  readonly fieldLengthMin: number;
  readonly itemLengthMin: number;
}

/** Each level scans its part of the text again, so deeper values are parsed with their holder. */
const lazyDepthMax = 4;
const eagerTags = /\$(?:actor|error)":/u;
/** Searching for one character is many times faster than the pattern. */
const hasEagerTag = (json: string): boolean => json.includes('$') && eagerTags.test(json);

type Fields = Record<string, unknown>;

export class LazyState implements LazySource {
  /** How many characters of lazy values have been parsed. */
  parsedLength = 0;
  /** The length of the context's lazy fields. */
  lazyLength = 0;
  /** Set if a value has lost its content, for example because the stack was full. */
  #isBroken = false;
  readonly #text: string;
  readonly #lengths: LazyLengths;
  readonly #knownEnds: KnownEnds | undefined;

  constructor(text: string, lengths: LazyLengths, knownEnds?: KnownEnds) {
    this.#knownEnds = knownEnds;
    this.#text = text;
    this.#lengths = lengths;
  }

  /** Returns the state with its shared objects, or undefined if no part of it would be lazy. */
  parse(): PackedState | undefined {
    const text = this.#text;
    const from = startOfField(text, 'context');
    if (from === undefined || text[from] !== '{' || !this.#isPlainAt(from)) return undefined;
    const fields = this.#longFieldsAt(from).filter((it) => !hasEagerTag(this.#jsonOf(it)));
    if (fields.length === 0) return undefined;
    const state = parseState(this.#without(fields, 0, text.length));
    const sharedPaths = state.shared?.flat().filter(([first]) => first === 'context') ?? [];
    const sharedNames = new Set(sharedPaths.map(([, name]) => name));
    // Another actor holds the context itself.
    if (sharedNames.has(undefined)) return undefined;
    for (const field of fields) {
      const [name, json] = [nameOf(text, field), this.#jsonOf(field)];
      const isShared = sharedNames.has(name);
      (state.context as Fields)[name] = isShared ? JSON.parse(json) : this.#lazyAt(field, 1);
      if (!isShared) this.lazyLength += json.length;
    }
    return withSharedObjects(state);
  }

  /** Returns what `JSON.stringify` would, had the lazy values been parsed. Throws in doubt. */
  stringify(packed: unknown): string {
    if (this.#isBroken) throw new Error('a lazy value could not be parsed');
    if (packed instanceof LazyValue) return this.#jsonOf(untouched(packed).range);
    if (!holdsLazy(packed)) return JSON.stringify(packed);
    if (Array.isArray(packed)) return `[${this.#stringifyItems(packed).join()}]`;
    const fields = Object.entries(packed as Fields).filter(([, value]) => value !== undefined);
    const parts = fields.map(([name, it]) => `${JSON.stringify(name)}:${this.stringify(it)}`);
    return `{${parts.join()}}`;
  }

  /** Lazy items that are still neighbours are copied together. */
  #stringifyItems(items: readonly unknown[]): string[] {
    const parts: string[] = [];
    for (let index = 0; index < items.length;) {
      const item = items[index++];
      if (!(item instanceof LazyValue)) {
        parts.push(this.stringify(item));
        continue;
      }
      let { to } = untouched(item).range;
      for (let next = items[index]; next instanceof LazyValue; next = items[++index]) {
        // Only the items of one list are a single character apart.
        if (next.range.from !== to + 1) break;
        ({ to } = untouched(next).range);
      }
      parts.push(this.#text.slice(item.range.from, to));
    }
    return parts;
  }

  copyOf({ range }: LazyValue): object {
    return this.#parse(this.#jsonOf(range)) as object;
  }

  holdsDate({ range }: LazyValue): boolean {
    return this.#jsonOf(range).includes('$date":');
  }

  fill(lazy: LazyValue): void {
    const wasBroken = this.#isBroken;
    this.#isBroken = true;
    if (Array.isArray(lazy.target)) this.#fillList(lazy, lazy.target);
    else this.#fillRecord(lazy);
    this.#isBroken = wasBroken;
  }

  #fillList(lazy: LazyValue, target: unknown[]): void {
    const { range, depth } = lazy;
    const separators = range.separators ?? rangeAt(this.#text, range.from).separators!;
    const count = separators.length - 1;
    const hasLongItems = range.to - range.from >= count * this.#lengths.itemLengthMin;
    if (depth >= lazyDepthMax || !hasLongItems || !this.#isPlainAt(range.from + 1)) {
      for (const item of this.copyOf(lazy) as unknown[]) target.push(item);
      return;
    }
    for (let index = 0; index < count; index++) {
      const [from, to] = [separators[index]! + 1, separators[index + 1]!];
      const item = { from, to, separators: undefined };
      target.push(
        this.#isPlainAt(from)
          ? this.#lazyAt(item, depth + 1).proxy
          : this.#parse(this.#jsonOf(item)),
      );
    }
  }

  #fillRecord({ range: { from, to }, depth, target }: LazyValue): void {
    const isLong = to - from > this.#lengths.fieldLengthMin;
    const fields = isLong && depth < lazyDepthMax ? this.#longFieldsAt(from) : [];
    Object.assign(target, this.#parse(this.#without(fields, from, to)));
    for (const field of fields)
      (target as Fields)[nameOf(this.#text, field)] = this.#lazyAt(field, depth + 1).proxy;
  }

  #longFieldsAt(start: number): Field[] {
    return fieldsAt(this.#text, start, this.#knownEnds).filter(
      ({ from, to }) => to - from >= this.#lengths.fieldLengthMin && this.#isPlainAt(from),
    );
  }

  /** Whether the value is an array, or a record that cannot be a type tag. */
  #isPlainAt(from: number): boolean {
    const text = this.#text;
    return text[from] === '[' || (text[from] === '{' && text[from + 2] !== '$');
  }

  #lazyAt(range: Range, depth: number): LazyValue {
    return new LazyValue(this, range, depth, this.#text[range.from] === '[');
  }

  #jsonOf({ from, to }: Range): string {
    return this.#text.slice(from, to);
  }

  /** Returns a part of the text, with a zero in the place of each of these fields. */
  #without(fields: readonly Field[], from: number, to: number): string {
    let [json, at] = ['', from];
    for (const field of fields)
      [json, at] = [`${json}${this.#text.slice(at, field.from)}0`, field.to];
    return json + this.#text.slice(at, to);
  }

  #parse(json: string): unknown {
    this.parsedLength += json.length;
    return unpack(JSON.parse(json), 'context');
  }
}

/** A getter of the application may touch a value after it has been packed. */
function untouched(lazy: LazyValue): LazyValue {
  if (lazy.isTouched) throw new Error('a lazy value was touched after it had been packed');
  return lazy;
}

function holdsLazy(packed: unknown): boolean {
  if (typeof packed !== 'object' || packed === null) return false;
  if (packed instanceof LazyValue) return true;
  return (Array.isArray(packed) ? packed : Object.values(packed)).some(holdsLazy);
}
