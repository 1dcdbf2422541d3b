/** Lua's `math` library. */
import { fail } from '../callStack.js';
import * as real from '../deterministicMath.js';
import { charge, meter } from '../meter.js';
import { decompose, scaleByPowerOfTwo } from '../numbers.js';
import type { Results, Table, Value } from '../values.js';
import { Builtin, failOnArgument, int32At, library, numberAt } from './builtin.js';

const radiansPerDegree = Math.PI / 180;
const randomMax = 0x7fff_ffff;

/** The `lrand48` generator of POSIX. Redis uses it too, so equal seeds give equal numbers. */
export class RandomNumbers {
  #state: bigint | undefined;

  /** `entropy` provides the seed if the script does not call `math.randomseed`. */
  constructor(private readonly entropy: () => number) {}

  seed(seed: number): void {
    this.#state = (BigInt(seed >>> 0) << 16n) | 0x330en;
  }

  next(): number {
    charge(30);
    meter.hiddenStateUses++;
    if (this.#state === undefined) this.seed(this.entropy() * 0x1_0000_0000);
    this.#state = BigInt.asUintN(48, this.#state! * 0x5_deec_e66dn + 11n);
    return (Number(this.#state >> 17n) % randomMax) / randomMax;
  }
}

function random(args: Value[], fraction: number): number {
  if (args.length === 0) return fraction;
  if (args.length > 2) fail('wrong number of arguments');
  const low = args.length === 2 ? int32At(args, 0) : 1;
  const high = int32At(args, args.length - 1);
  if (low > high) failOnArgument(args.length - 1, 'interval is empty');
  return Math.floor(fraction * (high - low + 1)) + low;
}

function frexp(args: Value[]): Results {
  const value = numberAt(args, 0);
  if (value === 0 || !Number.isFinite(value)) return [value, 0];
  charge(60);
  const [mantissa, shift] = decompose(value);
  const exponent = shift + mantissa.toString(2).length;
  return [scaleByPowerOfTwo(value, -exponent), exponent];
}

function modf(args: Value[]): Results {
  const value = numberAt(args, 0);
  return [Math.trunc(value), Math.abs(value) === Infinity ? 1 / value : value % 1];
}

function minOrMax(args: Value[], sign: 1 | -1): number {
  let best = numberAt(args, 0);
  for (let i = 1; i < args.length; i++) {
    const value = numberAt(args, i);
    if (sign * value > sign * best) best = value;
  }
  return best;
}

const unary = (compute: (x: number) => number) => (args: Value[]) => compute(numberAt(args, 0));
const binary = (compute: (x: number, y: number) => number) => (args: Value[]) =>
  compute(numberAt(args, 0), numberAt(args, 1));

/** Builds the `math` table. `generator` returns the running script's random number generator. */
export function mathLibrary(generator: () => RandomNumbers): Table {
  const remainder = new Builtin(
    binary((x, y) => {
      // Computing a remainder takes longer the more the operands' exponents differ.
      charge(Math.abs(x / y) < 1e18 ? 8 : 500);
      return x % y;
    }),
  );
  return library({
    abs: unary(Math.abs),
    acos: unary(real.acos),
    asin: unary(real.asin),
    atan: unary((x) => real.atan2(x, 1)),
    atan2: binary(real.atan2),
    ceil: unary(Math.ceil),
    cos: unary(real.cos),
    cosh: unary(real.cosh),
    deg: unary((x) => x / radiansPerDegree),
    exp: unary(real.exp),
    floor: unary(Math.floor),
    fmod: remainder,
    frexp,
    huge: Infinity,
    ldexp: (args) => scaleByPowerOfTwo(numberAt(args, 0), int32At(args, 1)),
    log: unary(real.log),
    log10: unary((x) => real.log(x, 10)),
    max: (args) => minOrMax(args, 1),
    min: (args) => minOrMax(args, -1),
    mod: remainder,
    modf,
    pi: Math.PI,
    pow: binary(real.pow),
    rad: unary((x) => x * radiansPerDegree),
    random: (args) => random(args, generator().next()),
    randomseed(args) {
      generator().seed(int32At(args, 0));
      return [];
    },
    sin: unary(real.sin),
    sinh: unary(real.sinh),
    sqrt: unary(Math.sqrt),
    tan: unary(real.tan),
    tanh: unary(real.tanh),
  });
}
