/** The call stack of the running script, and the errors that refer to it. */
import { charge } from './meter.js';
import type { LuaFunction, Results, Table, Value } from './values.js';

/** A position in a script at which a call or an error can occur. */
export interface Site {
  /** The name of the chunk in messages, such as `user_script`. */
  readonly chunk: string;
  /** The line number in the script, or -1 outside Lua code. */
  readonly line: number;
  /** The number of JavaScript stack frames between the start of the function and this site. */
  readonly nesting: number;
  /** The name of the function that is called here, for error messages about its arguments. */
  readonly callee?: string | undefined;
  readonly isMethodCall?: boolean;
}

/** A local variable that a closure has captured. */
export interface Cell {
  value: Value;
}

export const nativeSite: Site = { chunk: '[C]', line: -1, nesting: 0 };

/** A stack frame of a Lua function, or of a library function that calls other functions. */
export class Frame {
  site = nativeSite;
  /** The results of `return`, or the arguments of a tail call. */
  results: Results = undefined;
  tailCallee: Value = undefined;
  /** Whether a tail call created this frame, in place of the caller's frame. */
  isTailCall = false;
  /** The call or block of this function in which the script has paused; see `pausing.ts`. */
  point = 0;

  constructor(
    readonly caller: Frame | undefined,
    /** The function that continues this frame after a pause. */
    readonly owner?: LuaFunction,
    readonly slots: (Value | Cell | Value[])[] = [],
    readonly upvalues: readonly Cell[] = [],
    readonly varargs: readonly Value[] = [],
  ) {}
}

/** The interpreter's global state for the running script. It is reset before each run. */
export const thread: {
  frame: Frame;
  globals: Table | undefined;
  stringMetatable: Table | undefined;
  /** The number that `tostring` shows for each object, in place of a memory address. */
  objectNumbers: Map<Value, number> | undefined;
  /** The number of calls in progress that cannot be resumed, such as those of metamethods. */
  nativeCalls: number;
  /** Whether the script is returning to the point where it paused. */
  isResuming: boolean;
} = {
  frame: new Frame(undefined),
  globals: undefined,
  stringMetatable: undefined,
  objectNumbers: undefined,
  nativeCalls: 0,
  isResuming: false,
};

/** An error that `pcall` catches. It does not extend `Error`, as stack traces are expensive. */
export class LuaError implements Error {
  readonly name = 'LuaError';
  readonly message = 'a script raised an error';

  constructor(readonly value: Value) {}
}

/** Returns `chunk:line: ` for the function `level` calls up the stack, or '' if it has no line. */
export function positionPrefix(level = 1): string {
  let frame: Frame | undefined = thread.frame;
  let remaining = level - 1;
  for (; frame !== undefined && remaining > 0; frame = frame.caller) {
    charge(1);
    remaining -= frame.isTailCall ? 2 : 1;
  }
  if (frame === undefined || remaining < 0 || frame.site.line < 0) return '';
  return `${frame.site.chunk}:${frame.site.line}: `;
}

/** Raises a Lua error whose message starts with the current position. */
export function fail(message: string): never {
  throw new LuaError(positionPrefix() + message);
}

/** Raises a Lua error without a position, for an operator that failed in a library function. */
export function failInLibrary(message: string): never {
  throw new LuaError(message);
}
