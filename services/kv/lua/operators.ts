/**
 * The general case of each operator: coercions, metamethods and errors. The compiler handles the
 * common cases inline, and records the current site before it calls one of these functions.
 *
 * A parameter named `…Name` describes an operand for messages, as in `local 'x'`.
 */
import { Frame, fail, thread } from './callStack.js';
import { pow } from './deterministicMath.js';
import { allocateString, charge, descend, meter } from './meter.js';
import { numberToString, stringToNumber } from './numbers.js';
import { pausedCallee, reenterFrame } from './pausing.js';
import type { ArithmeticOperator } from './syntax.js';
import { firstOf, isTrue, LuaFunction, type Results, Table, typeOf, type Value } from './values.js';

/** The longest chain of `__index` or `__newindex` tables. */
const indexChainMax = 100;
/** JavaScript stack frames between an operator or library function and the function it calls. */
const indirectCallFrames = 8;

export function metatableOf(value: Value): Table | undefined {
  if (value instanceof Table) return value.metatable;
  return typeof value === 'string' ? thread.stringMetatable : undefined;
}

export const metamethodOf = (value: Value, event: string): Value => metatableOf(value)?.get(event);

function failOnOperand(action: string, value: Value, name: string | undefined): never {
  const type = `a ${typeOf(value)} value`;
  return fail(`attempt to ${action} ${name === undefined ? type : `${name} (${type})`}`);
}

/** Calls a Lua value. `frames` is the number of JavaScript stack frames that the call adds. */
export function call(callee: Value, args: Value[], frames: number, calleeName?: string): Results {
  let target = callee;
  if (!(target instanceof LuaFunction)) {
    target = metamethodOf(callee, '__call');
    if (!(target instanceof LuaFunction)) failOnOperand('call', callee, calleeName);
    args.unshift(callee);
  }
  descend(frames);
  const results = target.call(args);
  meter.depth -= frames;
  return results;
}

/**
 * Calls a Lua value from a library function. That function takes one level of Lua's call stack. The
 * script may pause inside the call only if there is a `continuation`, which must repeat this call.
 */
export function callFromLibrary(callee: Value, args: Value[], continuation?: LuaFunction): Results {
  const { frame: caller, isResuming, nativeCalls } = thread;
  if (isResuming) reenterFrame();
  else {
    charge(10);
    thread.frame = new Frame(caller, continuation);
  }
  if (continuation === undefined) thread.nativeCalls++;
  const results = call(isResuming ? pausedCallee : callee, args, indirectCallFrames);
  thread.nativeCalls = nativeCalls;
  thread.frame = caller;
  return results;
}

function callMetamethod(handler: Value, args: Value[]): Value {
  charge(6);
  thread.nativeCalls++;
  const results = call(handler, args, indirectCallFrames + thread.frame.site.nesting);
  thread.nativeCalls--;
  return firstOf(results);
}

export function index(object: Value, key: Value, objectName?: string): Value {
  let current = object;
  for (let hops = 0; hops < indexChainMax; hops++) {
    const value = current instanceof Table ? current.get(key) : undefined;
    if (value !== undefined) return value;
    const handler = metamethodOf(current, '__index');
    if (handler instanceof LuaFunction) return callMetamethod(handler, [current, key]);
    if (handler === undefined) {
      if (current instanceof Table) return undefined;
      failOnOperand('index', current, hops === 0 ? objectName : undefined);
    }
    current = handler;
  }
  return fail('loop in gettable');
}

export function assertWritable(table: Table, raise = fail): void {
  if (table.isReadOnly) raise('Attempt to modify a readonly table');
}

export function rawSet(table: Table, key: Value, value: Value, raise = fail): void {
  assertWritable(table, raise);
  if (key === undefined) raise('table index is nil');
  if (Number.isNaN(key)) raise('table index is NaN');
  table.set(key, value);
}

export function setIndex(object: Value, key: Value, value: Value, objectName?: string): void {
  let current = object;
  for (let hops = 0; hops < indexChainMax; hops++) {
    const handler = metamethodOf(current, '__newindex');
    if (current instanceof Table && (handler === undefined || current.get(key) !== undefined)) {
      return rawSet(current, key, value);
    }
    if (handler === undefined) failOnOperand('index', current, hops === 0 ? objectName : undefined);
    if (handler instanceof LuaFunction) return void callMetamethod(handler, [current, key, value]);
    current = handler;
  }
  fail('loop in settable');
}

export function toNumber(value: Value): number | undefined {
  if (typeof value === 'number') return value;
  return typeof value === 'string' ? stringToNumber(value) : undefined;
}

/** Applies Lua's string coercion. Returns undefined unless the value is a string or a number. */
export function toText(value: Value): string | undefined {
  if (typeof value === 'string') return value;
  return typeof value === 'number' ? numberToString(value) : undefined;
}

type Operation = readonly [event: string, compute: (a: number, b: number) => number];

const operations: Readonly<Record<ArithmeticOperator | 'negate', Operation>> = {
  '+': ['__add', (a, b) => a + b],
  '-': ['__sub', (a, b) => a - b],
  '*': ['__mul', (a, b) => a * b],
  '/': ['__div', (a, b) => a / b],
  '%': ['__mod', (a, b) => a - Math.floor(a / b) * b],
  '^': ['__pow', pow],
  negate: ['__unm', (a) => -a],
};

export function arithmetic(
  operator: keyof typeof operations,
  left: Value,
  right: Value,
  leftName?: string,
  rightName?: string,
): Value {
  const [event, compute] = operations[operator];
  const a = toNumber(left);
  const b = toNumber(right);
  if (a !== undefined && b !== undefined) return compute(a, b);
  const handler = metamethodOf(left, event) ?? metamethodOf(right, event);
  if (handler !== undefined) return callMetamethod(handler, [left, right]);
  if (a === undefined) failOnOperand('perform arithmetic on', left, leftName);
  return failOnOperand('perform arithmetic on', right, rightName);
}

export function concat(left: Value, right: Value, leftName?: string, rightName?: string): Value {
  const a = toText(left);
  const b = toText(right);
  if (a !== undefined && b !== undefined) {
    allocateString(a.length + b.length);
    return a + b;
  }
  const handler = metamethodOf(left, '__concat') ?? metamethodOf(right, '__concat');
  if (handler !== undefined) return callMetamethod(handler, [left, right]);
  if (a === undefined) failOnOperand('concatenate', left, leftName);
  return failOnOperand('concatenate', right, rightName);
}

export function lengthOf(value: Value, name?: string): number {
  if (typeof value === 'string' || value instanceof Table) return value.length;
  return failOnOperand('get length of', value, name);
}

/** Calls the metamethod that both operands share. Returns undefined if they share none. */
function compareByMetamethod(left: Value, right: Value, event: string): boolean | undefined {
  const handler = metamethodOf(left, event);
  if (handler === undefined || !rawEquals(handler, metamethodOf(right, event))) return undefined;
  return isTrue(callMetamethod(handler, [left, right]));
}

export function rawEquals(left: Value, right: Value): boolean {
  if (typeof left === 'string' && typeof right === 'string') {
    if (left.length !== right.length) return false;
    charge(left.length >> 5);
  }
  return left === right;
}

export function equals(left: Value, right: Value): boolean {
  if (rawEquals(left, right)) return true;
  if (!(left instanceof Table && right instanceof Table)) return false;
  return compareByMetamethod(left, right, '__eq') ?? false;
}

/** Implements `<`, or `<=` if `orEqual` is set. Strings are ordered by their bytes. */
export function isLess(left: Value, right: Value, orEqual: boolean, raise = fail): boolean {
  if (typeof left === 'number' && typeof right === 'number') {
    return orEqual ? left <= right : left < right;
  }
  if (typeof left === 'string' && typeof right === 'string') {
    charge(2 + (Math.min(left.length, right.length) >> 3));
    return orEqual ? left <= right : left < right;
  }
  const [leftType, rightType] = [typeOf(left), typeOf(right)];
  if (leftType !== rightType) raise(`attempt to compare ${leftType} with ${rightType}`);
  const result = compareByMetamethod(left, right, orEqual ? '__le' : '__lt');
  if (result !== undefined) return result;
  const isGreater = orEqual ? compareByMetamethod(right, left, '__lt') : undefined;
  if (isGreater === undefined) raise(`attempt to compare two ${leftType} values`);
  return !isGreater;
}
