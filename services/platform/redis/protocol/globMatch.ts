/**
 * Matches Redis glob patterns, as used in KEYS, CONFIG GET and COMMAND LIST. Supports `*`, `?`,
 * `[abc]`, `[^a-z]` and backslash escapes.
 *
 * The stars divide a pattern into segments. The first and the last segment are anchored, and each
 * other one takes its leftmost match, so nothing backtracks across a star. A segment of plain
 * characters is found in linear time (Knuth, Morris and Pratt). Only a segment with `?` or `[`
 * between two stars takes O(segment length * text length) time, and that search can pause.
 */
import type { Steps } from '../../../../actors/applying/slicing.js';
import { errorReply } from './reply.js';
import { charge, chargeScan, isPauseDue, workMeter } from './workMeter.js';

/** The limits of `filterByGlobs`: the length of all patterns together, and the metered steps. */
const patternsLengthMax = 16_384;
const filterStepsMax = 1_000_000;

export const patternsTooExpensive = errorReply(
  'ERR the patterns are too long or take too long to match',
);

/**
 * Returns the items whose short names match any pattern, ignoring case. It cannot pause, so it
 * returns undefined if that takes more than a few milliseconds of work.
 */
export function filterByGlobs<T>(
  items: readonly T[],
  nameOf: (item: T) => string,
  patterns: readonly string[],
): T[] | undefined {
  if (patterns.reduce((sum, { length }) => sum + 1 + length, 0) > patternsLengthMax)
    return undefined;
  const globs = patterns.map((pattern) => new Glob(pattern.toLowerCase()));
  const stepsEnd = workMeter.steps + filterStepsMax;
  const matches: T[] = [];
  for (const item of items) {
    const name = nameOf(item).toLowerCase();
    charge(globs.length);
    if (globs.some((glob) => glob.matches(name))) matches.push(item);
    if (workMeter.steps > stepsEnd) return undefined;
  }
  return matches;
}

/** Compiles a pattern into a case-sensitive predicate. */
export function globFilter(pattern: string, hasLevel5 = true): (text: string) => boolean {
  if (pattern === '*') return () => true;
  const glob = new Glob(pattern, hasLevel5);
  return (text) => glob.matches(text);
}

/** Whether matching a pattern may take more than linear time. */
export function mayBeSlowGlob(pattern: string): boolean {
  const middle = pattern.slice(pattern.indexOf('*') + 1, Math.max(0, pattern.lastIndexOf('*')));
  return middle.includes('?') || middle.includes('[');
}

/** A token is a character's code, one of these, or `firstClass - n` for the class at offset n. */
const star = -1;
const anyCharacter = -2;
const firstClass = -3;

const compileSteps = 10;
const noClasses = new Int32Array(0);

/** A compiled, case-sensitive pattern. It matches one text at a time. */
export class Glob {
  readonly #tokens: Int32Array;
  /**
   * For each class: 1 if it is negated, the end of its ranges, and the two bounds of each range.
   */
  readonly #classes: Int32Array;
  #classesEnd = 0;
  /** The indexes of the first and the last star, or -1 if there is none. */
  readonly #firstStar: number;
  readonly #lastStar: number;
  /** For each token of a plain segment, the length of the longest border that ends there. */
  #borders: Int32Array | undefined;
  #text = '';
  /** The next segment to find starts at `#token`, and must lie within `[#position, #end)`. */
  #token = 0;
  #position = 0;
  #end = 0;

  /** Without `hasLevel5`, classes are parsed as in release 0.3.0, for the replay of its entries. */
  constructor(pattern: string, hasLevel5 = true) {
    charge(compileSteps + pattern.length);
    // Allocate both lists once. Growing them takes most of the time for a long pattern.
    const tokens = new Int32Array(pattern.length);
    this.#classes = pattern.includes('[') ? new Int32Array(2 * pattern.length) : noClasses;
    let count = 0;
    for (let index = 0; index < pattern.length; index++) {
      const character = pattern[index]!;
      if (character === '*') {
        if (count === 0 || tokens[count - 1] !== star) tokens[count++] = star;
      } else if (character === '?') {
        tokens[count++] = anyCharacter;
      } else if (character === '[') {
        tokens[count++] = firstClass - this.#classesEnd;
        index = this.#addClass(pattern, index, hasLevel5);
      } else {
        if (character === '\\' && index + 1 < pattern.length) index++;
        tokens[count++] = pattern.charCodeAt(index);
      }
    }
    this.#tokens = tokens.subarray(0, count);
    this.#firstStar = this.#tokens.indexOf(star);
    this.#lastStar = this.#tokens.lastIndexOf(star);
  }

  /** Whether the pattern consists of stars, so that the text need not be decoded. */
  get matchesAll(): boolean {
    return this.#tokens.length === 1 && this.#firstStar === 0;
  }

  matches(text: string): boolean {
    let isMatch = this.start(text);
    while (isMatch === undefined) isMatch = this.#search();
    return isMatch;
  }

  /** Starts a match. Returns undefined if a pause is due; `finish` then computes the result. */
  start(text: string): boolean | undefined {
    const { length } = this.#tokens;
    const [first, last] = [this.#firstStar, this.#lastStar];
    this.#text = text;
    if (first < 0) return text.length === length && this.#matchesAt(0, length, 0);
    this.#token = first + 1;
    this.#position = first;
    this.#end = text.length - (length - last - 1);
    return (
      first <= this.#end &&
      this.#matchesAt(0, first, 0) &&
      this.#matchesAt(last + 1, length, this.#end) &&
      this.#search()
    );
  }

  *finish(): Steps<boolean> {
    for (;;) {
      yield;
      const isMatch = this.#search();
      if (isMatch !== undefined) return isMatch;
    }
  }

  /** Finds the remaining segments between the stars. Returns undefined if a pause is due. */
  #search(): boolean | undefined {
    const tokens = this.#tokens;
    while (this.#token < this.#lastStar) {
      const from = this.#token;
      let [to, isPlain] = [from, true];
      for (; tokens[to] !== star; to++) isPlain &&= tokens[to]! >= 0;
      charge(2 + ((to - from) >>> 3));
      const lastStart = this.#end - (to - from);
      if (isPlain) this.#position = this.#findPlain(from, to);
      else {
        while (this.#position <= lastStart && !this.#matchesAt(from, to, this.#position)) {
          this.#position++;
          if (isPauseDue()) return undefined;
        }
      }
      if (this.#position > lastStart) return false;
      this.#position += to - from;
      this.#token = to + 1;
    }
    return true;
  }

  /**
   * Returns where the plain tokens `[from, to)` first occur in the rest of the text, or Infinity.
   */
  #findPlain(from: number, to: number): number {
    const [tokens, text, start] = [this.#tokens, this.#text, this.#position];
    const borders = (this.#borders ??= bordersOf(tokens));
    let [index, length] = [start, 0];
    for (; index < this.#end && length < to - from; index++) {
      const code = text.charCodeAt(index);
      while (length > 0 && tokens[from + length] !== code) length = borders[from + length - 1]!;
      if (tokens[from + length] === code) length++;
    }
    chargeScan(3 * (index - start));
    return length === to - from ? index - length : Infinity;
  }

  /** Whether the tokens `[from, to)` match the text at `position`, which leaves room for them. */
  #matchesAt(from: number, to: number, position: number): boolean {
    let index = from;
    for (; index < to; index++) {
      const token = this.#tokens[index]!;
      const code = this.#text.charCodeAt(position + index - from);
      if (token >= 0 ? token !== code : token !== anyCharacter && !this.#isInClass(token, code))
        break;
    }
    charge(1 + ((index - from) >>> 2));
    return index === to;
  }

  #isInClass(token: number, code: number): boolean {
    const classes = this.#classes;
    const offset = firstClass - token;
    const end = classes[offset + 1]!;
    let range = offset + 2;
    while (range < end && (code < classes[range]! || code > classes[range + 1]!)) range += 2;
    chargeScan(range - offset);
    return range < end !== (classes[offset] === 1);
  }

  /**
   * Adds the class that opens at `openIndex`, and returns the index of its end. As in Redis, an
   * escaped character starts no range, and any character ends one, even `]`.
   */
  #addClass(pattern: string, openIndex: number, hasLevel5: boolean): number {
    const classes = this.#classes;
    const end = hasLevel5 ? pattern.length : findClosingBracket(pattern, openIndex);
    const isNegated = pattern[openIndex + 1] === '^';
    const offset = this.#classesEnd;
    let range = offset + 2;
    let index = openIndex + (isNegated ? 2 : 1);
    for (; index < end && !(hasLevel5 && pattern[index] === ']'); index++) {
      const isEscaped = pattern[index] === '\\' && index + 1 < end;
      if (isEscaped) index++;
      const low = pattern.charCodeAt(index);
      const isRange = index + 2 < end && pattern[index + 1] === '-' && !(hasLevel5 && isEscaped);
      const high = isRange ? pattern.charCodeAt(index + 2) : low;
      classes[range++] = Math.min(low, high);
      classes[range++] = Math.max(low, high);
      if (isRange) index += 2;
    }
    classes[offset] = Number(isNegated);
    classes[offset + 1] = this.#classesEnd = range;
    return index;
  }
}

/** Computes the failure function of each segment. A border is a prefix that is also a suffix. */
function bordersOf(tokens: Int32Array): Int32Array {
  const borders = new Int32Array(tokens.length);
  for (let index = 0, from = 0, length = 0; index < tokens.length; index++) {
    const token = tokens[index];
    if (token === star) [from, length] = [index + 1, 0];
    if (index <= from) continue;
    while (length > 0 && tokens[from + length] !== token) length = borders[from + length - 1]!;
    if (tokens[from + length] === token) length++;
    borders[index] = length;
  }
  return borders;
}

/** Returns the index of the `]` that closes the `[` at `open`, or the pattern's length. */
function findClosingBracket(pattern: string, openIndex: number): number {
  for (let index = openIndex + 1; index < pattern.length; index++) {
    if (pattern[index] === '\\') index++;
    else if (pattern[index] === ']') return index;
  }
  return pattern.length;
}
