/** The `bit` library (LuaBitOp): operations on signed 32-bit integers. */
import { charge } from '../meter.js';
import type { Table, Value } from '../values.js';
import { library, numberAt } from './builtin.js';

const scratch = new DataView(new ArrayBuffer(8));
/** 2^52 + 2^51. Adding this to a double leaves the rounded integer in the low bits of the sum. */
const roundingBias = 6_755_399_441_055_744;

function bitsAt(args: readonly Value[], index: number): number {
  const value = numberAt(args, index);
  if (Number.isNaN(value)) return 0;
  scratch.setFloat64(0, value + roundingBias);
  return scratch.getInt32(4);
}

const variadicOperation = (combine: (a: number, b: number) => number) => (args: Value[]) => {
  let result = bitsAt(args, 0);
  for (let i = args.length - 1; i > 0; i--) result = combine(result, bitsAt(args, i));
  return result;
};

const shiftOperation = (shift: (bits: number, count: number) => number) => (args: Value[]) =>
  shift(bitsAt(args, 0), bitsAt(args, 1) & 31) | 0;

function tohex(args: Value[]): string {
  const digits = (bitsAt(args, 0) >>> 0).toString(16).padStart(8, '0');
  const count = args.length < 2 ? 8 : bitsAt(args, 1);
  charge(30);
  const text = digits.slice(8 - Math.min(Math.abs(count), 8));
  return count < 0 ? text.toUpperCase() : text;
}

export const bitLibrary = (): Table =>
  library({
    arshift: shiftOperation((bits, count) => bits >> count),
    band: variadicOperation((a, b) => a & b),
    bnot: (args) => ~bitsAt(args, 0),
    bor: variadicOperation((a, b) => a | b),
    bswap(args) {
      scratch.setInt32(0, bitsAt(args, 0));
      return scratch.getInt32(0, true);
    },
    bxor: variadicOperation((a, b) => a ^ b),
    lshift: shiftOperation((bits, count) => bits << count),
    rol: shiftOperation((bits, count) => (bits << count) | (bits >>> (32 - count))),
    ror: shiftOperation((bits, count) => (bits >>> count) | (bits << (32 - count))),
    rshift: shiftOperation((bits, count) => bits >>> count),
    tobit: (args) => bitsAt(args, 0),
    tohex,
  });
