/**
 * The Lua 5.1 engine for Redis scripts: a compiler from source to closures, without `eval`.
 *
 * Every server runs a script when it applies the script's log entry, so a run must be a pure
 * function of the source, the arguments and the store's replies.
 *
 * Parts:
 * - `lexer.ts` and `parser.ts` build the tree of `syntax.ts`. `compiler.ts` and `expressions.ts`
 *   turn each node into a closure, and `closure.ts` calls the resulting functions.
 * - `values.ts` has tables, `operators.ts` coercions and metamethods, `callStack.ts` errors.
 * - `library/` has one file for each of Redis's libraries.
 * - `meter.ts` counts steps, memory and depth.
 *
 * Invariants:
 * - Nothing depends on the host. Tables are traversed in order of insertion, `tostring` shows no
 *   address, random numbers are seeded by the log entry, and `numbers.ts` and
 *   `deterministicMath.ts` compute with integers what JavaScript engines may round differently.
 * - Nothing survives a run. Compiled code has no state, and the globals and libraries that all
 *   runs share are read-only. A run costs the same whether or not its code was cached.
 * - A run is bounded. Every loop in the engine whose length a script controls charges the meter,
 *   and a script cannot catch the error of a limit. The depth is counted in frames of the host's
 *   stack, so the limit is reached long before that stack overflows.
 * - A script reaches nothing but its `ScriptHost`: tables are not JavaScript objects, so there is
 *   no path to a prototype or a constructor.
 *
 * Limits: there are no coroutines, environments (`setfenv`), bytecode, weak tables or finalizers.
 * The manual (`docs/redis-scripts.md`) lists all differences from Redis.
 */
import { errorReply, type Reply, replyType } from '../protocol/reply.js';
import { Frame, fail, LuaError, thread } from './callStack.js';
import { Closure, type Prototype } from './closure.js';
import { compile } from './compiler.js';
import { LuaSyntaxError } from './lexer.js';
import { baseFunctions } from './library/base.js';
import { bitLibrary } from './library/bit.js';
import { library, untilZero } from './library/builtin.js';
import { cjsonLibrary, JsonSettings } from './library/cjson.js';
import { cmsgpackLibrary } from './library/cmsgpack.js';
import { mathLibrary, RandomNumbers } from './library/math.js';
import { redisLibrary, type ScriptClient, type ScriptHost } from './library/redis.js';
import { lineReply, toReply } from './library/replies.js';
import { stringLibrary } from './library/string.js';
import { structLibrary } from './library/struct.js';
import { tableLibrary } from './library/table.js';
import { allocatedBytesMax, LimitExceeded, meter, resetMeter } from './meter.js';
import { callFromLibrary, toText } from './operators.js';
import { firstOf, Table, type Value } from './values.js';

export { compileStepsPerByte } from './compiler.js';
export type { Prototype as CompiledScript, ScriptHost };

export interface ScriptInput {
  /** The script's SHA-1, for error messages. */
  readonly sha: string;
  readonly keys: readonly string[];
  readonly args: readonly string[];
  readonly stepsMax: number;
}

export interface ScriptOutcome {
  readonly reply: Reply;
  readonly steps: number;
  /** Whether the script was aborted for exceeding a limit. The reply is then an error. */
  readonly isAborted: boolean;
}

interface Run extends ScriptClient {
  readonly json: JsonSettings;
  readonly random: RandomNumbers;
}

const chunkName = 'user_script';
let currentRun: Run | undefined;

/** Compiles a script, given as one character per byte. Returns the code, or an error reply. */
export function compileScript(source: string): Prototype | Reply {
  try {
    return compile(source, chunkName);
  } catch (error) {
    if (!(error instanceof LuaSyntaxError)) throw error;
    resetMeter(Infinity);
    const message = `ERR Error compiling script (new function): ${error.message}`;
    return lineReply(replyType.error, message);
  }
}

/** Runs a script. Only exceptions from `host` propagate; Lua errors become an error reply. */
export function runScript(code: Prototype, input: ScriptInput, host: ScriptHost): ScriptOutcome {
  const { sha, stepsMax } = input;
  const globals = (thread.globals ??= createGlobals());
  const run: Run = {
    host,
    version: 2,
    json: new JsonSettings(),
    random: new RandomNumbers(() => host.random()),
  };
  currentRun = run;
  resetMeter(stepsMax);
  try {
    globals.set('KEYS', new Table(input.keys.slice()));
    globals.set('ARGV', new Table(input.args.slice()));
    const reply = evaluate(code, run, sha);
    return { reply, steps: stepsMax - meter.stepsLeft, isAborted: false };
  } catch (error) {
    if (!(error instanceof LimitExceeded)) throw error;
    const reply = errorReply(`ERR ${limitMessages[error.limit]} script: ${sha}`);
    return { reply, steps: stepsMax - Math.max(meter.stepsLeft, 0), isAborted: true };
  } finally {
    resetMeter(Infinity);
    globals.set('KEYS', false);
    globals.set('ARGV', false);
    thread.frame = new Frame(undefined);
    thread.objectNumbers = undefined;
    currentRun = undefined;
  }
}

const limitMessages = {
  steps: 'Script exceeded the limit of steps: do less work in one call.',
  memory: `Script exceeded the limit of memory: it allocated over ${allocatedBytesMax >> 20} MiB.`,
  depth: 'Script exceeded the limit of depth (stack overflow).',
};

function evaluate(code: Prototype, run: Run, sha: string): Reply {
  try {
    const result = firstOf(new Closure(code, []).call([]));
    return toReply(run.version, result);
  } catch (error) {
    if (!(error instanceof LuaError)) throw error;
    // Nothing has unwound the call stack, so its top is where the error was raised.
    const { chunk, line } = thread.frame.site;
    const position = `${line < 0 ? '=' : '@'}${chunk}:${line}`;
    const message = untilZero(describeError(error.value));
    return lineReply(replyType.error, `${message} script: ${sha}, on ${position}.`);
  }
}

function describeError(error: Value): string {
  if (error instanceof Table) return toText(error.get('err')) ?? 'ERR unknown error';
  return `ERR ${toText(firstOf(callFromLibrary(thread.globals!.get('tostring'), [error])))}`;
}

function createGlobals(): Table {
  resetMeter(Infinity);
  const string = stringLibrary();
  thread.stringMetatable = library({ __index: string });
  const globals = library({
    ...baseFunctions,
    bit: bitLibrary(),
    cjson: cjsonLibrary(() => currentRun!.json),
    cmsgpack: cmsgpackLibrary(),
    math: mathLibrary(() => currentRun!.random),
    redis: redisLibrary(() => currentRun!),
    string,
    struct: structLibrary(),
    table: tableLibrary(),
    // Predefine KEYS and ARGV, so that the first run is not charged extra for adding them.
    KEYS: false,
    ARGV: false,
  });
  globals.set('_G', globals);
  globals.metatable = library({
    __index(args) {
      const name = toText(args[1]) ?? fail('The name of a global variable must be a string');
      return fail(`Script attempted to access nonexistent global variable '${untilZero(name)}'`);
    },
  });
  return globals;
}
