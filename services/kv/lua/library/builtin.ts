/** Helpers to define Lua library functions and check their arguments, which are indexed from 0. */
import type { Steps } from '../../../../actors/applying/slicing.js';
import { fail, thread } from '../callStack.js';
import { charge } from '../meter.js';
import { toInt64 } from '../numbers.js';
import { toNumber, toText } from '../operators.js';
import { runSteps } from '../pausing.js';
import { LuaFunction, type Results, Table, typeOf, type Value } from '../values.js';

export type Implementation = (args: Value[]) => Results;

/** Lua 5.1's limit on the arguments plus results of one call of a library function. */
export const stackSlotsMax = 8000;

export class Builtin extends LuaFunction {
  constructor(private readonly implementation: Implementation) {
    super();
  }

  call(args: Value[]): Results {
    charge(2 + args.length);
    return this.implementation(args);
  }
}

/** Defines a function whose loop may be long. It must yield whenever `isPauseDue` says so. */
export const pausable =
  (start: (args: Value[]) => Steps<Results>): Implementation =>
  (args) =>
    runSteps(start(args));

/** Builds a library: a read-only table of functions and constants that all scripts share. */
export function library(members: Readonly<Record<string, Implementation | Value>>): Table {
  const table = new Table();
  for (const [name, member] of Object.entries(members)) {
    table.set(name, typeof member === 'function' ? new Builtin(member) : member);
  }
  table.isReadOnly = true;
  return table;
}

export function failOnArgument(index: number, message: string): never {
  const { callee = '?', isMethodCall } = thread.frame.site;
  const number = isMethodCall ? index : index + 1;
  if (isMethodCall && number === 0) fail(`calling '${callee}' on bad self (${message})`);
  return fail(`bad argument #${number} to '${callee}' (${message})`);
}

export function failOnType(args: readonly Value[], index: number, expected: string): never {
  const found = index < args.length ? typeOf(args[index]) : 'no value';
  return failOnArgument(index, `${expected} expected, got ${found}`);
}

export function anyAt(args: readonly Value[], index: number): Value {
  return index < args.length ? args[index] : failOnArgument(index, 'value expected');
}

export function tableAt(args: readonly Value[], index: number): Table {
  const value = args[index];
  return value instanceof Table ? value : failOnType(args, index, 'table');
}

export function functionAt(args: readonly Value[], index: number): LuaFunction {
  const value = args[index];
  return value instanceof LuaFunction ? value : failOnType(args, index, 'function');
}

export function stringAt(args: readonly Value[], index: number, fallback?: string): string {
  return toText(args[index] ?? fallback) ?? failOnType(args, index, 'string');
}

export function numberAt(args: readonly Value[], index: number, fallback?: number): number {
  return toNumber(args[index] ?? fallback) ?? failOnType(args, index, 'number');
}

/** Returns an argument as a 64-bit integer. */
export function integerAt(args: readonly Value[], index: number, fallback?: number): number {
  return toInt64(numberAt(args, index, fallback));
}

/** Returns an argument as a 32-bit integer. Larger numbers wrap around. */
export function int32At(args: readonly Value[], index: number, fallback?: number): number {
  return integerAt(args, index, fallback) | 0;
}

/** Returns the text before the first zero byte, which is all that a C function sees. */
export function untilZero(text: string): string {
  charge(text.length >> 5);
  const end = text.indexOf('\0');
  return end < 0 ? text : text.slice(0, end);
}
