/** Lets a result carry a part whose JSON is known, so that encoding it only copies that text. */
import { withLazyFields } from './lazyFields.js';

const placeholder = '\u0000raw';

/** The texts that the `stringifyWithRawJson` call in progress has met. */
let rawTexts: string[] | undefined;

/** Stands for the value of a JSON text, for a reader that only encodes it as JSON. */
export class JsonText {
  readonly #text: string;

  constructor(text: string) {
    this.#text = text;
  }

  toJSON(): unknown {
    return rawTexts?.push(this.#text) === undefined ? JSON.parse(this.#text) : placeholder;
  }
}

/**
 * Returns an object with the fields `names` of the JSON object `text`. The text is parsed when a
 * field is first read, unless the field is in `knownFields`.
 */
export function rawJson<T>(text: string, names: readonly string[], knownFields: Partial<T>): T {
  let parsed: Record<string, unknown> | undefined;
  const parse = () => (parsed ??= JSON.parse(text) as Record<string, unknown>);
  const toJSON = () => (rawTexts?.push(text) === undefined ? parse() : placeholder);
  const object = Object.defineProperty({}, 'toJSON', { value: toJSON });
  return withLazyFields<T>(object, names, (name) =>
    name in knownFields ? knownFields[name as keyof T] : parse()[name],
  );
}

/** Returns the same text as `JSON.stringify`. */
export function stringifyWithRawJson(value: unknown): string {
  const texts: string[] = [];
  let json: string;
  rawTexts = texts;
  try {
    json = JSON.stringify(value);
  } finally {
    rawTexts = undefined;
  }
  if (texts.length === 0) return json;
  const pieces = json.split(JSON.stringify(placeholder));
  // The value itself may contain the placeholder.
  if (pieces.length !== texts.length + 1) return JSON.stringify(value);
  return pieces.reduce((joined, piece, index) => joined + texts[index - 1]! + piece);
}
