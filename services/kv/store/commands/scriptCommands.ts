/**
 * EVAL and SCRIPT. Every server runs a script when it applies the entry (`../../lua/engine.ts`).
 *
 * A script that raises an error keeps its earlier writes, as in Redis. A script that exceeds a
 * limit is rolled back, because Redis would have let it finish and its author does not expect a
 * partial run.
 *
 * In an entry with limits, a script pauses regularly, and it shares one budget with the commands
 * that it calls. Old entries have no limits (`./unlimitedScripts.ts`).
 */

import type { Steps } from '../../../../actors/applying/slicing.js';
import { sha1Hex } from '../../../../actors/basics/sha1.js';
import {
  isLimitError,
  limitError,
  notAnInteger,
  outOfMemoryError,
  ReplyError,
} from '../../../platform/redis/protocol/errors.js';
import { latin1, latin1Bytes } from '../../../platform/redis/protocol/latin1.js';
import {
  array,
  bulk,
  errorReply,
  nil,
  ok,
  type Reply,
  replyType,
} from '../../../platform/redis/protocol/reply.js';
import { charge, workMeter } from '../../../platform/redis/protocol/workMeter.js';
import type { CompiledScript, ScriptHost, ScriptInput } from '../../lua/engine.js';
import { loadEngine } from '../../lua/loadEngine.js';
import { ScriptSources, type StoredScript, sourceBytesMax } from '../groupState/scriptSources.js';
import type { Keyspace } from '../keyspace.js';
import type { Arguments } from './arguments.js';
import { type Budget, LimitReached, TrialTooLong } from './budget.js';
import {
  type CommandContext,
  constantWork,
  countedKeys,
  defineCommand,
  noKeys,
  type Operation,
  oneReply,
  type Result,
  replyBytesMax,
  replyTooLong,
  type ScriptCaller,
  type StoreCommand,
  zeroReply,
} from './command.js';
import { readShebang } from './shebang.js';
import { runWithoutLimits } from './unlimitedScripts.js';

export const scriptOpcode = {
  eval: 100,
  evalReadOnly: 101,
  evalSha: 102,
  evalShaReadOnly: 103,
  load: 104,
  flush: 105,
  exists: 240,
  /** An internal query that the router uses. It returns the script source for a SHA-1, or null. */
  source: 241,
} as const;

export const shaLength = 40;
export const noScript = errorReply('NOSCRIPT No matching script. Please use EVAL.');

// These limits and costs affect results, so all servers must agree on them (`../../lua/meter.ts`).
/** The most steps of a script without a pause. */
const scriptStepsMax = 20_000_000;
/**
 * A batch starts no further script once it has used this many steps. All scripts of one transaction
 * may use this many steps plus `scriptStepsMax`.
 */
const batchStepsMax = 2_000_000;
/** The fixed cost of running a script, in interpreter steps. */
const runSteps = 200;
const storeSteps = 2_000;
/** A batch starts no further script once its replies exceed this size, so a script's reply fits. */
const earlierRepliesBytesMax = 1024 * 1024;

const tooManyKeys = errorReply("ERR Number of keys can't be greater than number of args");
const negativeKeyCount = errorReply("ERR Number of keys can't be negative");
const sourceTooLong = limitError(`ERR a script may have at most ${sourceBytesMax} bytes`);
const writeFlagError = errorReply(
  'ERR Can not execute a script with write flag using *_ro command.',
);
const badFlushOption = errorReply('ERR SCRIPT FLUSH only support SYNC|ASYNC option');
const stepLimitError = errorReply(
  'ERR the scripts of this transaction have exceeded the limit of steps; this one was not run',
);
const scriptReplyTooLong = errorReply('ERR the reply of the script is too long; nothing was done');

/** Returns an argument as a lower-case SHA-1, or '' if it has the wrong length. */
export function shaArgument(args: Arguments, index: number): string {
  return args.view(index).length === shaLength ? args.keyword(index) : '';
}

/** Returns the cost of compiling a source. Throws `TrialTooLong`, since compiling cannot pause. */
function checkCompileSteps(length: number, { trialStepsMax = Infinity }: CommandContext): number {
  const steps = loadEngine().compileStepsPerByte * length;
  if (steps > trialStepsMax) throw new TrialTooLong();
  return steps;
}

/** Returns the compiled script, and compiles it on first use. Throws `ReplyError`. */
function compiledCodeOf(script: StoredScript, context: CommandContext): CompiledScript {
  const { source } = script;
  if (script.code === undefined) checkCompileSteps(source.length, context);
  const code = script.code ?? loadEngine().compileScript(source.slice(readShebang(source)?.length));
  if (code instanceof Uint8Array) throw new ReplyError(code);
  return (script.code = code);
}

function setScripts(keyspace: Keyspace, scripts: ScriptSources): void {
  if (scripts !== keyspace.groupState.scripts)
    keyspace.groupState = { ...keyspace.groupState, scripts };
}

function countSteps(context: CommandContext, steps: number): void {
  context.scriptSteps += steps;
  charge(steps);
}

/** Compiles and stores a script. Throws `ReplyError` if it is too long or does not compile. */
function storeSource(source: Uint8Array, isKept: boolean, context: CommandContext): StoredScript {
  if (source.length > sourceBytesMax) throw new ReplyError(sourceTooLong);
  const { scripts } = context.keyspace.groupState;
  const sha = sha1Hex(source);
  let script = scripts.get(sha);
  countSteps(context, source.length >> 1);
  if (script === undefined) {
    countSteps(context, storeSteps + checkCompileSteps(source.length, context));
    script = { sha, source: latin1(source) };
    compiledCodeOf(script, context);
  }
  setScripts(context.keyspace, scripts.with(script, isKept));
  return script;
}

/** Returns a stored script and marks it as non-transient. Throws `ReplyError` if it is unknown. */
function findScript(sha: string, { keyspace }: CommandContext): StoredScript {
  const { scripts } = keyspace.groupState;
  const script = scripts.get(sha);
  if (script === undefined) throw new ReplyError(noScript);
  setScripts(keyspace, scripts.with(script, true));
  return script;
}

/** Returns the step budget of the next script in this log entry. Throws `ReplyError`. */
function availableSteps({
  isBatch,
  budget,
  scriptSteps,
  replyBytesMax: bytesLeft,
}: CommandContext): number {
  // The commands of a batch come from different clients, so one must not use up another's budget.
  // `replyTooLong` ends the batch, and the remaining commands go into the next entry.
  const isBudgetSpent =
    scriptSteps > batchStepsMax || bytesLeft < replyBytesMax - earlierRepliesBytesMax;
  if (isBatch && isBudgetSpent) throw new ReplyError(replyTooLong);
  if (budget !== undefined) return scriptStepsMax;
  const steps = Math.min(scriptStepsMax, scriptStepsMax + batchStepsMax - scriptSteps);
  if (steps <= 0) throw new ReplyError(stepLimitError);
  return steps;
}

function evaluate(
  args: Arguments,
  context: CommandContext,
  { isBySha, isReadOnly }: { readonly isBySha: boolean; readonly isReadOnly: boolean },
): Result {
  const sha = isBySha ? shaArgument(args, 1) : undefined;
  if (sha === '') return noScript;
  const keyCount = args.integer(2);
  if (keyCount === undefined) return notAnInteger;
  if (keyCount > args.count - 3) return tooManyKeys;
  if (keyCount < 0) return negativeKeyCount;
  const stepsMax = availableSteps(context);
  const script =
    sha === undefined ? storeSource(args.view(1), false, context) : findScript(sha, context);
  const flags = readShebang(script.source)?.flags;
  const declaresWrites = flags?.includes('no-writes') === false;
  if (declaresWrites && isReadOnly) return writeFlagError;
  const words: string[] = [];
  for (let index = 3; index < args.count; index++) words.push(args.text(index));
  const keys = words.splice(0, Number(keyCount));
  const caller = context.beginScript({
    keys: keys.map((_, i) => args.span(3 + i)),
    isReadOnly: isReadOnly || (flags !== undefined && !declaresWrites),
    ignoresMemoryLimit: flags?.includes('allow-oom') === true,
  });
  if (declaresWrites && caller.isMemoryFull) return outOfMemoryError;
  const input = { sha: script.sha, keys, args: words, stepsMax };
  if (context.budget !== undefined)
    return runWithBudget(script, input, caller, context, context.budget);
  return runWithoutLimits(() => compiledCodeOf(script, context), input, caller, context, {
    runSteps,
    replyTooLong: scriptReplyTooLong,
  });
}

/** Connects a script that can pause to the store, and to the budget of its log entry. */
class MeteredHost implements ScriptHost {
  /** Whether the script's latest command failed on a limit of the store. */
  hasReachedLimit = false;
  readonly #caller: ScriptCaller;
  readonly #context: CommandContext;
  readonly #budget: Budget;
  /** The steps of commands since the script's last pause. Both meters have counted them. */
  #commandSteps = 0;

  constructor(caller: ScriptCaller, context: CommandContext, budget: Budget) {
    this.#caller = caller;
    this.#context = context;
    this.#budget = budget;
  }

  call(words: readonly string[], chargeScript: (steps: number) => void): Result {
    const stepsBefore = this.#beginStep();
    const result = this.#caller.call(words);
    const step = result instanceof Uint8Array ? undefined : result.next();
    this.#endStep(stepsBefore, chargeScript);
    if (step?.done === false) return this.#finishCall(result as Steps<Reply>, chargeScript);
    return this.#noteReply(step?.value ?? (result as Reply));
  }

  isPermitted(words: readonly string[]): boolean | undefined {
    return this.#caller.isPermitted(words);
  }

  random(): number {
    return this.#context.random();
  }

  /** Adds the steps that the script has taken since its last pause to the entry's budget. */
  countScriptSteps(steps: number): void {
    this.#context.scriptSteps += steps;
    charge(Math.max(0, steps - this.#commandSteps));
    this.#commandSteps = 0;
  }

  *#finishCall(steps: Steps<Reply>, chargeScript: (steps: number) => void): Steps<Reply> {
    for (; ; yield) {
      const stepsBefore = this.#beginStep();
      const step = steps.next();
      this.#endStep(stepsBefore, chargeScript);
      if (step.done === true) return this.#noteReply(step.value);
    }
  }

  #beginStep(): number {
    this.#budget.restartPause();
    return workMeter.steps;
  }

  /** The script pauses by its own count, so it is charged for the command too. */
  #endStep(stepsBefore: number, chargeScript: (steps: number) => void): void {
    const steps = workMeter.steps - stepsBefore;
    this.#commandSteps += steps;
    this.#budget.check();
    chargeScript(steps);
  }

  #noteReply(reply: Reply): Reply {
    this.hasReachedLimit = isLimitError(reply);
    return reply;
  }
}

/** Runs a script in steps. Throws `LimitReached` if a limit ends it. */
function* runWithBudget(
  script: StoredScript,
  input: ScriptInput,
  caller: ScriptCaller,
  context: CommandContext,
  budget: Budget,
): Steps<Reply> {
  const host = new MeteredHost(caller, context, budget);
  const stepsMax = Math.min(input.stepsMax, context.trialStepsMax ?? Infinity);
  const code = compiledCodeOf(script, context);
  const { level6 } = budget.limits;
  const run = loadEngine().runScriptInSteps(code, { ...input, stepsMax, level6 }, host);
  let step = run.next();
  for (; step.done !== true; step = run.next()) {
    host.countScriptSteps(step.value);
    yield;
  }
  const { reply, steps, isAborted } = step.value;
  if (isAborted && stepsMax < input.stepsMax) throw new TrialTooLong();
  host.countScriptSteps(runSteps + steps);
  if (reply.length > context.replyBytesMax) throw new LimitReached(scriptReplyTooLong);
  if (isAborted || (host.hasReachedLimit && reply[0] === replyType.error))
    throw new LimitReached(reply);
  return reply;
}

/** No estimate tells how long a script takes. The meter shows it while the script runs. */
export const scriptWork = (): number => 0;

function evalCommand(name: string, opcode: number, summary: string): StoreCommand {
  const variant = { isBySha: name.includes('sha'), isReadOnly: name.endsWith('_ro') };
  return defineCommand({
    name,
    opcode,
    arity: -3,
    flags: 'may_replicate noscript stale',
    group: 'scripting',
    keys: countedKeys(2),
    reply: 'long',
    work: scriptWork,
    runsCommands: true,
    syntax: `${variant.isBySha ? 'sha1' : 'script'} numkeys [key]... [arg]...`,
    summary,
    run: (args, context) => evaluate(args, context, variant),
  });
}

const scriptSubcommand = {
  group: 'scripting',
  keys: noKeys,
  reply: 'short',
  work: constantWork,
} as const;

export const scriptCommands: readonly StoreCommand[] = [
  evalCommand('eval', scriptOpcode.eval, 'Runs a Lua script atomically.'),
  evalCommand('eval_ro', scriptOpcode.evalReadOnly, 'Runs a Lua script that must not write.'),
  evalCommand('evalsha', scriptOpcode.evalSha, 'Runs a stored script atomically.'),
  evalCommand('evalsha_ro', scriptOpcode.evalShaReadOnly, 'Runs a stored script read-only.'),
  defineCommand({
    ...scriptSubcommand,
    name: 'script|load',
    opcode: scriptOpcode.load,
    work: scriptWork,
    arity: 3,
    flags: 'may_replicate noscript stale',
    syntax: 'script',
    summary: 'Stores a script, and returns its SHA-1.',
    run(args, context) {
      availableSteps(context);
      return bulk(latin1Bytes(storeSource(args.view(2), true, context).sha));
    },
  }),
  defineCommand({
    ...scriptSubcommand,
    name: 'script|flush',
    opcode: scriptOpcode.flush,
    arity: -2,
    flags: 'may_replicate noscript',
    syntax: '[ASYNC|SYNC]',
    summary: 'Removes all stored scripts.',
    run(args, { keyspace }) {
      const hasOption = args.count === 3 && ['sync', 'async'].includes(args.keyword(2));
      if (args.count > 2 && !hasOption) return badFlushOption;
      setScripts(keyspace, ScriptSources.empty);
      return ok;
    },
  }),
  defineCommand({
    ...scriptSubcommand,
    name: 'script|exists',
    opcode: scriptOpcode.exists,
    arity: -3,
    flags: 'readonly noscript',
    syntax: 'sha1...',
    summary: 'Returns for each SHA-1 whether its script is stored.',
    run: (args, { keyspace }) =>
      array(
        Array.from({ length: args.count - 2 }, (_, i) =>
          keyspace.groupState.scripts.get(shaArgument(args, 2 + i)) ? oneReply : zeroReply,
        ),
      ),
  }),
];

export const scriptOperations: readonly Operation[] = [
  {
    opcode: scriptOpcode.source,
    keys: noKeys,
    reply: 'long',
    work: constantWork,
    run(command, { keyspace }) {
      const script = keyspace.groupState.scripts.get(latin1(command.field()));
      return script === undefined ? nil : bulk(latin1Bytes(script.source));
    },
  },
];
