/** Matches Lua's string patterns by backtracking, at the expense of the script's step budget. */
import { fail } from '../callStack.js';
import { allocateString, charge, descend, meter } from '../meter.js';
import { isSpace } from '../numbers.js';
import type { Value } from '../values.js';

const capturesMax = 32;
/** Special values that are stored instead of a capture's length. */
const unfinishedCapture = -1;
const positionCapture = -2;
const noMatch = -1;

const isBetween = (code: number, low: number, high: number): boolean => code >= low && code <= high;
const isDigit = (code: number): boolean => isBetween(code, 48, 57);
const isLetter = (code: number): boolean => isBetween(code | 32, 97, 122);

const classes = new Map<string, (code: number) => boolean>();
for (const [letter, test] of Object.entries<(code: number) => boolean>({
  a: isLetter,
  c: (code) => code < 32 || code === 127,
  d: isDigit,
  l: (code) => isBetween(code, 97, 122),
  p: (code) => isBetween(code, 33, 126) && !isLetter(code) && !isDigit(code),
  s: isSpace,
  u: (code) => isBetween(code, 65, 90),
  w: (code) => isLetter(code) || isDigit(code),
  x: (code) => isDigit(code) || isBetween(code | 32, 97, 102),
  z: (code) => code === 0,
})) {
  classes.set(letter, test).set(letter.toUpperCase(), (code) => !test(code));
}

function isInClass(code: number, letter: string): boolean {
  return classes.get(letter)?.(code) ?? letter.charCodeAt(0) === code;
}

export class Matcher {
  readonly #starts: number[] = [];
  readonly #lengths: number[] = [];
  #captureCount = 0;

  constructor(
    private readonly subject: string,
    private readonly pattern: string,
  ) {
    charge(20);
  }

  /** Returns the end of the match that begins at `start`, or -1. */
  matchAt(start: number): number {
    this.#captureCount = 0;
    return this.#match(start, 0);
  }

  /** Returns a capture of the latest match. Without captures, index 0 gives the whole match. */
  capture(index: number, start: number, end: number): string | number {
    if (index >= this.#captureCount) {
      return index === 0 ? this.#slice(start, end) : fail('invalid capture index');
    }
    const [from, length] = [this.#starts[index]!, this.#lengths[index]!];
    if (length === unfinishedCapture) fail('unfinished capture');
    return length === positionCapture ? from + 1 : this.#slice(from, from + length);
  }

  /** Returns all captures. If there are none, returns the whole match, unless `countMin` is 0. */
  captures(start: number, end: number, countMin = 1): Value[] {
    const values: Value[] = [];
    const count = Math.max(this.#captureCount, countMin);
    for (let index = 0; index < count; index++) values.push(this.capture(index, start, end));
    return values;
  }

  #slice(start: number, end: number): string {
    allocateString(end - start);
    return this.subject.slice(start, end);
  }

  #match(position: number, offset: number): number {
    descend(3);
    const end = this.#matchItems(position, offset);
    meter.depth -= 3;
    return end;
  }

  #matchItems(start: number, firstOffset: number): number {
    const { subject, pattern } = this;
    let position = start;
    let offset = firstOffset;
    while (position !== noMatch) {
      charge(3);
      const item = pattern[offset];
      const next = pattern[offset + 1] ?? '';
      if (item === undefined) return position;
      if (item === '(') return this.#openCapture(position, offset + 1);
      if (item === ')') return this.#closeCapture(position, offset + 1);
      if (item === '$' && next === '') return position === subject.length ? position : noMatch;
      if (item === '%' && next === 'b') {
        position = this.#matchBalanced(position, offset + 2);
        offset += 4;
      } else if (item === '%' && next === 'f') {
        if (pattern[offset + 2] !== '[') fail("missing '[' after '%f' in pattern");
        const end = this.#itemEnd(offset + 2);
        const isInSet = (at: number) => this.#isInSet(subject.charCodeAt(at) || 0, offset + 2, end);
        if (isInSet(position - 1) || !isInSet(position)) return noMatch;
        offset = end;
      } else if (item === '%' && isDigit(next.charCodeAt(0))) {
        position = this.#backReference(position, Number(next) - 1);
        offset += 2;
      } else {
        const end = this.#itemEnd(offset);
        const suffix = pattern[end];
        if (suffix === '*' || suffix === '+') {
          return this.#matchGreedy(position, offset, end, suffix === '+' ? 1 : 0);
        }
        if (suffix === '-') return this.#matchLazy(position, offset, end);
        const isMatch = this.#isMatch(position, offset, end);
        if (suffix === '?') {
          const matchEnd = isMatch ? this.#match(position + 1, end + 1) : noMatch;
          if (matchEnd !== noMatch) return matchEnd;
          offset = end + 1;
        } else {
          position = isMatch ? position + 1 : noMatch;
          offset = end;
        }
      }
    }
    return noMatch;
  }

  /** Returns the end offset of the pattern item (a character, class or set) at `offset`. */
  #itemEnd(offset: number): number {
    const { pattern } = this;
    if (pattern[offset] === '%') {
      return offset + 1 < pattern.length ? offset + 2 : fail("malformed pattern (ends with '%')");
    }
    if (pattern[offset] !== '[') return offset + 1;
    let end = pattern[offset + 1] === '^' ? offset + 2 : offset + 1;
    do {
      charge(1);
      if (end >= pattern.length) fail("malformed pattern (missing ']')");
      end += pattern[end] === '%' ? 2 : 1;
    } while (pattern[end] !== ']');
    return end + 1;
  }

  /** Whether the subject's character at `position` matches the pattern item `[offset, end)`. */
  #isMatch(position: number, offset: number, end: number): boolean {
    charge(end - offset);
    if (position >= this.subject.length) return false;
    const code = this.subject.charCodeAt(position);
    const item = this.pattern[offset];
    if (item === '%') return isInClass(code, this.pattern[offset + 1]!);
    if (item === '[') return this.#isInSet(code, offset, end);
    return item === '.' || this.pattern.charCodeAt(offset) === code;
  }

  #isInSet(code: number, start: number, end: number): boolean {
    const { pattern } = this;
    const isNegated = pattern[start + 1] === '^';
    for (let offset = start + (isNegated ? 2 : 1); offset < end - 1; offset++) {
      const low = pattern.charCodeAt(offset);
      let isMember = low === code;
      if (pattern[offset] === '%') isMember = isInClass(code, pattern[++offset]!);
      else if (pattern[offset + 1] === '-' && offset + 2 < end - 1) {
        offset += 2;
        isMember = isBetween(code, low, pattern.charCodeAt(offset));
      }
      if (isMember) return !isNegated;
    }
    return isNegated;
  }

  #matchGreedy(position: number, offset: number, end: number, countMin: number): number {
    let count = 0;
    while (this.#isMatch(position + count, offset, end)) count++;
    for (; count >= countMin; count--) {
      const matchEnd = this.#match(position + count, end + 1);
      if (matchEnd !== noMatch) return matchEnd;
    }
    return noMatch;
  }

  #matchLazy(start: number, offset: number, end: number): number {
    for (let position = start; ; position++) {
      const matchEnd = this.#match(position, end + 1);
      if (matchEnd !== noMatch || !this.#isMatch(position, offset, end)) return matchEnd;
    }
  }

  #matchBalanced(start: number, offset: number): number {
    const { subject, pattern } = this;
    if (offset + 2 > pattern.length) fail('unbalanced pattern');
    if (subject[start] !== pattern[offset]) return noMatch;
    for (let position = start + 1, depth = 1; position < subject.length; position++) {
      charge(1);
      if (subject[position] === pattern[offset + 1]) {
        if (--depth === 0) return position + 1;
      } else if (subject[position] === pattern[offset]) depth++;
    }
    return noMatch;
  }

  #backReference(position: number, index: number): number {
    const length =
      index < this.#captureCount ? (this.#lengths[index] ?? unfinishedCapture) : unfinishedCapture;
    if (length === unfinishedCapture) fail('invalid capture index');
    if (length === positionCapture) return noMatch;
    const start = this.#starts[index]!;
    charge(length);
    const isSame = this.subject.startsWith(this.subject.slice(start, start + length), position);
    return isSame ? position + length : noMatch;
  }

  #openCapture(position: number, offset: number): number {
    if (this.#captureCount >= capturesMax) fail('too many captures');
    const isEmpty = this.pattern[offset] === ')';
    this.#starts[this.#captureCount] = position;
    this.#lengths[this.#captureCount++] = isEmpty ? positionCapture : unfinishedCapture;
    const end = this.#match(position, isEmpty ? offset + 1 : offset);
    if (end === noMatch) this.#captureCount--;
    return end;
  }

  #closeCapture(position: number, offset: number): number {
    let index = this.#captureCount - 1;
    while (index >= 0 && this.#lengths[index] !== unfinishedCapture) index--;
    if (index < 0) fail('invalid pattern capture');
    this.#lengths[index] = position - this.#starts[index]!;
    const end = this.#match(position, offset);
    if (end === noMatch) this.#lengths[index] = unfinishedCapture;
    return end;
  }
}
