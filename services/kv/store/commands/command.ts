/**
 * Declares the record that defines a data command, and the context in which the command runs.
 *
 * Add new commands with `defineCommand`: the log holds their opcode and raw arguments, and the
 * store parses them. The commands of releases 0.1.0 and 0.2.0 are parsed before they are logged.
 * Each of their encodings is an `Operation`, and `encodedCommand` maps command names to it.
 */

import type { Steps } from '../../../../actors/applying/slicing.js';
import {
  type CommandReader,
  commandFromFields,
  commandFromRequest,
  commandHeaderBytes,
  firstQueryOpcode,
} from '../../../platform/redis/protocol/commandEncoding.js';
import {
  type CommandDescription,
  describeCommand,
  hasArity,
  runsInStore,
} from '../../../platform/redis/protocol/commandInfo.js';
import type {
  Caller,
  EncodedCommand,
  Encoder,
} from '../../../platform/redis/protocol/encodedCommand.js';
import { limitError, wrongArity } from '../../../platform/redis/protocol/errors.js';
import { FieldReader } from '../../../platform/redis/protocol/fields.js';
import type { Keys } from '../../../platform/redis/protocol/keyPositions.js';
import { latin1, latin1Bytes } from '../../../platform/redis/protocol/latin1.js';
import { integer, type Reply } from '../../../platform/redis/protocol/reply.js';
import { argument, type Request } from '../../../platform/redis/protocol/request.js';
import type { Keyspace } from '../keyspace.js';
import type { ByteSpan } from '../record.js';
import { Arguments } from './arguments.js';
import type { Budget } from './budget.js';
import type { LongStrings } from './longStrings.js';
import type { StoreEvent } from './storeEvent.js';

export * from '../../../platform/redis/protocol/keyPositions.js';

/** Maximum length of a value. It affects the replicated state, so it is not configurable. */
export const stringBytesMax = 8 * 1024 * 1024;
/** Maximum size of a reply. It fits in one message, so it can be forwarded between servers. */
export const replyBytesMax = 15 * 1024 * 1024;
/**
 * Size of each group's range of key versions. The ranges are disjoint, so a migrated key never gets
 * a version that it had in another group.
 */
export const versionsPerGroup = 2 ** 45;
/** An operation on many keys or elements pauses after this many. */
export const keysPerStep = 256;

export const zeroReply = integer(0);
export const oneReply = integer(1);
/** The error for a command that was not run because its reply would be too long. */
export const replyTooLong = limitError(
  `ERR the reply is longer than ${replyBytesMax} bytes; ask for fewer keys`,
);

/**
 * A command's reply, or a generator of steps if it may take long. No other command changes the
 * keyspace between those steps.
 */
export type Result = Reply | Steps<Reply>;

/** What a command sees while it runs. All commands of a transaction share one context. */
export interface CommandContext {
  /** The data. `keyspace.now` is the log time. */
  readonly keyspace: Keyspace;
  /** The version that written keys get. It is 0 in a query. */
  readonly version: number;
  /** The reply size limit. A write that would exceed it has no effect and gets `replyTooLong`. */
  readonly replyBytesMax: number;
  /** The number of execution steps that the scripts of this log entry have used so far. */
  scriptSteps: number;
  /** Whether the log entry is a batch. A command that returns `replyTooLong` ends a batch early. */
  readonly isBatch: boolean;
  /** The limits on the running command. Undefined in an entry without limits. */
  readonly budget: Budget | undefined;
  /** In a trial, the most steps of work that cannot pause. Beyond them, throw `TrialTooLong`. */
  readonly trialStepsMax?: number | undefined;
  /**
   * Whether the commands, options and results of feature level 5 apply. They do in a query, and
   * from the group's first entry with limits on. Earlier entries keep the results of 0.3.0.
   */
  readonly hasLevel5: boolean;
  readonly longStrings: LongStrings;
  /** Set if a script has called the command. */
  readonly isInScript?: true;
  /** Returns a number in [0, 1). Every server gets the same sequence for a log entry. */
  random(): number;
  /**
   * Returns the log time, in ms. Log time stands still in an idle group, so a query that sets
   * `readsClock` gets the caller's wall clock if that is later.
   */
  clockMs(): number;
  /** Reports an event to this server's listener, once the entry has been applied. */
  emit(event: StoreEvent): void;
  /** Returns the interface by which a script runs commands. Requires `runsCommands` to be set. */
  beginScript(script: ScriptOptions): ScriptCaller;
}

export interface ScriptOptions {
  /** The keys that the script declares. */
  readonly keys: readonly ByteSpan[];
  readonly isReadOnly: boolean;
  readonly ignoresMemoryLimit?: boolean;
}

export interface ScriptCaller {
  /** Runs a command, or returns an error reply. `words` are its name and arguments, in Latin-1. */
  call(words: readonly string[]): Result;
  /** Whether the script's user may run a command. Returns undefined for an unknown command. */
  isPermitted(words: readonly string[]): boolean | undefined;
  /**
   * Undoes the writes and events of all calls, including a call that is still in progress. This and
   * `commit` are for entries without limits. Otherwise the execution rolls back.
   */
  rollBack(): void;
  /** Keeps the writes that have not been rolled back. Must be called when the script has ended. */
  commit(): void;
  readonly hasWritten: boolean;
  readonly isMemoryFull: boolean;
}

/**
 * Estimates a command's work, in units of about half a microsecond. The estimate decides whether
 * the command runs in slices, and never affects its result. `constantWork`, `perArgumentWork` and
 * `searchPerArgument` also promise that the work is proportional to the request and one value. Any
 * other function makes the command open-ended, so that its log entry carries limits.
 */
export type Work = (args: Arguments, keyspace: Keyspace) => number;

export const constantWork: Work = () => 0;
export const perArgumentWork: Work = (args) => args.count - 1;
/** The work of a command that searches for or inserts each of its arguments after the key. */
export const searchPerArgument: Work = ({ count, starts, ends }) =>
  8 * (count - 2) + (ends[count - 1]! - starts[1]!) / 256;
/** The work of decimal arithmetic, whose numbers may have thousands of digits. */
export const decimalWork: Work = () => 256;
/** The work of a command that may copy a value of several megabytes. */
export const valueCopyWork: Work = () => 256;

/** The metadata and implementation of one opcode, used by the store, routing and pipelining. */
export interface Operation {
  /** The first byte of the encoded command. Opcodes from 128 on are read-only. */
  readonly opcode: number;
  /** Set if feature level 5 has added the opcode, which is unknown in earlier entries. */
  readonly isOfLevel5?: boolean | undefined;
  /** Which of the command's fields are keys. A command without keys gives its slots instead. */
  readonly keys: Keys | SlotScope;
  /** Whether the reply can contain stored data of any length. May depend on the command's flags. */
  readonly reply: 'short' | 'long' | ((flags: number) => 'short' | 'long');
  readonly work: Work;
  /**
   * How to merge the replies if the keys span several groups, each of which runs the command on its
   * own keys: add them up, list one element per key, or use a constant reply. If this is absent,
   * such a command fails with CROSSSLOT.
   */
  readonly acrossGroups?: 'sum' | 'list' | Reply;
  /** Set if the arguments are logged unparsed. Extra fields may follow them; see `callerFlag`. */
  readonly hasRawArguments?: true;
  readonly run: Run;
}

/** Executes an operation. It must be deterministic, and read all its arguments before any write. */
export type Run = (command: CommandReader, context: CommandContext) => Result;

export interface SlotScope {
  /** Returns the slots that the command is restricted to, or [] if it is unrestricted. */
  readonly slotsOf: (command: CommandReader) => readonly number[] | 'all';
  /** Whether an unrestricted command concerns the keys of all groups. */
  readonly coversKeyspace: boolean;
}

export interface StoreCommand extends EncodedCommand {
  /** The command's own operation. This field and `run` are set only by `defineCommand`. */
  readonly operation?: Operation;
  readonly run?: CommandDefinition['run'];
  readonly level4Arity?: number | undefined;
}

export interface CommandDefinition
  extends CommandDescription,
    Pick<Operation, 'opcode' | 'work' | 'isOfLevel5'> {
  /** The arity below feature level 5, if it differs. */
  readonly level4Arity?: number;
  readonly reply: 'short' | 'long';
  /** Set for a read that calls `context.random`. The front end then sends a seed. */
  readonly isRandom?: boolean;
  /** Set for a read that calls `context.clockMs`. The front end sends its clock as the seed. */
  readonly readsClock?: boolean;
  /** Set for a command that calls `context.beginScript`. */
  readonly runsCommands?: boolean;
  /** Executes the command. It must be deterministic, and parse all arguments before any write. */
  readonly run: (args: Arguments, context: CommandContext) => Result;
}

/**
 * The flags of a command with raw arguments. `seed` and `aclRules` each mean that an extra field
 * follows the arguments. `wantsExpiry` is for blocking pops; see `collections/blockingPops.ts`.
 */
export const callerFlag = { seed: 1, aclRules: 2, memoryFull: 4, wantsExpiry: 8 } as const;

/** Defines a command whose arguments are logged raw and parsed by the store. */
export function defineCommand(definition: CommandDefinition): StoreCommand {
  const { name, opcode, keys, reply, work, run, isOfLevel5, level4Arity } = definition;
  const { isRandom, readsClock, runsCommands } = definition;
  const info = describeCommand(definition);
  if (!runsInStore(info) || info.flags.includes('readonly') !== opcode >= firstQueryOpcode)
    throw new Error(`The flags of '${name}' do not match its opcode ${opcode}.`);
  const operation: Operation = {
    opcode,
    isOfLevel5,
    keys,
    reply,
    work,
    hasRawArguments: true,
    run({ bytes }, context) {
      const args = rawArguments(bytes);
      return hasArityIn(context, definition, args.count) ? run(args, context) : wrongArity(name);
    },
  };
  const encode: Encoder =
    isRandom || readsClock || runsCommands
      ? (request, caller) => encodeWithCaller(definition, request, caller)
      : (request) => commandFromRequest(opcode, 0, request);
  return { ...info, encode, operation, run, level4Arity };
}

/** Like `hasArity`, by the rules of the running entry's feature level. */
export function hasArityIn(
  context: CommandContext,
  command: Pick<StoreCommand, 'arity' | 'level4Arity'>,
  count: number,
): boolean {
  const { level4Arity } = command;
  return hasArity(
    level4Arity === undefined || context.hasLevel5 ? command : { arity: level4Arity },
    count,
  );
}

/** Whether an operation exists by the rules of the running entry's feature level. */
export const existsIn = (context: CommandContext, { isOfLevel5 }: Operation): boolean =>
  isOfLevel5 !== true || context.hasLevel5;

/** An encoder that passes the arguments to an operation unchanged. */
export function passThroughEncoder(opcode: number, flags = 0): Encoder {
  return (request) => commandFromRequest(opcode, flags, request);
}

function encodeWithCaller(
  { opcode, isRandom, readsClock, runsCommands }: CommandDefinition,
  request: Request,
  caller: Caller,
): Uint8Array {
  let flags = runsCommands && caller.isMemoryFull() ? callerFlag.memoryFull : 0;
  const rules = runsCommands ? caller.aclRules() : undefined;
  const hasSeed = isRandom || readsClock;
  if (!hasSeed && rules === undefined) return commandFromRequest(opcode, flags, request);
  const fields: Uint8Array[] = [];
  for (let index = 1; index < request.count; index++) fields.push(argument(request, index));
  if (hasSeed) {
    flags |= callerFlag.seed;
    fields.push(
      latin1Bytes(String(Math.floor(isRandom ? caller.random() * 2 ** 32 : caller.nowMs()))),
    );
  }
  if (rules !== undefined) {
    flags |= callerFlag.aclRules;
    fields.push(latin1Bytes(rules));
  }
  return commandFromFields(opcode, flags, fields);
}

const trailingFieldCount = (flags: number): number => (flags & 1) + ((flags >> 1) & 1);

/** Decodes the arguments of a command of `defineCommand`. Throws `MalformedDataError`. */
export function rawArguments(command: Uint8Array): Arguments {
  return Arguments.fromFields(command, commandHeaderBytes, trailingFieldCount(command[1]!));
}

/** The caller's settings, which are logged together with a command's raw arguments. */
export interface CallerFields {
  readonly seed: number | undefined;
  readonly aclRules: string | undefined;
  readonly isMemoryFull: boolean;
}

/** Decodes the caller's seed, ACL rules and memory flag. Throws `MalformedDataError`. */
export function readCallerFields(command: Uint8Array): CallerFields {
  const flags = command[1]!;
  const isMemoryFull = (flags & callerFlag.memoryFull) !== 0;
  const reader = new FieldReader(command, rawArguments(command).ends.at(-1) || commandHeaderBytes);
  const seed = flags & callerFlag.seed ? Number(latin1(reader.field())) : undefined;
  const aclRules = flags & callerFlag.aclRules ? latin1(reader.field()) : undefined;
  return { seed, aclRules, isMemoryFull };
}
