/** Parses the arguments of commands on collections, and throws the same errors as Redis. */
import {
  notAFloat,
  notAnInteger,
  ReplyError,
  syntaxError,
} from '../../../../platform/redis/protocol/errors.js';
import { integerMax, integerMin } from '../../../../platform/redis/protocol/integer.js';
import { errorReply, type Reply } from '../../../../platform/redis/protocol/reply.js';
import type { Arguments } from '../arguments.js';

export function fail(reply: Reply): never {
  throw new ReplyError(reply);
}

/** Reads an integer. Beyond 2^53 it is rounded, which is harmless for an index or a count. */
export function integerAt(args: Arguments, index: number): number {
  return Number(args.integer(index) ?? fail(notAnInteger));
}

/** Reads an integer of at least `min`. Throws `error` if the argument is anything else. */
export function integerAtLeast(min: number, args: Arguments, index: number, error: Reply): number {
  const value = args.integer(index);
  return value === undefined || value < min ? fail(error) : Number(value);
}

const notPositive = errorReply('ERR value is out of range, must be positive');

export const countAt = (args: Arguments, index: number): number =>
  integerAtLeast(0, args, index, notPositive);

const notNegatable = errorReply(
  `ERR value is out of range, value must between ${-integerMax} and ${integerMax}`,
);

/** Reads an integer whose negation also fits in 64 bits. */
export function negatableIntegerAt(args: Arguments, index: number): number {
  return args.integer(index) === integerMin ? fail(notNegatable) : integerAt(args, index);
}

/** Parses one of two `keywords`, and returns true for the second. Throws on any other word. */
export function isSecondKeyword(
  keywords: readonly string[],
  args: Arguments,
  index: number,
): boolean {
  const position = keywords.indexOf(args.keyword(index));
  return position < 0 ? fail(syntaxError) : position === 1;
}

/** The ranks `[from, to)`, where `from <= to`. */
export interface RankRange {
  readonly from: number;
  readonly to: number;
}

/** Converts Redis's inclusive indexes to a half-open range. Negative ones count from the end. */
export function rankRange(first: number, last: number, size: number): RankRange {
  const from = Math.min(size, first < 0 ? Math.max(0, size + first) : first);
  return { from, to: Math.max(from, Math.min(size, (last < 0 ? size + last : last) + 1)) };
}

export const noKeysError = errorReply('ERR numkeys should be greater than 0');
export const negativeLimitError = errorReply("ERR LIMIT can't be negative");
const noCountError = errorReply('ERR count should be greater than 0');

export interface MultiPop {
  /** The keys are the arguments from `firstKey` up to, but excluding, `keysEnd`. */
  readonly firstKey: number;
  readonly keysEnd: number;
  readonly isFromEnd: boolean;
  readonly count: number;
}

/** Parses LMPOP or ZMPOP, starting at the key count. `sides` are the keywords for the two ends. */
export function parseMultiPop(args: Arguments, index: number, sides: readonly string[]): MultiPop {
  const keysEnd = index + 1 + integerAtLeast(1, args, index, noKeysError);
  if (keysEnd >= args.count) fail(syntaxError);
  const isFromEnd = isSecondKeyword(sides, args, keysEnd);
  let count: number | undefined;
  for (let option = keysEnd + 1; option < args.count; option += 2) {
    if (count !== undefined || args.keyword(option) !== 'count' || option + 1 === args.count)
      fail(syntaxError);
    count = integerAtLeast(1, args, option + 1, noCountError);
  }
  return { firstKey: index + 1, keysEnd, isFromEnd, count: count ?? 1 };
}

const decimalPattern = /^[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?$/iu;
const hexPattern = /^([+-]?)0x(?=\.?[\da-f])([\da-f]*)(?:\.([\da-f]*))?(?:p([+-]?\d+))?$/iu;
export const infinityPattern = /^[+-]?inf(?:inity)?$/iu;

/** Parses the whole text as C's `strtod` does, which reads an empty text as 0. Rejects NaN. */
export function parseLenientDouble(text: string): number | undefined {
  if (text === '') return 0;
  const number = text.replace(/^[\t-\r ]+/u, '');
  if (decimalPattern.test(number)) return Number(number);
  if (infinityPattern.test(number)) return number.startsWith('-') ? -Infinity : Infinity;
  const [, sign, whole, fraction = '', exponent = '0'] = hexPattern.exec(number) ?? [];
  if (whole === undefined) return undefined;
  const digits = Number(`0x${whole}${fraction}`);
  const value = digits && digits * 2 ** (Number(exponent) - 4 * fraction.length);
  if (Number.isNaN(value)) return undefined;
  return sign === '-' ? -value : value;
}

/** Whether `text` overflowed or underflowed a double when it was parsed as `value`. */
export function isOutOfRange(text: string, value: number): boolean {
  if (value === 0) return /^[^ep]*[1-9]/iu.test(text);
  return !Number.isFinite(value) && !infinityPattern.test(text);
}

export function doubleAt(args: Arguments, index: number, error = notAFloat): number {
  const integer = args.integer(index);
  if (integer !== undefined) return Number(integer);
  const text = args.text(index);
  const value = /^[!-~]/u.test(text) ? parseLenientDouble(text) : undefined;
  return value === undefined || isOutOfRange(text, value) ? fail(error) : value;
}
