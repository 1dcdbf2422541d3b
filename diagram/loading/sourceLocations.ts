/** Remembers where the objects of a machine's configuration were written. */

export interface SourceLocation {
  readonly file: string;
  readonly line: number;
}

interface Literal extends SourceLocation {
  readonly keyLines: readonly (readonly [key: string, line: number])[];
}

/** What the user's code passed to XState. */
export interface Original {
  readonly config: unknown;
  readonly implementations: Readonly<Record<string, unknown>>;
  /** The major version of XState by which the configuration is read, if it is known. */
  readonly version: number | undefined;
  /** The functions of XState 4 that were called, although XState 5 is installed. */
  readonly removedCalls: string[];
}

const literals = new WeakMap<object, Literal>();
const originals = new WeakMap<object, Original>();

export function recordLiteral(value: object, literal: Literal): void {
  literals.set(value, literal);
}

/** Returns the keys that the literal of an object has more than once. */
export function repeatedKeysOf(value: object): readonly string[] {
  const keys = literals.get(value)?.keyLines.map(([key]) => key) ?? [];
  return keys.filter((key, i) => keys.indexOf(key) < i);
}

/** Records the user's configuration, of which `config` is a checked or translated copy. */
export function recordOriginal(config: object, original: Original): void {
  originals.set(config, original);
}

export function originalOf(config: object): Original | undefined {
  return originals.get(config);
}

/**
 * Returns the location of the value at a path of keys in a configuration, or else of the innermost
 * known value around it. The index 0 also selects a single value that stands for a list.
 */
export function locationIn(
  config: object,
  keys: readonly (string | number)[],
): SourceLocation | undefined {
  let value = Object(originals.get(config)?.config ?? config) as object;
  let location: SourceLocation | undefined = literals.get(value);
  for (const key of keys) {
    if (key === 0 && !Array.isArray(value)) continue;
    const parent = literals.get(value);
    const line = parent?.keyLines.findLast(([name]) => name === String(key))?.[1];
    value = Object(Reflect.get(value, key)) as object;
    location =
      line === undefined ? (literals.get(value) ?? location) : { file: parent!.file, line };
  }
  return location;
}
