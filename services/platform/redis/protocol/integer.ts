/**
 * Parses and adds signed 64-bit decimal integers. Parsing is as strict as in Redis: no plus sign,
 * leading zeros, whitespace or overflow. Values beyond the safe range of a double are bigints.
 */
import { latin1 } from './latin1.js';

export const integerMax = 2n ** 63n - 1n;
export const integerMin = -(2n ** 63n);

const asciiZero = 0x30;
const asciiNine = 0x39;
const asciiMinus = 0x2d;
/** The number of decimal digits that a double always holds exactly. */
const exactDigits = 15;
/** An integer with more decimal digits than this exceeds 64 bits. */
const digitsMax = 19;

/** Parses the bytes from `start` to `end`. Returns undefined if they are not a valid integer. */
export function parseInteger(
  bytes: Uint8Array,
  start = 0,
  end = bytes.length,
): number | bigint | undefined {
  const isNegative = bytes[start] === asciiMinus && end > start;
  const firstDigit = isNegative ? start + 1 : start;
  const digitCount = end - firstDigit;
  if (digitCount < 1 || digitCount > digitsMax) return undefined;
  if (bytes[firstDigit] === asciiZero) return digitCount === 1 && !isNegative ? 0 : undefined;
  let value = 0;
  for (let offset = firstDigit; offset < end; offset++) {
    const byte = bytes[offset]!;
    if (byte < asciiZero || byte > asciiNine) return undefined;
    value = value * 10 + (byte - asciiZero);
  }
  if (digitCount <= exactDigits) return isNegative ? -value : value;
  const exact = BigInt(latin1(bytes, start, end));
  return exact > integerMax || exact < integerMin ? undefined : toNumberIfSafe(exact);
}

/** Returns the sum, or undefined on 64-bit overflow. */
export function addIntegers(
  left: number | bigint,
  right: number | bigint,
): number | bigint | undefined {
  if (typeof left === 'number' && typeof right === 'number') {
    const sum = left + right;
    if (Number.isSafeInteger(sum)) return sum;
  }
  const exact = BigInt(left) + BigInt(right);
  return exact > integerMax || exact < integerMin ? undefined : toNumberIfSafe(exact);
}

function toNumberIfSafe(exact: bigint): number | bigint {
  const value = Number(exact);
  return Number.isSafeInteger(value) ? value : exact;
}
