/** Lua's basic functions, except those that access files, environments or the garbage collector. */
import { fail, failInLibrary, LuaError, positionPrefix, thread } from '../callStack.js';
import { Closure } from '../closure.js';
import { compile, compileStepsPerByte } from '../compiler.js';
import { LuaSyntaxError } from '../lexer.js';
import { allocate, charge, descend, meter, pin, StringBuilder, shortStringMax } from '../meter.js';
import {
  assertWritable,
  callFromLibrary,
  metamethodOf,
  metatableOf,
  rawEquals,
  rawSet,
  toNumber,
  toText,
} from '../operators.js';
import { Continuation } from '../pausing.js';
import { firstOf, isTrue, listOf, type Results, Table, typeOf, type Value } from '../values.js';
import {
  anyAt,
  Builtin,
  failOnArgument,
  functionAt,
  type Implementation,
  int32At,
  stackSlotsMax,
  stringAt,
  tableAt,
  untilZero,
} from './builtin.js';

/** The number of JavaScript stack frames needed to compile the most deeply nested chunk. */
const compilerFrames = 2000;

type OnError = (error: Value) => Value;

/** Calls a function as `pcall` does. Returns `[true, ...results]` or `[false, onError(error)]`. */
function protectedCall(
  callee: Value,
  args: Value[],
  onError: OnError,
  continuation?: Continuation,
): Value[] {
  const { frame, nativeCalls } = thread;
  const { depth } = meter;
  try {
    const results = listOf(callFromLibrary(callee, args, continuation));
    charge(results.length);
    return [true, ...results];
  } catch (error) {
    if (!(error instanceof LuaError)) throw error;
    // Charge for each unwound frame, because unwinding the JavaScript stack is slow.
    charge(400 + 40 * (meter.depth - depth));
    thread.frame = frame;
    thread.nativeCalls = nativeCalls;
    meter.depth = depth;
    return [false, onError(error.value)];
  }
}

/** Returns the function that continues a protected call in which the script has paused. */
function continuationOf(onError: OnError, handler?: Value): Continuation {
  const continuation: Continuation = new Continuation(
    () => protectedCall(undefined, [], onError, continuation),
    handler,
  );
  return continuation;
}

const pcallContinuation = continuationOf(messageOf);

/** Redis's `pcall` turns the error table of a failed `redis.call` into its message. */
function messageOf(error: Value): Value {
  const message = error instanceof Table ? error.get('err') : undefined;
  return typeof message === 'string' || typeof message === 'number' ? message : error;
}

function xpcall(args: Value[]): Results {
  const handler = anyAt(args, 1);
  const onError: OnError = (error) =>
    protectedCall(handler, [error], () => 'error in error handling')[1];
  return protectedCall(args[0], [], onError, continuationOf(onError, handler));
}

function raise(args: Value[]): never {
  const level = int32At(args, 1, 1);
  const text = level > 0 ? toText(args[0]) : undefined;
  if (text === undefined) throw new LuaError(args[0]);
  allocate(text.length);
  if (text.length > shortStringMax) pin(text.length);
  throw new LuaError(positionPrefix(level) + text);
}

function next(args: Value[]): Results {
  const table = tableAt(args, 0);
  const previous = args[1] === undefined ? -1 : table.positionOf(args[1]);
  if (previous < 0 && args[1] !== undefined) failInLibrary("invalid key to 'next'");
  const position = table.seek(previous + 1);
  return position < 0 ? undefined : [table.keyAt(position), table.valueAt(position)];
}

const pairsIterator = new Builtin(next);
const ipairsIterator = new Builtin((args) => {
  const position = int32At(args, 1) + 1;
  const value = tableAt(args, 0).get(position);
  return value === undefined ? [] : [position, value];
});

function select(args: Value[]): Results {
  if (typeof args[0] === 'string' && args[0].startsWith('#')) return args.length - 1;
  const position = int32At(args, 0);
  const start = position < 0 ? args.length + position : position;
  return start < 1 ? failOnArgument(0, 'index out of range') : args.slice(start);
}

function unpack(args: Value[]): Results {
  const table = tableAt(args, 0);
  const first = int32At(args, 1, 1);
  const last = args[2] === undefined ? table.length : int32At(args, 2);
  if (last - first + 1 + args.length > stackSlotsMax) fail('too many results to unpack');
  const values: Value[] = [];
  for (let i = first; i <= last; i++) values.push(table.get(i));
  charge(values.length);
  return values;
}

function tonumber(args: Value[]): Results {
  const base = int32At(args, 1, 10);
  if (base === 10) return toNumber(anyAt(args, 0));
  const text = untilZero(stringAt(args, 0));
  if (base < 2 || base > 36) failOnArgument(1, 'base out of range');
  charge(40 + 8 * text.length);
  const [, sign, word] = /^[ \t-\r]*([+-]?)([\da-z]+)[ \t-\r]*$/i.exec(text) ?? [];
  if (word === undefined) return undefined;
  const limit = 2n ** 64n;
  let value = 0n;
  for (const character of base === 16 ? word.replace(/^0x(?=.)/i, '') : word) {
    const digit = Number.parseInt(character, base);
    if (Number.isNaN(digit)) return undefined;
    if (value < limit) value = value * BigInt(base) + BigInt(digit);
  }
  // As in C's `strtoul`, large numbers saturate and negative ones wrap around.
  return Number(value >= limit ? limit : BigInt.asUintN(64, sign === '-' ? -value : value));
}

function tostring(args: Value[]): Results {
  const value = anyAt(args, 0);
  const handler = metamethodOf(value, '__tostring');
  if (handler !== undefined) return firstOf(callFromLibrary(handler, [value]));
  if (typeof value !== 'object') return toText(value) ?? String(value ?? 'nil');
  // Addresses would differ between servers, so objects are numbered in order of appearance.
  const numbers = (thread.objectNumbers ??= new Map());
  allocate(512);
  if (!numbers.has(value)) numbers.set(value, numbers.size + 1);
  return `${typeOf(value)}: 0x${numbers.get(value)!.toString(16).padStart(8, '0')}`;
}

function setmetatable(args: Value[]): Results {
  const table = tableAt(args, 0);
  const metatable = args[1];
  if (args.length < 2 || !(metatable === undefined || metatable instanceof Table)) {
    failOnArgument(1, 'nil or table expected');
  }
  if (metamethodOf(table, '__metatable') !== undefined) fail('cannot change a protected metatable');
  assertWritable(table, failInLibrary);
  table.metatable = metatable;
  return table;
}

function chunkNameOf(name: string): string {
  if (name.startsWith('=')) return name.slice(1, 60);
  if (name.startsWith('@')) return name.length > 53 ? `...${name.slice(-52)}` : name.slice(1);
  const start = name.slice(0, 43).split(/[\r\n]/u, 1)[0]!;
  return `[string "${start}${start.length < name.length ? '...' : ''}"]`;
}

function loadChunk(source: string, name: string): Results {
  charge(1000 + compileStepsPerByte * source.length);
  allocate(128 * source.length);
  pin(128 * source.length);
  descend(compilerFrames);
  meter.depth -= compilerFrames;
  try {
    return new Closure(compile(source, chunkNameOf(untilZero(name))), []);
  } catch (error) {
    if (!(error instanceof LuaSyntaxError)) throw error;
    return [undefined, error.message];
  }
}

function load(args: Value[]): Results {
  const reader = functionAt(args, 0);
  const source = new StringBuilder();
  for (;;) {
    const [isRead, part = ''] = protectedCall(reader, [], (error) => error);
    if (!isTrue(isRead)) return [undefined, part];
    if (part === '') return loadChunk(source.build(), stringAt(args, 1, '=(load)'));
    const text = toText(part);
    if (text === undefined) {
      return [undefined, `${positionPrefix()}reader function must return a string`];
    }
    source.add(text);
  }
}

const allocatedKilobytes = (): number => (meter.bytesMax - meter.bytesLeft) / 1024;

function collectgarbage(args: Value[]): Results {
  const option = stringAt(args, 0, 'collect');
  if (option === 'count') return allocatedKilobytes();
  if (option === 'step') return true;
  if (['collect', 'stop', 'restart', 'setpause', 'setstepmul'].includes(option)) return 0;
  return failOnArgument(0, `invalid option '${option}'`);
}

export const baseFunctions: Readonly<Record<string, Implementation | Value>> = {
  _VERSION: 'Lua 5.1',
  assert: (args) =>
    isTrue(anyAt(args, 0)) ? args : fail(untilZero(stringAt(args, 1, 'assertion failed!'))),
  collectgarbage,
  error: raise,
  gcinfo: () => Math.floor(allocatedKilobytes()),
  getmetatable: (args) => metamethodOf(anyAt(args, 0), '__metatable') ?? metatableOf(args[0]),
  ipairs: (args) => [ipairsIterator, tableAt(args, 0), 0],
  load,
  loadstring: (args) => loadChunk(stringAt(args, 0), stringAt(args, 1, stringAt(args, 0))),
  next,
  pairs: (args) => [pairsIterator, tableAt(args, 0), undefined],
  pcall: (args) => protectedCall(anyAt(args, 0), args.slice(1), messageOf, pcallContinuation),
  rawequal: (args) => rawEquals(anyAt(args, 0), anyAt(args, 1)),
  rawget: (args) => tableAt(args, 0).get(anyAt(args, 1)),
  rawset(args) {
    const table = tableAt(args, 0);
    rawSet(table, anyAt(args, 1), anyAt(args, 2), failInLibrary);
    return table;
  },
  select,
  setmetatable,
  tonumber,
  tostring,
  type: (args) => typeOf(anyAt(args, 0)),
  unpack,
  xpcall,
};
