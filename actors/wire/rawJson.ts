/** Lets a result carry a part whose JSON is known, so that encoding it only copies that text. */
import { withLazyFields } from './lazyFields.js';
import { encoder, transientUtf8Of } from './utf8.js';

const placeholder = '\u0000raw';
const placeholderJson = JSON.stringify(placeholder);

/** An immutable text that is built only if it is read. */
export interface LongText {
  readonly byteLength: number;
  writeUtf8(target: Uint8Array, start: number): void;
  toString(): string;
}

/** A string that is encoded only if it is read. Measuring it allocates no memory. */
export class LongString implements LongText {
  readonly #text: string;
  #byteLength: number | undefined;

  constructor(text: string) {
    this.#text = text;
  }

  get byteLength(): number {
    return (this.#byteLength ??= transientUtf8Of(this.#text).length);
  }

  writeUtf8(target: Uint8Array, start: number): void {
    encoder.encodeInto(this.#text, target.subarray(start));
  }

  toString(): string {
    return this.#text;
  }
}

/** A text, or its parts. No part ends within a surrogate pair. */
export type RawText = string | readonly (LongText | string)[];

function join(text: RawText): string {
  return typeof text === 'object' ? text.join('') : text;
}

/** The texts that the `stringifyWithRawJson` call in progress has met. */
let rawTexts: RawText[] | undefined;

/** Stands for the value of a JSON text, for a reader that only encodes it as JSON. */
export class JsonText {
  readonly #text: RawText;

  constructor(text: RawText) {
    this.#text = text;
  }

  toJSON(): unknown {
    return rawTexts?.push(this.#text) === undefined ? JSON.parse(join(this.#text)) : placeholder;
  }
}

/**
 * Returns an object with the fields `names` of the JSON object `text`. The text is parsed when a
 * field is first read, unless the field is in `knownFields`.
 */
export function rawJson<T>(text: RawText, names: readonly string[], knownFields: Partial<T>): T {
  let parsed: Record<string, unknown> | undefined;
  const parse = () => (parsed ??= JSON.parse(join(text)) as Record<string, unknown>);
  const toJSON = () => (rawTexts?.push(text) === undefined ? parse() : placeholder);
  const object = Object.defineProperty({}, 'toJSON', { value: toJSON });
  return withLazyFields<T>(object, names, (name) =>
    name in knownFields ? knownFields[name as keyof T] : parse()[name],
  );
}

/** Returns the same text as `JSON.stringify`. */
export function stringifyWithRawJson(value: unknown): string {
  return join(partsOf(value));
}

/** UTF-8 whose long texts are copied only when it is read. Most servers never read a result. */
export class DeferredBytes {
  /** Equals the length of `read()`. */
  readonly length: number;
  /** The bytes around the long texts. */
  readonly #frame: Uint8Array;
  readonly #insertions: { readonly offset: number; readonly text: LongText }[] = [];

  constructor(parts: readonly (LongText | string)[]) {
    const frame = parts.filter((part) => typeof part === 'string').join('');
    this.#frame = encoder.encode(frame);
    const isAscii = this.#frame.length === frame.length;
    let [offset, length] = [0, this.#frame.length];
    for (const part of parts) {
      if (typeof part === 'string') offset += (isAscii ? part : transientUtf8Of(part)).length;
      else {
        this.#insertions.push({ offset, text: part });
        length += part.byteLength;
      }
    }
    this.length = length;
  }

  /** Returns a new buffer. */
  read(): Uint8Array {
    const bytes = new Uint8Array(this.length);
    let [copied, inserted] = [0, 0];
    for (const { offset, text } of this.#insertions) {
      bytes.set(this.#frame.subarray(copied, offset), copied + inserted);
      text.writeUtf8(bytes, offset + inserted);
      copied = offset;
      inserted += text.byteLength;
    }
    bytes.set(this.#frame.subarray(copied), copied + inserted);
    return bytes;
  }
}

/** Returns the UTF-8 of {@link stringifyWithRawJson}. It is deferred if it has a long text. */
export function encodeDeferred(value: object): DeferredBytes | Uint8Array {
  const parts = partsOf(value);
  const isPlain = typeof parts !== 'object' || parts.every((part) => typeof part === 'string');
  return isPlain ? encoder.encode(join(parts)) : new DeferredBytes(parts);
}

function partsOf(value: unknown): RawText {
  const texts: RawText[] = [];
  let json: string;
  rawTexts = texts;
  try {
    json = JSON.stringify(value);
  } finally {
    rawTexts = undefined;
  }
  if (texts.length === 0) return json;
  const pieces = json.split(placeholderJson);
  // The value itself may contain the placeholder.
  if (pieces.length !== texts.length + 1) return JSON.stringify(value);
  if (texts.every((text) => typeof text === 'string'))
    return pieces.reduce((joined, piece, index) => joined + texts[index - 1]! + piece);
  const parts: (LongText | string)[] = [pieces[0]!];
  for (const [index, text] of texts.entries()) {
    for (const part of typeof text === 'string' ? [text] : text) parts.push(part);
    parts.push(pieces[index + 1]!);
  }
  return parts;
}
