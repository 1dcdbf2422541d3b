/**
 * Powers, logarithms and trigonometry with the same results on every JavaScript engine.
 *
 * The language leaves the accuracy of its own functions open, and V8 has changed them between
 * releases. These functions sum power series in fixed-point integers and round once, so they also
 * agree with a good C library in nearly all cases.
 */
import { charge } from './meter.js';
import { decompose, scaleByPowerOfTwo } from './numbers.js';

/** The number of fractional bits in a fixed-point number. */
const fractionBits = 160n;
const fixedOne = 1n << fractionBits;
/** The precision of π, in bits, that is needed to reduce the largest double modulo π. */
const wideBits = 1280n;
/** For an x below this magnitude, sin x, tan x and similar functions round to x itself. */
const smallAngleMax = 1e-9;
const seriesSteps = 4000;

const multiply = (a: bigint, b: bigint): bigint => (a * b) / fixedOne;
const divide = (a: bigint, b: bigint): bigint => (a << fractionBits) / b;

function toFixed(value: number, precision = fractionBits): bigint {
  const [mantissa, exponent] = decompose(value);
  const magnitude = mantissa << (BigInt(exponent) + precision);
  return value < 0 ? -magnitude : magnitude;
}

const toDouble = (value: bigint, exponent = 0): number =>
  scaleByPowerOfTwo(Number(value), exponent - Number(fractionBits));

/** Sums the Taylor series of atanh x if `sign` is 1, or of atan x if `sign` is -1. */
function oddSeries(x: bigint, sign: bigint, unit = fixedOne): bigint {
  const factor = (sign * x * x) / unit;
  let sum = 0n;
  for (let term = x, n = 1n; term !== 0n; term = (term * factor) / unit, n += 2n) sum += term / n;
  return sum;
}

function once<T>(compute: () => T): () => T {
  let value: T | undefined;
  return () => (value ??= compute());
}

const ln2 = once(() => 2n * oddSeries(fixedOne / 3n, 1n));
/** π to `wideBits` bits, computed with Machin's formula. */
const widePi = once(() => {
  const unit = 1n << wideBits;
  return 16n * oddSeries(unit / 5n, -1n, unit) - 4n * oddSeries(unit / 239n, -1n, unit);
});
const pi = (): bigint => widePi() >> (wideBits - fractionBits);

function fixedLog(value: number): bigint {
  charge(seriesSteps);
  const [mantissa, exponent] = decompose(value);
  const width = mantissa.toString(2).length - 1;
  const x = mantissa << (fractionBits - BigInt(width));
  return 2n * oddSeries(divide(x - fixedOne, x + fixedOne), 1n) + BigInt(exponent + width) * ln2();
}

/** Returns `[m, k]` such that e^x = m * 2^k. */
function fixedExp(x: bigint): [bigint, number] {
  charge(seriesSteps);
  const rest = x % ln2();
  let sum = 0n;
  for (let term = fixedOne, n = 1n; term !== 0n; term = multiply(term, rest) / n++) sum += term;
  return [sum, Number(x / ln2())];
}

function roundedExp(x: bigint): number {
  const [mantissa, exponent] = fixedExp(x);
  return toDouble(mantissa, exponent);
}

export function exp(x: number): number {
  if (Number.isFinite(x)) return roundedExp(toFixed(x));
  return x < 0 ? 0 : x;
}

/** Returns the logarithm to `base`, or the natural logarithm if `base` is omitted. */
export function log(x: number, base?: number): number {
  if (x === 0) return -Infinity;
  if (x < 0 || !Number.isFinite(x)) return x < 0 ? Number.NaN : x;
  return toDouble(base === undefined ? fixedLog(x) : divide(fixedLog(x), fixedLog(base)));
}

export function pow(x: number, y: number): number {
  charge(8);
  if (y === 0 || x === 1) return 1;
  if (Number.isNaN(x) || Number.isNaN(y)) return Number.NaN;
  if (x === 2 && Number.isInteger(y)) return scaleByPowerOfTwo(1, y);
  if (y === 2) return x * x;
  const base = Math.abs(x);
  const sign = (x < 0 || Object.is(x, -0)) && Math.abs(y % 2) === 1 ? -1 : 1;
  if (base === 0 || base === Infinity || !Number.isFinite(y)) {
    if (base === 1) return 1;
    return sign * (base > 1 === y > 0 ? Infinity : 0);
  }
  if (x < 0 && !Number.isInteger(y)) return Number.NaN;
  if (y === 0.5) return Math.sqrt(x);
  if (Number.isSafeInteger(x) && Number.isInteger(y) && y > 0 && y <= 64) {
    charge(40 + 8 * y);
    return Number(BigInt(x) ** BigInt(y));
  }
  return sign * roundedExp(multiply(fixedLog(base), toFixed(y)));
}

/** Builds a trigonometric function. `combine` computes its result from sin x and cos x. */
function trigFunction(
  combine: (sine: bigint, cosine: bigint) => bigint,
  nearZero: (x: number) => number,
): (x: number) => number {
  return (x) => {
    if (!Number.isFinite(x)) return Number.NaN;
    if (Math.abs(x) < smallAngleMax) return nearZero(x);
    charge(2 * seriesSteps);
    const angle = (toFixed(x, wideBits) % (2n * widePi())) >> (wideBits - fractionBits);
    // Sum the Taylor series of e^(ix) in four parts, one for each of 1, i, -1 and -i.
    const sums = [0n, 0n, 0n, 0n];
    for (let term = fixedOne, n = 0; term !== 0n; term = multiply(term, angle) / BigInt(++n)) {
      sums[n % 4]! += term;
    }
    return toDouble(combine(sums[1]! - sums[3]!, sums[0]! - sums[2]!));
  };
}

const identity = <T>(x: T): T => x;
export const sin = trigFunction(identity, identity);
export const cos = trigFunction(
  (_, cosine) => cosine,
  () => 1,
);
export const tan = trigFunction(divide, identity);

function fixedSqrt(x: bigint): bigint {
  if (x === 0n) return 0n;
  let root = toFixed(Math.sqrt(toDouble(x)));
  for (let round = 0; round < 2; round++) root = (root + divide(x, root)) / 2n;
  return root;
}

/** Computes atan2(y, x) in fixed point. Requires y >= 0, and |x| and y of at most about 1. */
function fixedAngle(y: bigint, x: bigint): bigint {
  charge(2 * seriesSteps);
  if (x < 0n) return pi() - fixedAngle(y, -x);
  // Adding the radius to x halves the angle, which speeds up the series.
  let shiftedX = x;
  for (let round = 0; round < 3; round++)
    shiftedX += fixedSqrt(multiply(shiftedX, shiftedX) + multiply(y, y));
  return 8n * oddSeries(divide(y, shiftedX), -1n);
}

export function atan2(y: number, x: number): number {
  if (Number.isNaN(x) || Number.isNaN(y)) return Number.NaN;
  if (y < 0 || Object.is(y, -0)) return -atan2(-y, x);
  if (y === 0) return x < 0 || Object.is(x, -0) ? Math.PI : 0;
  if (x > 0 && y / x < smallAngleMax) return y / x;
  const largest = Math.max(y, Math.abs(x));
  const scaled = (value: number): bigint => {
    if (largest === Infinity) return Number.isFinite(value) ? 0n : toFixed(Math.sign(value));
    return toFixed(value, fractionBits - BigInt(decompose(largest)[1] + 52));
  };
  return toDouble(fixedAngle(scaled(y), scaled(x)));
}

const sqrtOneMinusSquare = (x: number): bigint =>
  fixedSqrt(fixedOne - multiply(toFixed(x), toFixed(x)));

export function asin(x: number): number {
  if (!(Math.abs(x) <= 1)) return Number.NaN;
  if (Math.abs(x) < smallAngleMax) return x;
  return Math.sign(x) * toDouble(fixedAngle(toFixed(Math.abs(x)), sqrtOneMinusSquare(x)));
}

export function acos(x: number): number {
  return Math.abs(x) <= 1 ? toDouble(fixedAngle(sqrtOneMinusSquare(x), toFixed(x))) : Number.NaN;
}

/** Returns `[s, c, k]` such that sinh |x| = s * 2^k and cosh |x| = c * 2^k. */
function hyperbolic(x: number): [bigint, bigint, number] {
  const [mantissa, exponent] = fixedExp(toFixed(Math.min(Math.abs(x), 1000)));
  const inverse = divide(fixedOne, mantissa) >> BigInt(2 * exponent);
  return [mantissa - inverse, mantissa + inverse, exponent - 1];
}

export function sinh(x: number): number {
  if (!(Math.abs(x) >= smallAngleMax)) return x;
  const [sine, , exponent] = hyperbolic(x);
  return Math.sign(x) * toDouble(sine, exponent);
}

export function cosh(x: number): number {
  if (Number.isNaN(x)) return x;
  const [, cosine, exponent] = hyperbolic(x);
  return toDouble(cosine, exponent);
}

export function tanh(x: number): number {
  if (!(Math.abs(x) >= smallAngleMax)) return x;
  const [sine, cosine] = hyperbolic(x);
  return Math.sign(x) * toDouble(divide(sine, cosine));
}
