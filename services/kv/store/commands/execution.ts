/** Runs encoded commands on a keyspace. */
import { finishSteps, type Steps } from '../../../../actors/applying/slicing.js';
import { CannotApply } from '../../../../actors/applying/stateMachine.js';
import { ReplyError } from '../../protocol/errors.js';
import { MalformedDataError } from '../../protocol/fields.js';
import { errorReply, markFinal, type Reply } from '../../protocol/reply.js';
import type { Keyspace } from '../keyspace.js';
import {
  CommandReader,
  firstQueryOpcode,
  isContainer,
  operation as opcodes,
} from '../kvCommand.js';
import {
  type CallerFields,
  type CommandContext,
  type Result,
  readCallerFields,
  replyBytesMax,
  type ScriptCaller,
  type ScriptOptions,
} from './command.js';
import { operationsByOpcode } from './commandTable.js';
import { onlyReads } from './commandTraits.js';
import { StoreScriptCaller } from './scriptCaller.js';
import type { StoreEvent } from './storeEvent.js';
import { runContainer } from './transaction.js';

/** The inputs for executing one log entry or query. They are the same on every server. */
export interface ExecutionOptions {
  /** The version for written keys; 0 for a query. */
  readonly version: number;
  /** Whether the group owns all slots, and none is migrating or locked. */
  readonly servesAllSlots: boolean;
  /**
   * Whether an unknown opcode gets an error reply instead of stopping the server. True for queries,
   * and for the kinds of log entry that release 0.2.0 can read.
   */
  readonly toleratesUnknown: boolean;
}

const noCallerFields: CallerFields = { seed: undefined, aclRules: undefined, isMemoryFull: false };

/** The execution of one log entry or query. */
export class Execution implements CommandContext {
  readonly keyspace: Keyspace;
  readonly version: number;
  replyBytesMax = replyBytesMax;
  scriptSteps = 0;
  isBatch = false;
  /** The events that the commands have emitted, in order. */
  events: StoreEvent[] | undefined = undefined;
  readonly #options: ExecutionOptions;
  /** The opcode of the running command. */
  #opcode = 0;
  #caller = noCallerFields;
  #randomCallCount = 0;

  constructor(keyspace: Keyspace, options: ExecutionOptions) {
    this.keyspace = keyspace;
    this.version = options.version;
    this.#options = options;
  }

  /** Executes a command. A malformed command returns an error and changes nothing. */
  run(command: Uint8Array): Reply {
    const replyOrSteps = this.start(command);
    return replyOrSteps instanceof Uint8Array ? replyOrSteps : finishSteps(replyOrSteps);
  }

  /** Like `run`, but a slow command returns a generator, so that it can run in steps. */
  start(command: Uint8Array): Result {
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

  emit(event: StoreEvent): void {
    (this.events ??= []).push(event);
  }

  beginScript({ keys, isReadOnly, ignoresMemoryLimit }: ScriptOptions): ScriptCaller {
    const eventCount = this.events?.length ?? 0;
    return new StoreScriptCaller({
      aclRules: this.#caller.aclRules,
      isMemoryFull: this.#caller.isMemoryFull && ignoresMemoryLimit !== true,
      discardEvents: () => void this.events?.splice(eventCount),
      // Replies to a script's calls do not count towards the size limit of a transaction's reply.
      context: {
        keyspace: this.keyspace,
        version: this.version,
        replyBytesMax,
        scriptSteps: 0,
        isBatch: false,
        isInScript: true,
        random: () => this.random(),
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
    if (operation !== undefined) {
      const reader = new CommandReader(command);
      const hasCallerFields = operation.hasRawArguments && reader.flags !== 0;
      this.#opcode = opcode;
      this.#caller = hasCallerFields ? readCallerFields(command) : noCallerFields;
      return operation.run(reader, this);
    }
    if (isContainer(opcode)) {
      this.isBatch = opcode === opcodes.batch;
      return runContainer(new CommandReader(command), this.keyspace, (nested, bytesMax) => {
        this.replyBytesMax = bytesMax;
        return this.start(nested);
      });
    }
    // Opcode 0 stands for an empty command. No later release will use it, so an error is safe.
    if (opcode === 0 || this.#options.toleratesUnknown) return unknownOperation(opcode);
    const reason = `the log has a command with the opcode ${opcode}, which this release lacks`;
    throw new CannotApply('RAFT_VERSION', `${reason}: upgrade this server`);
  }
}

/** Starts a read-only command. Any other command returns an error. */
export function startQuery(keyspace: Keyspace, query: Uint8Array, servesAllSlots: boolean): Result {
  if (!onlyReads(query)) return unknownOperation(query[0] ?? 0);
  return new Execution(keyspace, { version: 0, servesAllSlots, toleratesUnknown: true }).start(
    query,
  );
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
