/**
 * An order-preserving encoding: two sort keys compare as strings like their values do. Numbers,
 * bigints and dates (as ms since 1970) share one scale, which comes before all texts.
 *
 * A key never contains `\0`. So a position, `<key>\0<address>`, sorts by value and then by address.
 * Clients and groups exchange keys and positions, so the encoding is part of the protocol.
 */

/** The strings for which `low <= string < high`. */
export type Interval = readonly [low: string, high: string];

export const allNumbers: Interval = ['a', 't'];
export const allTexts: Interval = ['t', 'u'];

/** A position has only this much of a key, which is 128 characters of a text. */
const keyLengthMax = 129;
/** With this offset, the exponent of each storable number has three digits in base 36. */
const exponentBias = 20_000;

export function textKeyOf(text: string): string {
  return `t${text.replaceAll('\x01', '\x01\x02').replaceAll('\0', '\x01\x01')}`;
}

/** Encodes the sign, the decimal exponent and the digits. Returns undefined for NaN. */
export function numberKeyOf(value: number | bigint): string | undefined {
  if (value === 0 || value === 0n) return 'c';
  if (typeof value === 'number' && !Number.isFinite(value))
    return Number.isNaN(value) ? undefined : value < 0 ? 'a' : 'e';
  const magnitude = value < 0 ? -value : value;
  let digits = String(magnitude);
  let exponent = digits.length - 1;
  if (typeof magnitude === 'number' && !Number.isSafeInteger(magnitude)) {
    const [mantissa, power] = magnitude.toExponential().split('e');
    [digits, exponent] = [mantissa!.replace('.', ''), Number(power)];
  }
  while (digits.endsWith('0')) digits = digits.slice(0, -1);
  if (value > 0) return `d${(exponentBias + exponent).toString(36)}${digits}`;
  // The final `~` is above all digits, so that -1 comes after -1.5.
  const complement = digits.replace(/\d/gu, (digit) => String(9 - Number(digit)));
  return `b${(exponentBias - exponent).toString(36)}${complement}~`;
}

/** Returns the key of the number that a text spells, if it spells one. */
export function numberKeyOfText(text: string): string | undefined {
  if (/^-?\d{1,10000}$/u.test(text)) return numberKeyOf(BigInt(text));
  return text.trim() === '' ? undefined : numberKeyOf(Number(text));
}

/** Returns the key of a value in its stored form, or undefined if the value has no order. */
export function sortKeyOf(stored: unknown): string | undefined {
  if (typeof stored === 'string' || typeof stored === 'boolean') return textKeyOf(String(stored));
  if (typeof stored === 'number') return numberKeyOf(stored);
  const { $date, $bigint, $number = $bigint } = Object(stored) as Record<string, unknown>;
  if (typeof $date === 'number') return numberKeyOf($date);
  return typeof $number === 'string' ? numberKeyOfText($number) : undefined;
}

/** Returns a bound above `key` and its positions, and below all greater keys. */
export const boundAbove = (key: string): string => `${key}\x01`;

export function positionOf(key: string, address: string): string {
  // `join` returns a flat string, which takes less memory than a concatenation.
  return [key.slice(0, keyLengthMax), address].join('\0');
}

export const addressAt = (position: string): string => position.slice(position.indexOf('\0') + 1);

/** Whether positions are too short to be compared with this bound. */
export const isLongBound = (bound: string): boolean => bound.length > keyLengthMax;

/** Returns the positions of an interval of keys. With a long bound, it includes some others. */
export function positionsOf([low, high]: Interval): Interval {
  const end = isLongBound(high) ? boundAbove(high.slice(0, keyLengthMax)) : high;
  return [low.slice(0, keyLengthMax), end];
}

export function precedes(a: string, b: string, isDescending = false): boolean {
  return isDescending ? a > b : a < b;
}
