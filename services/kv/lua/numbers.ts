/** Converts between numbers and text, with the results of C's `printf` and `strtod`. */
import { charge } from './meter.js';

const scratch = new DataView(new ArrayBuffer(8));

/** Returns `[mantissa, exponent]` such that `abs(value) = mantissa * 2^exponent`. */
export function decompose(value: number): [bigint, number] {
  scratch.setFloat64(0, Math.abs(value));
  const biasedExponent = scratch.getUint16(0) >> 4;
  const fraction = BigInt.asUintN(52, scratch.getBigUint64(0));
  return biasedExponent === 0 ? [fraction, -1074] : [fraction | (1n << 52n), biasedExponent - 1075];
}

/** Returns `value * 2^exponent`. */
export function scaleByPowerOfTwo(value: number, exponent: number): number {
  let result = value;
  // Apply the exponent in parts of at most 1,000, smallest first, so that only the last can round.
  for (let remaining = Math.max(-2200, Math.min(2200, exponent)); remaining !== 0;) {
    const part = remaining % 1000 || Math.sign(remaining) * 1000;
    scratch.setUint32(0, (part + 1023) << 20);
    scratch.setUint32(4, 0);
    result *= scratch.getFloat64(0);
    remaining -= part;
  }
  return result;
}

/** Returns the digits of `abs(value) * 10^decimals`, rounded to an integer with ties to even. */
function scaledDigits(value: number, decimals: number): string {
  const [mantissa, exponent] = decompose(value);
  charge(150 + Math.abs(exponent) + 4 * Math.abs(decimals));
  const power = 10n ** BigInt(Math.abs(decimals));
  const numerator = (mantissa << BigInt(Math.max(exponent, 0))) * (decimals > 0 ? power : 1n);
  const denominator = (decimals < 0 ? power : 1n) << BigInt(Math.max(-exponent, 0));
  const quotient = numerator / denominator;
  const excess = 2n * (numerator % denominator) - denominator;
  return String(excess > 0n || (excess === 0n && quotient % 2n === 1n) ? quotient + 1n : quotient);
}

/** Rounds to `count` significant digits. Returns the digits and the number's decimal exponent. */
function significantDigits(value: number, count: number): [string, number] {
  if (value === 0) return ['0'.repeat(count), 0];
  const text = value.toExponential(30);
  const exponent = Number(text.slice(text.indexOf('e') + 1));
  const digits = scaledDigits(value, count - 1 - exponent);
  return [digits.slice(0, count), exponent + digits.length - count];
}

function withPoint(whole: string, fraction: string, keepsPoint: boolean): string {
  return fraction === '' && !keepsPoint ? whole : `${whole}.${fraction}`;
}

const exponentSuffix = (exponent: number): string =>
  `e${exponent < 0 ? '-' : '+'}${String(Math.abs(exponent)).padStart(2, '0')}`;

/**
 * Formats a number as `%.<precision><style>` does; `isAlternate` is the flag `#`. JavaScript hides
 * the sign of NaN, so every NaN prints as `0/0` does on x86.
 */
export function formatFloat(
  value: number,
  style: 'e' | 'f' | 'g',
  precision: number,
  isAlternate = false,
): string {
  if (Number.isNaN(value)) return '-nan';
  const sign = value < 0 || Object.is(value, -0) ? '-' : '';
  if (!Number.isFinite(value)) return `${sign}inf`;
  if (style === 'f') {
    const digits = scaledDigits(value, precision).padStart(precision + 1, '0');
    const point = digits.length - precision;
    return sign + withPoint(digits.slice(0, point), digits.slice(point), isAlternate);
  }
  const count = style === 'e' ? precision + 1 : Math.max(precision, 1);
  const [digits, exponent] = significantDigits(value, count);
  const isScientific = style === 'e' || exponent < -4 || exponent >= count;
  const padded = isScientific || exponent >= 0 ? digits : '0'.repeat(-exponent) + digits;
  const point = isScientific ? 1 : Math.max(exponent, 0) + 1;
  let fraction = padded.slice(point);
  if (style === 'g' && !isAlternate) fraction = fraction.replace(/0+$/u, '');
  const suffix = isScientific ? exponentSuffix(exponent) : '';
  return sign + withPoint(padded.slice(0, point), fraction, isAlternate) + suffix;
}

/** Formats a number with `precision` significant digits (at most 17). `tostring` uses 14. */
export function numberToString(value: number, precision = 14): string {
  charge(12);
  const isShort = Number.isSafeInteger(value) && !Object.is(value, -0);
  const text = isShort ? String(value) : '';
  return isShort && text.length <= precision ? text : formatFloat(value, 'g', precision);
}

const decimalPattern = /[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?/iy;
const hexPattern = /([+-]?)0x(?=\.?[\da-f])([\da-f]*)(?:\.([\da-f]*))?(?:p([+-]?\d+))?/iy;
const infOrNanPattern = /([+-]?)(?:(inf(?:inity)?)|nan)/iy;

function matchAt(pattern: RegExp, text: string, offset: number): RegExpExecArray | null {
  pattern.lastIndex = offset;
  return pattern.exec(text);
}

/** Parses the longest number at `offset`. Returns `[value, endOffset]`, or undefined if none. */
export function readNumber(text: string, offset: number): [number, number] | undefined {
  const hex = matchAt(hexPattern, text, offset);
  if (hex !== null) {
    const [all, sign, whole = '', fraction = '', exponent = '0'] = hex;
    const digits = (whole + fraction).replace(/^0+/u, '');
    const keptDigits = digits.slice(0, 32);
    const shift = Number(exponent) + 4 * (digits.length - keptDigits.length - fraction.length);
    const value = scaleByPowerOfTwo(Number(BigInt(`0x0${keptDigits}`)), shift);
    return [sign === '-' ? -value : value, offset + all.length];
  }
  const decimal = matchAt(decimalPattern, text, offset)?.[0];
  if (decimal !== undefined) return [Number(decimal), offset + decimal.length];
  const word = matchAt(infOrNanPattern, text, offset);
  if (word === null) return undefined;
  const value = word[2] === undefined ? Number.NaN : Infinity;
  return [word[1] === '-' ? -value : value, offset + word[0].length];
}

export const isSpace = (code: number): boolean => code === 32 || (code >= 9 && code <= 13);

/** Parses a number with optional surrounding spaces. As in C, a zero byte ends the string. */
export function stringToNumber(text: string): number | undefined {
  charge(30 + text.length);
  let offset = 0;
  while (isSpace(text.charCodeAt(offset))) offset++;
  const found = readNumber(text, offset);
  if (found === undefined) return undefined;
  offset = found[1];
  while (isSpace(text.charCodeAt(offset))) offset++;
  return offset === text.length || text[offset] === '\0' ? found[0] : undefined;
}

const twoToThe63 = 9_223_372_036_854_775_808;

/** Truncates to a signed 64-bit integer. As on x86, a number out of range becomes the minimum. */
export function toInt64(value: number): number {
  return Math.abs(value) < twoToThe63 ? Math.trunc(value) + 0 : -twoToThe63;
}

/** Truncates to an unsigned 64-bit integer. Negative numbers wrap around. */
export function toUint64(value: number): bigint {
  if (value >= twoToThe63) return value < 2 * twoToThe63 ? BigInt(value) : 0n;
  return BigInt.asUintN(64, BigInt(toInt64(value)));
}
