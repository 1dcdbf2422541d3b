/**
 * Exact decimal arithmetic for INCRBYFLOAT, so that 0.1 + 0.2 is 0.3 on every server. Redis uses
 * `long double` and prints 17 decimal places.
 */

import { latin1 } from '../../../platform/redis/protocol/latin1.js';
import { charge } from '../../../platform/redis/protocol/workMeter.js';

/** A decimal number whose value is `digits / 10^places`. */
export interface Decimal {
  readonly digits: bigint;
  readonly places: number;
}

const decimalPattern = /^([+-]?)(\d*)(?:\.(\d*))?(?:e([+-]?\d{1,5}))?$/iu;
/** Maximum length of a number's text. Redis also rejects longer numbers. */
const decimalLengthMax = 5 * 1024;
/** The largest decimal exponent of a `long double`. */
const exponentMax = 4932;
const placesMax = 17;
/** The metered cost of parsing a number, adding it, and printing the sum. */
const numberSteps = 60;
const stepsPerDigit = 8;

/** Parses the bytes from `start` to `end`. Returns undefined if they are not a valid number. */
export function parseDecimal(
  bytes: Uint8Array,
  start = 0,
  end = bytes.length,
): Decimal | undefined {
  if (end - start > decimalLengthMax) return undefined;
  const [, sign, integerPart = '', fraction = '', exponent = '0'] =
    decimalPattern.exec(latin1(bytes, start, end)) ?? [];
  if (integerPart === '' && fraction === '') return undefined;
  const power = Number(exponent);
  if (Math.abs(power) > exponentMax) return undefined;
  charge(numberSteps + stepsPerDigit * (end - start + Math.abs(power)));
  const digits = BigInt(integerPart + fraction) * (sign === '-' ? -1n : 1n);
  const places = fraction.length - power;
  return places >= 0 ? { digits, places } : { digits: digits * 10n ** BigInt(-places), places: 0 };
}

/**
 * Returns the sum as text without trailing zeros after the point, or undefined if it is too large.
 */
export function addDecimals(left: Decimal, right: Decimal): string | undefined {
  const places = Math.max(left.places, right.places);
  const scaledDigits = ({ digits, places: ownPlaces }: Decimal) =>
    digits * 10n ** BigInt(places - ownPlaces);
  const sum = roundDigits(scaledDigits(left) + scaledDigits(right), places);
  const shownPlaces = Math.min(places, placesMax);
  const text = String(sum < 0n ? -sum : sum).padStart(shownPlaces + 1, '0');
  const pointIndex = text.length - shownPlaces;
  if (pointIndex > exponentMax) return undefined;
  const fraction = text.slice(pointIndex).replace(/0+$/u, '');
  const sign = sum < 0n ? '-' : '';
  return `${sign}${text.slice(0, pointIndex)}${fraction === '' ? '' : `.${fraction}`}`;
}

/**
 * Rounds an increment to as many decimal places as a sum has. Adding the increment and then
 * subtracting it therefore restores the old value.
 */
export function roundedIncrement({ digits, places }: Decimal): Decimal {
  return { digits: roundDigits(digits, places), places: Math.min(places, placesMax) };
}

/** Rounds to `placesMax` decimal places, with halves away from zero. */
function roundDigits(digits: bigint, places: number): bigint {
  if (places <= placesMax) return digits;
  const unit = 10n ** BigInt(places - placesMax);
  const half = digits < 0n ? -unit / 2n : unit / 2n;
  return (digits + half) / unit;
}
