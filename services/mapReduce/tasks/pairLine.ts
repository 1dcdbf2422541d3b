/**
 * The line format of pairs in intermediate files and streams: the key, a tab, and comma-separated
 * JSON values. A key with special characters is written as a JSON string.
 */
import type { Json, MapReduceApp, Output } from '../job/app.js';

/** A key and some of its values, as stored on one line of an intermediate file. */
export interface KeyValues {
  readonly key: string;
  /** One or more JSON values, separated by commas. */
  readonly values: string;
}

/**
 * Matches keys that must be quoted: they contain control characters or lone surrogates, or start
 * with a quote.
 */
const needsQuoting = /^"|[\p{Cc}\p{Cs}]/u;

/** Formats a key and its values as a line, including the newline. */
export function pairLine({ key, values }: KeyValues): string {
  return `${needsQuoting.test(key) ? JSON.stringify(key) : key}\t${values}\n`;
}

/** Parses a line without its newline. Throws if it is malformed. */
export function parsePairLine(line: string): KeyValues {
  const tab = line.indexOf('\t');
  if (tab < 0) throw invalidPairError(line);
  const key = line.slice(0, tab);
  const values = line.slice(tab + 1);
  if (!key.startsWith('"')) return { key, values };
  try {
    return { key: JSON.parse(key) as string, values };
  } catch {
    throw invalidPairError(line);
  }
}

/** Parses the comma-separated JSON values of a key. Throws if they are malformed. */
export function valuesOf({ key, values }: KeyValues): readonly Json[] {
  try {
    const parsed = JSON.parse(`[${values}]`) as Json[];
    if (parsed.length > 0) return parsed;
  } catch {
    // Invalid JSON gets the same error as an empty list of values, which is thrown below.
  }
  throw invalidPairError(`${key}\t${values}`);
}

function invalidPairError(line: string): SyntaxError {
  return new SyntaxError(`expected a key, a tab and JSON: ${line.slice(0, 80)}`);
}

/** Lazily formats a reduce result as output lines. Throws if the result has an invalid type. */
export function outputLines(key: string, output: Output, separator = ' '): Iterable<string> {
  if (output === undefined) return [];
  const prefix = `${key}${separator}`;
  if (isScalar(output)) return [outputLine(key, prefix, output)];
  if (isIterable(output)) return iterableLines(key, prefix, output);
  throw invalidOutputError(key, describeValue(output));
}

function* iterableLines(
  key: string,
  prefix: string,
  outputs: Iterable<string | number>,
): Generator<string> {
  for (const item of outputs) {
    if (!isScalar(item))
      throw invalidOutputError(key, `an iterable containing ${describeValue(item)}`);
    yield outputLine(key, prefix, item);
  }
}

function outputLine(key: string, prefix: string, value: string | number): string {
  return value === '' ? `${key}\n` : `${prefix}${value}\n`;
}

function isScalar(output: unknown): output is string | number {
  return typeof output === 'string' || typeof output === 'number';
}

function isIterable(output: unknown): output is Iterable<string | number> {
  return typeof output === 'object' && output !== null && Symbol.iterator in output;
}

function describeValue(output: unknown): string {
  return typeof output === 'object' && output !== null ? 'an object' : String(output);
}

function invalidOutputError(key: string, description: string): TypeError {
  const remedy = 'return a string, a number, an iterable of these, or undefined for no line';
  return new TypeError(`reduce returned ${description} for ${JSON.stringify(key)}: ${remedy}`);
}

export type KeyOrder = (a: string, b: string) => number;

const byCodeUnits: KeyOrder = (a, b) => (a < b ? -1 : Number(a > b));

/** Returns the app's key comparator. Ties are broken by code units, so equal keys stay adjacent. */
export function keyOrder(app: MapReduceApp): KeyOrder {
  const compare = app.compare?.bind(app);
  if (compare === undefined) return byCodeUnits;
  return (a, b) => compare(a, b) || byCodeUnits(a, b);
}
