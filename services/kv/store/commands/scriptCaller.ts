/** Runs the commands that a script calls, after the checks that a connection would make. */
import type { Steps } from '../../../../actors/applying/slicing.js';
import { CommandReader } from '../../../platform/redis/protocol/commandEncoding.js';
import type { Caller } from '../../../platform/redis/protocol/encodedCommand.js';
import { outOfMemoryError, ReplyError } from '../../../platform/redis/protocol/errors.js';
import { keySlot } from '../../../platform/redis/protocol/keySlot.js';
import {
  type Denial,
  type Permissions,
  permissionsOf,
} from '../../../platform/redis/protocol/permissions.js';
import { errorReply, type Reply } from '../../../platform/redis/protocol/reply.js';
import { charge, chargeCopy } from '../../../platform/redis/protocol/workMeter.js';
import type { GroupState } from '../groupState/groupState.js';
import type { ByteSpan } from '../record.js';
import { UndoLog } from '../undoLog.js';
import { Arguments } from './arguments.js';
import {
  type CallerFields,
  type CommandContext,
  existsIn,
  hasArityIn,
  keyIndexes,
  noKeys,
  type Result,
  type ScriptCaller,
  type StoreCommand,
} from './command.js';
import { operationsByOpcode, storeCommandsByName } from './commandTable.js';

export interface StoreScriptCallerOptions extends Omit<CallerFields, 'seed'> {
  readonly context: CommandContext;
  /** The keys whose slots the script may access, or undefined if it may access all slots. */
  readonly declaredKeys: readonly ByteSpan[] | undefined;
  readonly isReadOnly: boolean;
  /** Drops the events that have been emitted since the script began. */
  readonly discardEvents: () => void;
}

const unknownCommand = errorReply('ERR Unknown Redis command called from script');
const wrongArgumentCount = errorReply('ERR Wrong number of args calling Redis command from script');
const notAllowed = errorReply('ERR This Redis command is not allowed from script');
const writeNotAllowed = errorReply('ERR Write commands are not allowed from read-only scripts.');
const undeclaredSlot = errorReply(
  'ERR Script attempted to access a non local key in a cluster node: ' +
    'with several groups, a script may use only the slots of its KEYS',
);

const deniedError = (action: string): Reply =>
  errorReply(`ERR The user executing the script can't ${action}`);
const denials: Readonly<Record<Denial, Reply>> = {
  command: deniedError('run this command or subcommand'),
  key: deniedError('access at least one of the keys mentioned in the command arguments'),
  channel: deniedError('publish to the channel mentioned in the command'),
};

const nameLengthMax = 32;
/** The metered cost of finding, checking and encoding a command. */
const callSteps = 20;

export class StoreScriptCaller implements ScriptCaller {
  readonly #options: StoreScriptCallerOptions;
  readonly #caller: Caller;
  readonly #slots: ReadonlySet<number> | undefined;
  hasWritten = false;
  /** Created at the script's first write, in an entry without limits. */
  #undoLog: UndoLog | undefined;
  readonly #groupStateBefore: GroupState;
  readonly #permissions: Permissions | undefined;

  constructor(options: StoreScriptCallerOptions) {
    const { context, declaredKeys, aclRules, isMemoryFull } = options;
    this.#options = options;
    this.#groupStateBefore = context.keyspace.groupState;
    this.#slots =
      declaredKeys &&
      new Set(declaredKeys.map(({ bytes, start, end }) => keySlot(bytes, start, end)));
    this.#permissions =
      aclRules === undefined ? undefined : permissionsOf(aclRules, context.hasLevel5);
    this.#caller = {
      nowMs: () => context.keyspace.now,
      random: () => context.random(),
      ownSlots: () => undefined,
      aclRules: () => aclRules,
      isMemoryFull: () => isMemoryFull,
    };
  }

  get isMemoryFull(): boolean {
    return this.#options.isMemoryFull;
  }

  isPermitted(words: readonly string[]): boolean | undefined {
    const command = findCommand(words, this.#options.context);
    return (
      command && this.#permissions?.denialOf(command, Arguments.fromWords(words)) === undefined
    );
  }

  rollBack(): void {
    const { keyspace } = this.#options.context;
    keyspace.undoLog = undefined;
    this.#undoLog?.rollBack();
    // PUBLISH removes expired subscribers, and the events that report it are discarded.
    keyspace.groupState = this.#groupStateBefore;
    this.#options.discardEvents();
  }

  commit(): void {
    this.#options.context.keyspace.undoLog = undefined;
    this.#undoLog?.commit();
  }

  call(words: readonly string[]): Result {
    charge(callSteps);
    const command = findCommand(words, this.#options.context);
    if (command === undefined) return unknownCommand;
    const args = Arguments.fromWords(words);
    const rejection = this.#rejectionOf(command, args);
    if (rejection !== undefined) return rejection;
    const { keyspace, budget } = this.#options.context;
    if (!this.hasWritten && command.flags.includes('write')) {
      this.hasWritten = true;
      if (budget === undefined) keyspace.undoLog = this.#undoLog = new UndoLog(false);
    }
    try {
      const replyOrSteps = this.#start(command, args);
      if (!(replyOrSteps instanceof Uint8Array)) return catchReplyError(replyOrSteps);
      chargeCopy(replyOrSteps.length);
      return replyOrSteps;
    } catch (error) {
      return replyOf(error);
    }
  }

  #rejectionOf(command: StoreCommand, args: Arguments): Reply | undefined {
    const { flags } = command;
    const { context, isReadOnly, isMemoryFull } = this.#options;
    if (!hasArityIn(context, command, args.count)) return wrongArgumentCount;
    if (flags.includes('noscript')) return notAllowed;
    const denial = this.#permissions?.denialOf(command, args);
    if (denial !== undefined) return denials[denial];
    // A command that names channels publishes a message, which counts as a write.
    if (isReadOnly && (flags.includes('write') || command.channels !== undefined))
      return writeNotAllowed;
    // As in Redis, a script that has already written may keep writing when memory is full.
    if (isMemoryFull && !this.hasWritten && flags.includes('denyoom')) return outOfMemoryError;
    return this.#isWithinSlots(command, args) ? undefined : undeclaredSlot;
  }

  /**
   * Whether a command stays within the slots of the script's declared keys. Other slots are off
   * limits: they may be migrating or locked, and a cross-group read would miss changes to them.
   */
  #isWithinSlots({ keys, flags }: StoreCommand, args: Arguments): boolean {
    const slots = this.#slots;
    if (slots === undefined) return true;
    if (keys === noKeys) return !flags.includes('write') && !flags.includes('readonly');
    return keyIndexes(keys, args).every((index) =>
      slots.has(keySlot(args.bytes, args.starts[index], args.ends[index])),
    );
  }

  #start(command: StoreCommand, args: Arguments): Result {
    if (command.run !== undefined) return command.run(args, this.#options.context);
    const encoded = command.encode(args, this.#caller);
    if (encoded instanceof Uint8Array) return this.#startOperation(encoded);
    if ('reply' in encoded) return encoded.reply;
    const replyOrSteps = this.#startOperation(encoded.command);
    if (replyOrSteps instanceof Uint8Array) return encoded.transformReply(replyOrSteps);
    return transformSteps(replyOrSteps, encoded.transformReply);
  }

  #startOperation(command: Uint8Array): Result {
    return operationsByOpcode[command[0]!]!.run(new CommandReader(command), this.#options.context);
  }
}

function findCommand(
  [name = '', subcommand = '']: readonly string[],
  context: CommandContext,
): StoreCommand | undefined {
  if (name.length > nameLengthMax || name.includes('|')) return undefined;
  const lowerCaseName = name.toLowerCase();
  const command =
    storeCommandsByName.get(lowerCaseName) ??
    storeCommandsByName.get(`${lowerCaseName}|${subcommand.slice(0, nameLengthMax).toLowerCase()}`);
  return command?.operation === undefined || existsIn(context, command.operation)
    ? command
    : undefined;
}

function* transformSteps(steps: Steps<Reply>, transform: (reply: Reply) => Reply): Steps<Reply> {
  return transform(yield* steps);
}

function* catchReplyError(steps: Steps<Reply>): Steps<Reply> {
  try {
    return yield* steps;
  } catch (error) {
    return replyOf(error);
  }
}

function replyOf(error: unknown): Reply {
  if (error instanceof ReplyError) return error.reply;
  throw error;
}
