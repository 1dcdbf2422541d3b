/**
 * The text of a long state that changes: a base, which its versions share, and one patch against it
 * (a piece table). A step's patch is composed with that patch, so no server builds the string of a
 * version that nobody reads. Once the patch has grown, the text is copied to a new base.
 *
 * No replicated state depends on whether a text is a string or patched, or on where its base began.
 *
 * Invariant (Patched Text Reads the Same): `patchText(text, patch)` reads as `applyPatch` of the
 * strings, as a whole, in each range and as UTF-8.
 *
 * @example
 * const next = patchText(textIn(instance), [0, 23, '2}']);
 * const draft = withText({ address, timers }, next); // draft.text builds the string
 */
import type { LongText } from '../../../../actors/wire/rawJson.js';
import {
  encoder,
  strictDecoder,
  transientBytes,
  transientUtf8Of,
} from '../../../../actors/wire/utf8.js';
import type { KnownEnds } from '../packing/jsonRanges.js';
import { applyPatch, type TextPatch } from '../packing/textPatch.js';
import { Utf8Base } from './utf8Base.js';

/** A state's JSON. Both forms have `length`, `slice` and `toString`. */
export type StateText = PatchedText | string;

/** A patch with its two texts. It applies only where both texts are identical to these. */
export interface TextEdit {
  readonly before: StateText;
  readonly after: StateText;
  readonly patch: TextPatch;
}

/**
 * A text below `lengthMin` stays a string, because copying it costs less than keeping its patch.
 * Only tests change it, so that their short states are patched too.
 */
export const patchSettings = { lengthMin: 16_384 };
/** A text gets a new base if its patch is longer, or wastes more than this share of its bytes. */
const [partsMax, wasteFractionMax] = [48, 1 / 8];
/** The memory of a text's objects and of its buffer's header, and that of a part of its patch. */
const [objectBytes, partBytes] = [640, 16];
const prefixLength = 64;
/** A base remembers the ends of this many values, each of at least this length. */
const [knownEndsMax, knownLengthMin] = [16, 1_024];

/** The latest string that was built, because a step may read its state several times. */
let latest: { readonly source: PatchedText; readonly text: string } | undefined;

export class PatchedText implements LongText, KnownEnds {
  readonly length: number;
  readonly byteLength: number;
  readonly #base: Utf8Base;
  /** No part begins or ends within a surrogate pair. */
  readonly #parts: TextPatch;
  /** An upper bound for the memory of the literal parts. */
  readonly #literalBytes: number;
  #prefix: string | undefined;

  private constructor(base: Utf8Base, parts: TextPatch = [0, base.length]) {
    let [length, byteLength, literalLength] = [0, 0, 0];
    for (let index = 0; index < parts.length; index++) {
      const part = parts[index]!;
      if (typeof part === 'string') {
        literalLength += part.length;
        byteLength += transientUtf8Of(part).length;
      } else {
        const end = parts[++index] as number;
        length += end - part;
        byteLength += base.offsetOf(end) - base.offsetOf(part);
      }
    }
    this.length = length + literalLength;
    this.byteLength = byteLength;
    this.#base = base;
    this.#parts = parts;
    this.#literalBytes = 2 * literalLength;
  }

  /** Returns the string itself if it is short, or has a lone surrogate, which UTF-8 lacks. */
  static of(text: string): StateText {
    if (text.length < patchSettings.lengthMin || !text.isWellFormed()) return text;
    return new PatchedText(new Utf8Base(new Uint8Array(transientUtf8Of(text)), text.length));
  }

  /** The memory that this text holds beyond `byteLength`. Most of it is on the heap. */
  get overheadBytes(): number {
    const patchBytes = partBytes * this.#parts.length + Math.max(0, this.#wastedBytes);
    return objectBytes + this.#base.tableBytes + patchBytes;
  }

  get #wastedBytes(): number {
    return this.#base.bytes.length + this.#literalBytes - this.byteLength;
  }

  /** The first characters, which hold the status and the value of most states. */
  get prefix(): string {
    return (this.#prefix ??= this.slice(0, prefixLength));
  }

  /** Like `applyPatch`. The result is a string if {@link PatchedText.of} would return one. */
  patched(patch: TextPatch): StateText {
    const parts: (number | string)[] = [];
    for (let index = 0; index < patch.length; index++) {
      const part = patch[index]!;
      if (typeof part === 'string') addLiteral(parts, part);
      else this.#select(part, patch[++index] as number, parts);
    }
    if (!parts.every((part) => this.#keepsPairs(part)))
      return PatchedText.of(applyPatch(this.toString(), patch));
    const next = new PatchedText(this.#base, parts.map(detach));
    if (next.length < patchSettings.lengthMin) return next.#decode();
    const isLean = next.#wastedBytes <= wasteFractionMax * next.byteLength;
    if (isLean && parts.length <= partsMax) return next;
    return new PatchedText(new Utf8Base(new Uint8Array(next.transientUtf8()), next.length));
  }

  /** Like that of a string, but builds only the range. */
  slice(from: number, to: number = this.length): string {
    const parts = this.#select(from, to, []);
    let text = '';
    for (let index = 0; index < parts.length; index++) {
      const part = parts[index]!;
      text += typeof part === 'string' ? part : this.#base.slice(part, parts[++index] as number);
    }
    return text;
  }

  /** An array or a record ends where it does in the base, unless a patch has changed it. */
  endOf(from: number): number | undefined {
    const known = this.#base.valueLengths;
    const start = known && this.#unchangedAt(from, 1);
    const length = start === undefined ? undefined : known!.get(start);
    const isUnchanged = length !== undefined && this.#unchangedAt(from, length) === start;
    return isUnchanged ? from + length : undefined;
  }

  noteEnd(from: number, to: number): void {
    const start = to - from < knownLengthMin ? undefined : this.#unchangedAt(from, to - from);
    if (start === undefined) return;
    const known = (this.#base.valueLengths ??= new Map());
    if (known.size < knownEndsMax) known.set(start, to - from);
  }

  /** Returns the position of a range in the base, if the whole range comes from one place there. */
  #unchangedAt(from: number, length: number): number | undefined {
    const [start, end] = this.#select(from, from + length, []);
    return typeof start === 'number' && end === start + length ? start : undefined;
  }

  trimEnd(): LongText {
    let end = this.length;
    while (end > 0 && this.slice(end - 1, end).trim() === '') end--;
    return new PatchedText(this.#base, this.#select(0, end, []));
  }

  toString(): string {
    if (latest?.source !== this) latest = { source: this, text: this.#decode() };
    return latest.text;
  }

  /** Copies the UTF-8, and reports each range of the target that comes from the base. */
  writeUtf8(target: Uint8Array, start: number, onShared?: (range: SharedRange) => void): void {
    const [base, parts] = [this.#base, this.#parts];
    for (let index = 0, offset = start; index < parts.length; index++) {
      const part = parts[index]!;
      if (typeof part === 'string') {
        offset += encoder.encodeInto(part, target.subarray(offset)).written;
        continue;
      }
      const [from, to] = [base.offsetOf(part), base.offsetOf(parts[++index] as number)];
      target.set(base.bytes.subarray(from, to), offset);
      onShared?.({ base, shift: from - offset, start: offset, end: offset + to - from });
      offset += to - from;
    }
  }

  /** The result is valid as long as one of `transientBytes`. */
  transientUtf8(onShared?: (range: SharedRange) => void): Uint8Array {
    const bytes = transientBytes(this.byteLength);
    this.writeUtf8(bytes, 0, onShared);
    return bytes;
  }

  #decode(): string {
    return strictDecoder.decode(this.transientUtf8());
  }

  #keepsPairs(part: number | string): boolean {
    return typeof part === 'string' ? part.isWellFormed() : !this.#base.splitsPair(part);
  }

  /** Adds the parts that make a range of this text. A negative position counts from the end. */
  #select(from: number, to: number, selected: (number | string)[]): (number | string)[] {
    const parts = this.#parts;
    const [low, high] = [from < 0 ? from + this.length : from, to < 0 ? to + this.length : to];
    for (let index = 0, start = 0; index < parts.length && start < high; index++) {
      const part = parts[index]!;
      const size = typeof part === 'string' ? part.length : (parts[++index] as number) - part;
      const [first, end] = [Math.max(0, low - start), Math.min(size, high - start)];
      start += size;
      if (first >= end) continue;
      if (typeof part === 'string') addLiteral(selected, part.slice(first, end));
      else if (selected.at(-1) === part + first) selected[selected.length - 1] = part + end;
      else selected.push(part + first, part + end);
    }
    return selected;
  }
}

/**
 * The bytes from `start` up to `end` equal those of the base at offsets that are `shift` higher.
 */
export interface SharedRange {
  readonly base: Utf8Base;
  readonly shift: number;
  readonly start: number;
  readonly end: number;
}

function addLiteral(parts: (number | string)[], text: string): void {
  const last = parts.at(-1);
  if (typeof last === 'string') parts[parts.length - 1] = last + text;
  else if (text !== '') parts.push(text);
}

/** Copies a literal, because a slice would keep a whole state in memory. */
function detach(part: number | string): number | string {
  return typeof part === 'string' ? ` ${part}`.slice(1) : part;
}

/** Like `applyPatch`. A long text that the patch changes gets the patched form. */
export function patchText(text: StateText, patch: TextPatch): StateText {
  const before = typeof text === 'string' ? PatchedText.of(text) : text;
  return typeof before === 'string' ? applyPatch(before, patch) : before.patched(patch);
}

/** The key is not enumerable, so `{ ...instance, text }` cannot carry a stale value along. */
const key = Symbol('patchedText');

/** An instance or a draft. */
export interface TextHolder {
  readonly text: string;
}

/** An own property, because `{ ...instance }` would omit a getter of the prototype. */
const textProperty: PropertyDescriptor = {
  enumerable: true,
  get(this: TextHolder): string {
    return patchedOf(this)!.toString();
  },
};

/** Adds the field `text` to a new object. A patched one is read-only, and built when it is read. */
export function withText<T extends object>(fields: T, text: StateText): T & TextHolder {
  if (typeof text === 'string') (fields as { text?: string }).text = text;
  else {
    Object.defineProperty(fields, key, { value: text });
    Object.defineProperty(fields, 'text', textProperty);
  }
  return fields as T & TextHolder;
}

export function patchedOf(holder: TextHolder | undefined): PatchedText | undefined {
  return (holder as { readonly [key]?: PatchedText } | undefined)?.[key];
}

/** Returns the text in the form that the holder has. */
export function textIn(holder: TextHolder): StateText {
  return patchedOf(holder) ?? holder.text;
}

/** Equals `{ ...holder, ...fields }`, but keeps a patched text, whose string that would build. */
export function copyWith<T extends TextHolder, F extends object>(
  holder: T,
  fields: F & { readonly text?: never },
): T & F {
  const text = patchedOf(holder);
  // In V8, this is faster than two spreads.
  if (text === undefined) return Object.assign({}, holder, fields);
  const copy: Record<string, unknown> = {};
  for (const name of Object.keys(holder)) if (name !== 'text') copy[name] = holder[name as keyof T];
  return withText(Object.assign(copy, fields), text) as unknown as T & F;
}
