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
 * - `meter.ts` counts steps, memory and depth, and `reachable.ts` the memory still in use.
 * - `endlessLoops.ts` and `repeatedState.ts` end scripts early that can never finish.
 * - `pausing.ts` spreads a long run over several event-loop ticks.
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
 * The manual (`docs/3-reference/store.md`) lists all differences from Redis.
 */
import type { Steps } from '../../../actors/applying/slicing.js';
import { errorReply, type Reply, replyType } from '../../platform/redis/protocol/reply.js';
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
import { pauseSignal, resume, runSteps, type Suspension, takeSuspension } from './pausing.js';
import { countReachable, referencesPerStep } from './reachable.js';
import { RepeatedState } from './repeatedState.js';
import { firstOf, type Results, Table, type Value } from './values.js';

export { compileStepsPerByte } from './compiler.js';
export type { Prototype as CompiledScript, ScriptHost };

export interface ScriptInput {
  /** The script's SHA-1, for error messages. */
  readonly sha: string;
  readonly keys: readonly string[];
  readonly args: readonly string[];
  /** The most steps of the run or, if it pauses, between two pauses. */
  readonly stepsMax: number;
  /** Turns on the rules of feature level 6, and sets the limit of memory. */
  readonly level6?: { readonly scriptBytesMax: number } | undefined;
}

export interface ScriptOutcome {
  readonly reply: Reply;
  /** The steps of the run or, if it has paused, since the last pause. */
  readonly steps: number;
  /** Whether the script was aborted for exceeding a limit. The reply is then an error. */
  readonly isAborted: boolean;
}

const chunkName = 'user_script';
let currentRun: ScriptRun | undefined;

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
  return new ScriptRun(code, input, host, Infinity).proceed() as ScriptOutcome;
}

/**
 * How often a script pauses, in steps. It decides when garbage is refunded, and so is replicated.
 */
const stepsPerPauseDefault = 16_384;
/** Garbage is refunded when half of the memory is used, and then after each further eighth. */
const refundBelowFraction = 1 / 2;
const refundIntervalFraction = 1 / 8;
const endlessTurnsMax = 1_000_000;
const stepsPerReference = 2;

/**
 * Like `runScript`, but pauses regularly, and refunds garbage. Each pause yields the steps since
 * the previous one. The caller limits their sum, and may abandon the run at any pause.
 */
export function* runScriptInSteps(
  code: Prototype,
  input: ScriptInput,
  host: ScriptHost,
  stepsPerPause = stepsPerPauseDefault,
): Generator<number, ScriptOutcome, undefined> {
  const run = new ScriptRun(code, input, host, stepsPerPause);
  for (;;) {
    const outcomeOrSteps = run.proceed();
    if (typeof outcomeOrSteps !== 'number') return outcomeOrSteps;
    yield outcomeOrSteps;
    if (!run.canRefund) continue;
    for (const _ of run.refundGarbage()) yield referencesPerStep * stepsPerReference;
  }
}

/** One run of a script. While it is paused, it holds all that the engine's globals held for it. */
class ScriptRun implements ScriptClient {
  readonly host: ScriptHost;
  version: ScriptClient['version'] = 2;
  readonly json = new JsonSettings();
  readonly random: RandomNumbers;
  readonly #code: Prototype;
  readonly #input: ScriptInput;
  readonly #stepsPerPause: number;
  #keys: Table | undefined;
  #args: Table | undefined;
  #suspension: Suspension | undefined;
  #objectNumbers: Map<Value, number> | undefined;
  readonly #bytesMax: number;
  #bytesLeft: number;
  #endlessTurnsLeft: number;
  #pinnedBytes = 0;
  #repeatedState: RepeatedState | undefined;
  /** The next refund is due when `#bytesLeft` falls below this number. */
  #refundAt: number;
  /** Whether the main function has returned, and its result is being converted. */
  #hasReturned = false;
  #reply: Reply | undefined;

  constructor(code: Prototype, input: ScriptInput, host: ScriptHost, stepsPerPause: number) {
    this.host = host;
    this.random = new RandomNumbers(() => host.random());
    this.#code = code;
    this.#input = input;
    this.#bytesLeft = this.#bytesMax = input.level6?.scriptBytesMax ?? allocatedBytesMax;
    this.#refundAt = refundBelowFraction * this.#bytesMax;
    this.#endlessTurnsLeft = input.level6 ? endlessTurnsMax : Infinity;
    this.#stepsPerPause = stepsPerPause;
  }

  /** Whether a refund is due. A paused library function holds values that no frame refers to. */
  get canRefund(): boolean {
    return this.#bytesLeft < this.#refundAt && this.#suspension!.steps === undefined;
  }

  *refundGarbage(): Steps<void> {
    const roots = [this.#keys, this.#args, ...(this.#objectNumbers?.keys() ?? [])];
    const heldBytes = this.#pinnedBytes + (yield* countReachable(this.#suspension!.frames, roots));
    this.#bytesLeft = Math.max(this.#bytesLeft, this.#bytesMax - heldBytes);
    this.#refundAt = Math.min(
      refundBelowFraction * this.#bytesMax,
      this.#bytesLeft - refundIntervalFraction * this.#bytesMax,
    );
  }

  /** Runs the script to its end, or to its next pause. At a pause, returns the steps taken. */
  proceed(): ScriptOutcome | number {
    const { sha, stepsMax } = this.#input;
    const globals = (thread.globals ??= createGlobals());
    try {
      this.#enter(globals);
      const reply = this.#evaluate();
      return { reply, steps: stepsMax - meter.stepsLeft, isAborted: false };
    } catch (error) {
      if (error === pauseSignal) {
        this.#suspension = takeSuspension();
        this.#objectNumbers = thread.objectNumbers;
        this.#bytesLeft = meter.bytesLeft;
        this.#endlessTurnsLeft = meter.endlessTurnsLeft;
        this.#pinnedBytes = meter.pinnedBytes;
        if (!this.#isRepeating()) return stepsMax - meter.stepsLeft;
      } else if (!(error instanceof LimitExceeded)) throw error;
      const limit = error instanceof LimitExceeded ? error.limit : 'loop';
      const reply = errorReply(`ERR ${limitMessages(this.#bytesMax)[limit]} script: ${sha}`);
      return { reply, steps: stepsMax - Math.max(meter.stepsLeft, 0), isAborted: true };
    } finally {
      resetMeter(Infinity);
      globals.set('KEYS', false);
      globals.set('ARGV', false);
      thread.frame = new Frame(undefined);
      thread.objectNumbers = undefined;
      thread.nativeCalls = 0;
      thread.isResuming = false;
      currentRun = undefined;
    }
  }

  #isRepeating(): boolean {
    if (!meter.hasLevel6 || meter.hiddenStateUses > 0) {
      this.#repeatedState = undefined;
      return false;
    }
    const roots = () => [
      this.#keys,
      this.#args,
      this.#objectNumbers?.size,
      Object.values(this.json),
    ];
    return (this.#repeatedState ??= new RepeatedState()).isRepeated(this.#suspension!, roots);
  }

  #enter(globals: Table): void {
    const { keys, args, stepsMax } = this.#input;
    // oxlint-disable-next-line no-this-alias
    currentRun = this;
    const isFirst = this.#suspension === undefined;
    resetMeter(isFirst ? stepsMax : Infinity, this.#bytesMax);
    meter.hasLevel6 = this.#input.level6 !== undefined;
    meter.endlessTurnsLeft = this.#endlessTurnsLeft;
    globals.set('KEYS', (this.#keys ??= new Table(keys.slice())));
    globals.set('ARGV', (this.#args ??= new Table(args.slice())));
    meter.libraryPauseAt = meter.blockPauseAt = stepsMax - this.#stepsPerPause;
    if (isFirst) return;
    meter.stepsLeft = stepsMax;
    meter.bytesLeft = this.#bytesLeft;
    meter.pinnedBytes = this.#pinnedBytes;
    thread.objectNumbers = this.#objectNumbers;
    // A refund that a library function has delayed happens at the next block.
    if (this.#bytesLeft < this.#refundAt) meter.blockPauseAt = Infinity;
  }

  #evaluate(): Reply {
    try {
      const paused = this.#suspension;
      const results = paused ? resume(paused) : new Closure(this.#code, []).call([]);
      if (!this.#hasReturned) {
        this.#hasReturned = true;
        runSteps(this.#convert(results));
      }
      return this.#reply!;
    } catch (error) {
      if (!(error instanceof LuaError)) throw error;
      // Nothing has unwound the call stack, so its top is where the error was raised.
      const { chunk, line } = thread.frame.site;
      const position = `${line < 0 ? '=' : '@'}${chunk}:${line}`;
      const message = untilZero(describeError(error.value));
      return lineReply(replyType.error, `${message} script: ${this.#input.sha}, on ${position}.`);
    }
  }

  *#convert(results: Results): Steps<undefined> {
    const reply = toReply(this.version, firstOf(results));
    this.#reply = reply instanceof Uint8Array ? reply : yield* reply;
  }
}

const limitMessages = (bytesMax: number) => ({
  steps: 'Script exceeded the limit of steps: do less work in one call.',
  memory: `Script exceeded the limit of memory: it allocated over ${bytesMax >> 20} MiB.`,
  depth: 'Script exceeded the limit of depth (stack overflow).',
  loop: 'Script exceeded the limit of steps for a loop that has no exit.',
});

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
