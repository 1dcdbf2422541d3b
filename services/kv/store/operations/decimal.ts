/**
 * Exact decimal arithmetic for INCRBYFLOAT, so that 0.1 + 0.2 is 0.3 on every server. Redis uses
 * `long double` and prints 17 decimal places.
 */
import { latin1 } from '../latin1.js';

/** The value `digits / 10^places`. */
export interface Decimal {
  readonly digits: bigint;
  readonly places: number;
}

const pattern = /^([+-]?)(\d*)\.?(\d*)(?:e([+-]?\d{1,5}))?$/iu;
/** Redis also rejects longer numbers. */
const textMax = 5 * 1024;
/** The largest decimal exponent of a `long double`. */
const powerMax = 4932;
const placesMax = 17;

/** Parses the bytes from `start` to `end`. Returns undefined if they are not a valid number. */
export function parseDecimal(
  bytes: Uint8Array,
  start = 0,
  end = bytes.length,
): Decimal | undefined {
  if (end - start > textMax) return undefined;
  const [, sign, whole = '', fraction = '', exponent = '0'] =
    pattern.exec(latin1(bytes, start, end)) ?? [];
  if (whole === '' && fraction === '') return undefined;
  const power = Number(exponent);
  if (Math.abs(power) > powerMax) return undefined;
  const digits = BigInt(whole + fraction) * (sign === '-' ? -1n : 1n);
  const places = fraction.length - power;
  return places >= 0 ? { digits, places } : { digits: digits * 10n ** BigInt(-places), places: 0 };
}

/** Returns the sum without trailing zeros, or undefined if it is too large. */
export function addDecimals(left: Decimal, right: Decimal): string | undefined {
  const places = Math.max(left.places, right.places);
  const scaled = ({ digits, places: own }: Decimal) => digits * 10n ** BigInt(places - own);
  const sum = rounded(scaled(left) + scaled(right), places);
  const shown = Math.min(places, placesMax);
  const text = String(sum < 0n ? -sum : sum).padStart(shown + 1, '0');
  const point = text.length - shown;
  if (point > powerMax) return undefined;
  const fraction = text.slice(point).replace(/0+$/u, '');
  const sign = sum < 0n ? '-' : '';
  return `${sign}${text.slice(0, point)}${fraction === '' ? '' : `.${fraction}`}`;
}

/** Rounds to `placesMax` decimal places, with halves away from zero. */
function rounded(digits: bigint, places: number): bigint {
  if (places <= placesMax) return digits;
  const unit = 10n ** BigInt(places - placesMax);
  const half = digits < 0n ? -unit / 2n : unit / 2n;
  return (digits + half) / unit;
}
