/** Runs encoded commands on a keyspace. */
import { finishSteps, type Steps } from '../../../../actors/applying/slicing.js';
import { CannotApply } from '../../../../actors/applying/stateMachine.js';
import {
  CommandReader,
  firstQueryOpcode,
  reservedOpcodes,
} from '../../../platform/redis/protocol/commandEncoding.js';
import { ReplyError } from '../../../platform/redis/protocol/errors.js';
import { MalformedDataError } from '../../../platform/redis/protocol/fields.js';
import { errorReply, markFinal, type Reply } from '../../../platform/redis/protocol/reply.js';
import { charge, chargeScan, workMeter } from '../../../platform/redis/protocol/workMeter.js';
import { defaultEntryLimits, type EntryLimits } from '../entryLimits.js';
import { changeSettings, isSettingsOpcode } from '../groupState/groupSettings.js';
import type { Keyspace } from '../keyspace.js';
import { isContainer, operation as opcodes } from '../kvCommand.js';
import { UndoLog } from '../undoLog.js';
import { Budget, LimitReached, TrialTooLong } from './budget.js';
import {
  type CallerFields,
  type CommandContext,
  existsIn,
  type Result,
  readCallerFields,
  replyBytesMax,
  type ScriptCaller,
  type ScriptOptions,
} from './command.js';
import { operationsByOpcode } from './commandTable.js';
import { isOpenEnded, onlyReads } from './commandTraits.js';
import { countArguments } from './encodedFields.js';
import { LongStrings } from './longStrings.js';
import { StoreScriptCaller } from './scriptCaller.js';
import { scriptOpcode } from './scriptCommands.js';
import type { StoreEvent } from './storeEvent.js';
import { discardedReply, runContainer } from './transaction.js';

/** The inputs for executing one log entry or query. They are the same on every server. */
export interface ExecutionOptions {
  /** The version for written keys; 0 for a query. */
  readonly version: number;
  /** Whether the group owns all slots, and none is migrating or locked. */
  readonly servesAllSlots: boolean;
  /**
   * Whether an unknown opcode gets an error reply instead of stopping the server. True for queries,
   * for entries with limits, and for entries of the kinds `command` and `newerCommand`.
   */
  readonly toleratesUnknown: boolean;
  readonly limits?: EntryLimits | undefined;
}

/** The progress of a script, or of a transaction from its first script on. */
export interface ScriptProgress {
  state: 'running' | 'rolledBack' | 'completed';
  readonly execution: Pick<Execution, 'isApplied'>;
}

/** A part of an entry that has a budget of its own. */
export interface LimitedPart {
  readonly command: Uint8Array;
  readonly budget: Budget;
  /** The error of the limit that has rolled the part back, if any. */
  limitError: Reply | undefined;
}

const noCallerFields: CallerFields = { seed: undefined, aclRules: undefined, isMemoryFull: false };

/** The size limit of a reply that a script gets, in an entry with limits. */
const scriptReplyBytesMax = 64 * 1024 * 1024;
/** The metered cost of starting a command of a transaction or batch. */
const commandSteps = 20;
/** A batch pauses after a command of more metered steps than this. */
const longCommandSteps = 4_096;
/** A trial allows this many steps without a pause, enough for a write to the longest string. */
const unpausedTrialStepsMin = 300_000;
/** The trial of a batch may take this multiple of a command's steps. */
const batchTrialFactor = 3;

/** The execution of one log entry or query. */
export class Execution implements CommandContext {
  readonly keyspace: Keyspace;
  readonly version: number;
  replyBytesMax = replyBytesMax;
  scriptSteps = 0;
  isBatch = false;
  /** The events that the commands have emitted, in order. */
  events: StoreEvent[] | undefined = undefined;
  budget: Budget | undefined = undefined;
  trialStepsMax: number | undefined = undefined;
  /** Whether a limit has rolled back the latest command, script or transaction. */
  isRolledBack = false;
  /** Set when an execution that ran in advance takes effect. */
  isApplied = false;
  /** Called when a script begins in an entry with limits. */
  onScript: ((script: ScriptProgress) => void) | undefined = undefined;
  #script: ScriptProgress | undefined = undefined;
  readonly #options: ExecutionOptions;
  /** The log of a caller that may undo the whole execution. */
  readonly #outerUndoLog: UndoLog | undefined;
  #longStrings: LongStrings | undefined = undefined;
  /** The metered steps of the commands that have ended. */
  #earlierSteps = 0;
  /** The opcode of the running command. */
  #opcode = 0;
  #latestPart: LimitedPart | undefined = undefined;
  #costliestEarlierPart: LimitedPart | undefined = undefined;
  #caller = noCallerFields;
  #randomCallCount = 0;
  /** The number of commands in the entry's batch, or 1, and how many of them have begun. */
  #partCount = 1;
  #startedPartCount = 0;

  constructor(keyspace: Keyspace, options: ExecutionOptions, outerUndoLog?: UndoLog) {
    this.keyspace = keyspace;
    this.version = options.version;
    this.#options = options;
    this.#outerUndoLog = outerUndoLog;
  }

  /** The metered steps so far, in an entry with limits. */
  get steps(): number {
    return this.#earlierSteps + (this.budget?.steps ?? 0);
  }

  /** The command, script or transaction with the most steps so far, in an entry with limits. */
  get costliestPart(): LimitedPart | undefined {
    const earlier = this.#costliestEarlierPart;
    return earlier && earlier.budget.steps > this.budget!.steps ? earlier : this.#latestPart;
  }

  get hasLevel5(): boolean {
    const { limits, version } = this.#options;
    return limits !== undefined || version === 0 || this.keyspace.groupState.hasLimits;
  }

  get longStrings(): LongStrings {
    return (this.#longStrings ??= new LongStrings());
  }

  /** Executes a command. A malformed command returns an error and changes nothing. */
  run(command: Uint8Array): Reply {
    const replyOrSteps = this.start(command);
    return replyOrSteps instanceof Uint8Array ? replyOrSteps : finishSteps(replyOrSteps);
  }

  /**
   * Like `run`, but abandons the command and returns undefined after `stepsMax` metered steps. A
   * batch gets more, but is abandoned as soon as its pace shows that they will not be enough.
   */
  runWithin(command: Uint8Array, stepsMax: number): Reply | undefined {
    const { savedSteps } = workMeter;
    this.trialStepsMax = Math.max(stepsMax, unpausedTrialStepsMin);
    try {
      const result = this.start(command);
      if (result instanceof Uint8Array) return result;
      for (;;) {
        const step = result.next();
        if (step.done === true) return step.value;
        const share = this.#startedPartCount / Math.max(batchTrialFactor, this.#partCount);
        const allowedSteps = stepsMax * Math.max(1 / 4, batchTrialFactor * share);
        if (this.steps - (workMeter.savedSteps - savedSteps) > allowedSteps) return undefined;
      }
    } catch (error) {
      if (error instanceof TrialTooLong) return undefined;
      throw error;
    }
  }

  /** Like `run`, but a slow command returns a generator, so that it can run in steps. */
  start(command: Uint8Array): Result {
    const { limits } = this.#options;
    if (limits === undefined) return this.#start(command);
    const { keyspace } = this;
    const { groupState } = keyspace;
    // A read must leave no trace, because only some servers may run it.
    if (!groupState.hasLimits && !onlyReads(command))
      keyspace.groupState = { ...groupState, hasLimits: true };
    const startLimited = (part: Uint8Array) => this.#runLimited(part, new Budget(limits, keyspace));
    if (command[0] !== opcodes.batch) return startLimited(command);
    // The commands of a batch come from different clients, so each has its own budget.
    return catchStepErrors(this.#runBatch(command, startLimited));
  }

  *#runBatch(batch: Uint8Array, start: (command: Uint8Array) => Result): Steps<Reply> {
    this.#partCount = countArguments(new CommandReader(batch));
    const result = this.#startContainer(batch, start);
    return result instanceof Uint8Array ? result : yield* result;
  }

  /** Runs a command, script or transaction, and rolls it back if it exceeds a limit. */
  *#runLimited(command: Uint8Array, budget: Budget): Steps<Reply> {
    const { keyspace } = this;
    const undoLog = this.#outerUndoLog ?? new UndoLog(true);
    const mark = this.version === 0 ? 0 : keyspace.beginUndo(undoLog);
    const eventCount = this.events?.length ?? 0;
    const isAfterLongWork = this.steps > 0 && this.budget!.steps > longCommandSteps;
    this.#earlierSteps = this.steps;
    this.#costliestEarlierPart = this.costliestPart;
    const part: LimitedPart = (this.#latestPart = { command, budget, limitError: undefined });
    this.budget = budget;
    this.#startedPartCount++;
    this.#longStrings = undefined;
    this.isRolledBack = false;
    if (isAfterLongWork) yield;
    let reply: Reply;
    try {
      reply = yield* budget.enforce(() => this.#start(command));
    } catch (error) {
      const { scripts } = keyspace.groupState;
      if (this.version !== 0) keyspace.rollBack(undoLog, mark);
      // As in Redis, a script that fails stays cached, because clients then send only its SHA-1.
      const isEval = command[0] === scriptOpcode.eval || command[0] === scriptOpcode.evalReadOnly;
      if (isEval && scripts !== keyspace.groupState.scripts)
        keyspace.groupState = { ...keyspace.groupState, scripts };
      this.events?.splice(eventCount);
      if (!(error instanceof LimitReached)) throw error;
      this.isRolledBack = true;
      part.limitError = error.reply;
      reply = command[0] === opcodes.transaction ? discardedReply(error.reply) : error.reply;
    } finally {
      if (this.version !== 0) keyspace.undoLog = undefined;
      if (this.#script !== undefined)
        this.#script.state = this.isRolledBack ? 'rolledBack' : 'completed';
      this.#script = undefined;
    }
    if (this.#outerUndoLog === undefined) undoLog.commit();
    return reply;
  }

  #start(command: Uint8Array): Result {
    let replyOrSteps: Result;
    try {
      replyOrSteps = this.#dispatch(command);
    } catch (error) {
      return replyToError(error);
    }
    return replyOrSteps instanceof Uint8Array
      ? markFinal(replyOrSteps)
      : catchStepErrors(replyOrSteps);
  }

  random(): number {
    const { version, keyspace } = this;
    const seed = mix(mix(version) ^ keyspace.now) ^ mix(this.#caller.seed ?? 0);
    return mix(seed + Math.imul(++this.#randomCallCount, 0x9e3779b1)) / 2 ** 32;
  }

  clockMs(): number {
    const { seed = 0 } = this.#caller;
    const { now } = this.keyspace;
    return this.version === 0 && Number.isSafeInteger(seed) ? Math.max(now, seed) : now;
  }

  emit(event: StoreEvent): void {
    (this.events ??= []).push(event);
  }

  beginScript({ keys, isReadOnly, ignoresMemoryLimit }: ScriptOptions): ScriptCaller {
    const eventCount = this.events?.length ?? 0;
    const { budget } = this;
    budget?.beginScript();
    if (budget !== undefined && ignoresMemoryLimit === true) budget.ignoresGrowth = true;
    if (budget !== undefined && this.onScript !== undefined && this.#script === undefined) {
      this.#script = { state: 'running', execution: this };
      this.onScript(this.#script);
    }
    return new StoreScriptCaller({
      aclRules: this.#caller.aclRules,
      isMemoryFull: this.#caller.isMemoryFull && ignoresMemoryLimit !== true,
      discardEvents: () => void this.events?.splice(eventCount),
      // Replies to a script's calls do not count towards the size limit of a transaction's reply.
      context: {
        keyspace: this.keyspace,
        version: this.version,
        replyBytesMax: budget === undefined ? replyBytesMax : scriptReplyBytesMax,
        budget,
        hasLevel5: this.hasLevel5,
        longStrings: new LongStrings(),
        scriptSteps: 0,
        isBatch: false,
        isInScript: true,
        random: () => this.random(),
        clockMs: () => this.keyspace.now,
        emit: (event) => this.emit(event),
        beginScript: (nested) => this.beginScript(nested),
      },
      declaredKeys: this.#options.servesAllSlots ? undefined : keys,
      isReadOnly: isReadOnly || this.#opcode >= firstQueryOpcode,
    });
  }

  #dispatch(command: Uint8Array): Result {
    const opcode = command[0] ?? 0;
    const operation = operationsByOpcode[opcode];
    if (operation !== undefined && existsIn(this, operation)) {
      const reader = new CommandReader(command);
      const hasCallerFields = operation.hasRawArguments && reader.flags !== 0;
      this.#opcode = opcode;
      this.#caller = hasCallerFields ? readCallerFields(command) : noCallerFields;
      return operation.run(reader, this);
    }
    if (isContainer(opcode)) return this.#startContainer(command, (nested) => this.#start(nested));
    const { groupState } = this.keyspace;
    const isAdoption = opcode === reservedOpcodes.adoptLevel6 && !this.#options.toleratesUnknown;
    if (isAdoption || (isSettingsOpcode(opcode) && groupState.settings !== undefined)) {
      const [settings, reply] = changeSettings(command, groupState.settings);
      this.keyspace.groupState = { ...groupState, hasLimits: true, settings };
      return reply;
    }
    // Opcode 0 stands for an empty command. No later release will use it, so an error is safe.
    if (opcode === 0 || this.#options.toleratesUnknown) return unknownOperation(opcode);
    const reason = `the log has a command with the opcode ${opcode}, which this release lacks`;
    throw new CannotApply('RAFT_VERSION', `${reason}: upgrade this server`);
  }

  #startContainer(container: Uint8Array, start: (command: Uint8Array) => Result): Result {
    this.isBatch = container[0] === opcodes.batch;
    const startNested = (command: Uint8Array, bytesMax: number): Result => {
      this.replyBytesMax = bytesMax;
      charge(commandSteps);
      chargeScan(command.length);
      const result = start(command);
      if (result instanceof Uint8Array) this.#longStrings?.keepReply(result);
      return result;
    };
    const isAllOrNothing = !this.isBatch && this.budget !== undefined;
    return runContainer(new CommandReader(container), this.keyspace, startNested, isAllOrNothing);
  }
}

/** Starts a read-only command. Any other command returns an error. */
export function startQuery(keyspace: Keyspace, query: Uint8Array, servesAllSlots: boolean): Result {
  if (!onlyReads(query)) return unknownOperation(query[0] ?? 0);
  const limits = isOpenEnded(query) ? defaultEntryLimits : undefined;
  const options = { version: 0, servesAllSlots, toleratesUnknown: true, limits };
  return new Execution(keyspace, options).start(query);
}

function* catchStepErrors(steps: Steps<Reply>): Steps<Reply> {
  try {
    return markFinal(yield* steps);
  } catch (error) {
    return replyToError(error);
  }
}

function replyToError(error: unknown): Reply {
  if (error instanceof ReplyError) return markFinal(error.reply);
  if (!(error instanceof MalformedDataError)) throw error;
  return errorReply(`ERR malformed command: ${error.message}`);
}

const unknownOperation = (opcode: number): Reply =>
  errorReply(`ERR this release has no operation ${opcode}; upgrade all servers`);

/** Scrambles the low 32 bits of an integer. */
function mix(value: number): number {
  let x = Math.imul(value ^ (value >>> 16), 0x21f0aaad);
  x = Math.imul(x ^ (x >>> 15), 0x735a2d97);
  return (x ^ (x >>> 15)) >>> 0;
}
