/** A command that the Redis front end encodes for the log, or answers by itself. */
import type { Shards } from '../../sharding/shardable/shardRanges.js';
import { type CommandDescription, type CommandInfo, describeCommand } from './commandInfo.js';
import type { Reply } from './reply.js';
import type { Request } from './request.js';

/** The connection or script that sends a command. */
export interface Caller {
  /** The wall clock of a connection, or the log time of a script, in ms. */
  nowMs(): number;
  random(): number;
  /** The slots to which commands such as KEYS are limited, or undefined if there is no limit. */
  ownSlots(): readonly Shards[] | undefined;
  /** The rules that restrict the caller's user, or undefined if the user may do everything. */
  aclRules(): string | undefined;
  isMemoryFull(): boolean;
}

/** An encoder's result: a store command (optionally with a reply conversion), or a ready reply. */
export type Encoded =
  | Uint8Array
  | { readonly command: Uint8Array; readonly transformReply: (reply: Reply) => Reply }
  | { readonly reply: Reply };

/** Encodes a request whose arity has been checked. May overwrite the buffer of a long request. */
export type Encoder = (request: Request, caller: Caller) => Encoded;

export interface EncodedCommand extends CommandInfo {
  readonly encode: Encoder;
}

/** Defines a command that the Redis front end parses with `encode`, and may answer by itself. */
export function encodedCommand(
  definition: CommandDescription & { readonly encode: Encoder },
): EncodedCommand {
  return { ...describeCommand(definition), encode: definition.encode };
}

type Definition = Parameters<typeof encodedCommand>[0];

/** Returns {@link encodedCommand} for the commands of one group, with their usual keys. */
export function encodedCommandsOf(group: Definition['group'], keys: Definition['keys']) {
  return (definition: Omit<Definition, 'group' | 'keys'> & Partial<Definition>): EncodedCommand =>
    encodedCommand({ group, keys, ...definition });
}
