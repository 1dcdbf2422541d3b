/**
 * The line format of pairs in intermediate files and streams: the key, a tab, and comma-separated
 * JSON values. A key with special characters is written as a JSON string.
 */
import type { Json, MapReduceApp, Output } from '../app.js';

/** A key and some of its values. */
export interface KeyValues {
  readonly key: string;
  /** One or more JSON values, separated by commas. */
  readonly values: string;
}

/** Keys that need quoting: with control characters, lone surrogates or a leading quote. */
const special = /^"|[\p{Cc}\p{Cs}]/u;

/** Formats an entry as a line, including the newline. */
export function pairLine({ key, values }: KeyValues): string {
  return `${special.test(key) ? JSON.stringify(key) : key}\t${values}\n`;
}

/** Parses a line without its newline. Throws if it is malformed. */
export function parsePairLine(line: string): KeyValues {
  const tab = line.indexOf('\t');
  if (tab < 0) throw noPair(line);
  const key = line.slice(0, tab);
  const values = line.slice(tab + 1);
  if (!key.startsWith('"')) return { key, values };
  try {
    return { key: JSON.parse(key) as string, values };
  } catch {
    throw noPair(line);
  }
}

/** Parses an entry's values. Throws if they are malformed. */
export function valuesOf({ key, values }: KeyValues): readonly Json[] {
  try {
    const all = JSON.parse(`[${values}]`) as Json[];
    if (all.length > 0) return all;
  } catch {
    // Reported below.
  }
  throw noPair(`${key}\t${values}`);
}

function noPair(line: string): SyntaxError {
  return new SyntaxError(`expected a key, a tab and JSON: ${line.slice(0, 80)}`);
}

/** Lazily formats a reduce result as output lines. Throws if the result has an invalid type. */
export function outputLines(key: string, output: Output, separator = ' '): Iterable<string> {
  if (output === undefined) return [];
  const before = `${key}${separator}`;
  if (isOne(output)) return [outputLine(key, before, output)];
  if (isSeveral(output)) return severalLines(key, before, output);
  throw noOutput(key, nameOf(output));
}

function* severalLines(
  key: string,
  before: string,
  all: Iterable<string | number>,
): Generator<string> {
  for (const one of all) {
    if (!isOne(one)) throw noOutput(key, `an iterable containing ${nameOf(one)}`);
    yield outputLine(key, before, one);
  }
}

function outputLine(key: string, before: string, one: string | number): string {
  return one === '' ? `${key}\n` : `${before}${one}\n`;
}

function isOne(output: unknown): output is string | number {
  return typeof output === 'string' || typeof output === 'number';
}

function isSeveral(output: unknown): output is Iterable<string | number> {
  return typeof output === 'object' && output !== null && Symbol.iterator in output;
}

function nameOf(output: unknown): string {
  return typeof output === 'object' && output !== null ? 'an object' : String(output);
}

function noOutput(key: string, what: string): TypeError {
  const wanted = 'return a string, a number, an iterable of these, or undefined for no line';
  return new TypeError(`reduce returned ${what} for ${JSON.stringify(key)}: ${wanted}`);
}

/** A key comparator for `Array.prototype.sort`. */
export type KeyOrder = (one: string, other: string) => number;

const byUnits: KeyOrder = (one, other) => (one < other ? -1 : Number(one > other));

/** The app's key order. Ties are broken by code units, so that identical keys stay adjacent. */
export function keyOrder(app: MapReduceApp): KeyOrder {
  const compare = app.compare?.bind(app);
  if (compare === undefined) return byUnits;
  return (one, other) => compare(one, other) || byUnits(one, other);
}
