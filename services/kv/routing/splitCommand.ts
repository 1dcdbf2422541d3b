/**
 * Splits a store command whose keys are in several groups into one part per group, and merges the
 * groups' replies. The parts run as one transaction.
 */

import {
  allocateCommand,
  CommandReader,
  commandHeaderBytes,
} from '../../platform/redis/protocol/commandEncoding.js';
import {
  FieldReader,
  fieldSize,
  putBytes,
  putField,
} from '../../platform/redis/protocol/fields.js';
import { keySlot, slotCount } from '../../platform/redis/protocol/keySlot.js';
import { latin1 } from '../../platform/redis/protocol/latin1.js';
import { array, integer, type Reply, replyType } from '../../platform/redis/protocol/reply.js';
import {
  TransactionEncoder,
  type WatchedKey,
} from '../../platform/redis/protocol/transactionEncoder.js';
import type { KeyPositions } from '../store/commands/command.js';
import { operationsByOpcode } from '../store/commands/commandTable.js';
import { getFlag, operation } from '../store/kvCommand.js';
import { coversAllKeys, slotsOf, transactionCommands } from '../store/slots.js';

export type SlotOwnerLookup = (slot: number) => string;

export interface SplitCommand {
  /** For each group, the commands that it runs in sequence. */
  readonly parts: ReadonlyMap<string, readonly Uint8Array[]>;
  /** Whether the reply is known in advance, independent of the groups' replies. */
  readonly hasConstantReply: boolean;
  /** Merges the groups' replies into the client's reply. */
  readonly mergeReplies: (replies: ReadonlyMap<string, readonly Reply[]>) => Reply;
}

/** A single command split into one command per group. */
interface CommandParts {
  readonly commands: ReadonlyMap<string, Uint8Array>;
  mergeReplies(replies: ReadonlyMap<string, Reply>): Reply;
}

/** Splits a command by the groups that own its keys. Returns undefined if it cannot be split. */
export function splitCommand(
  command: Uint8Array,
  groupOf: SlotOwnerLookup,
): SplitCommand | undefined {
  if (command[0] === operation.transaction) return splitTransaction(command, groupOf);
  const parts = splitByKeys(command, groupOf);
  if (parts === undefined) return undefined;
  const commandsByGroup = new Map<string, readonly Uint8Array[]>();
  for (const [group, groupCommand] of parts.commands) commandsByGroup.set(group, [groupCommand]);
  return {
    parts: commandsByGroup,
    hasConstantReply: command[0] === operation.setAll,
    mergeReplies(replies) {
      const replyByGroup = new Map<string, Reply>();
      for (const [group, groupReplies] of replies) replyByGroup.set(group, groupReplies[0]!);
      return parts.mergeReplies(replyByGroup);
    },
  };
}

/** Returns two slots that prevent a split: they must be in the same group, but are not. */
export function separatedSlots(
  command: Uint8Array,
  groupOf: SlotOwnerLookup,
): readonly [number, number] | undefined {
  const isExec = command[0] === operation.transaction;
  for (const part of isExec ? transactionCommands(command) : [command]) {
    const needsOwnVote = isExec && part[0] === operation.setAllIfAbsent;
    if (argumentsPerKey(part[0]!) !== undefined && !needsOwnVote) continue;
    const slots = slotsOf(part);
    if (slots === 'all') continue;
    const separatedSlot = slots.find((slot) => groupOf(slot) !== groupOf(slots[0]!));
    if (separatedSlot !== undefined) return [slots[0]!, separatedSlot];
  }
  return undefined;
}

/** Returns how many arguments a command takes per key, or undefined if it cannot be split. */
export function argumentsPerKey(opcode: number): number | undefined {
  const definition = operationsByOpcode[opcode];
  return definition?.acrossGroups === undefined ? undefined : (definition.keys as KeyPositions)[2];
}

/**
 * Splits a command other than EXEC. Returns undefined if it cannot be split. A command without keys
 * goes to the group of `defaultSlot`.
 */
function splitByKeys(
  command: Uint8Array,
  groupOf: SlotOwnerLookup,
  defaultSlot?: number,
): CommandParts | undefined {
  const slots = slotsOf(command);
  if (slots === 'all' || coversAllKeys(command)) return undefined;
  const firstSlot = slots[0] ?? defaultSlot;
  if (firstSlot === undefined) return undefined;
  const firstGroup = groupOf(firstSlot);
  if (slots.every((slot, index) => index === 0 || groupOf(slot) === firstGroup)) {
    return {
      commands: new Map<string, Uint8Array>().set(firstGroup, command),
      mergeReplies: (replies) => replies.get(firstGroup)!,
    };
  }
  const reader = new CommandReader(command);
  const { opcode, flags } = reader;
  const argumentCount = argumentsPerKey(opcode);
  if (argumentCount === undefined) return undefined;
  const groupNames: string[] = [];
  for (const slot of slots) {
    const group = groupOf(slot);
    if (!groupNames.includes(group)) groupNames.push(group);
    partIndexBySlot[slot] = groupNames.indexOf(group);
  }
  const parts = groupNames.map(() => ({ bytes: noBytes, length: commandHeaderBytes, keyCount: 0 }));
  /** For each key, the index of its part, and the end offset of its arguments. */
  const [keyParts, keyEnds]: [number[], number[]] = [[], []];
  // A command may have 200,000 keys, so avoid allocating an object per key.
  while (reader.hasMore) {
    const { offset } = reader;
    reader.next();
    const partIndex = partIndexBySlot[keySlot(command, reader.start, reader.end)]!;
    for (let index = 1; index < argumentCount; index++) reader.next();
    parts[partIndex]!.length += reader.offset - offset;
    parts[partIndex]!.keyCount++;
    keyParts.push(partIndex);
    keyEnds.push(reader.offset);
  }
  for (const part of parts) {
    part.bytes = allocateCommand(part.length);
    // A single value is fetched with GET, which avoids copying it into an array.
    const isGet = opcode === operation.getAll && part.keyCount === 1;
    part.bytes[0] = isGet ? operation.get : opcode;
    part.bytes[1] = isGet ? getFlag.nilIfWrongType : flags;
    part.length = commandHeaderBytes;
  }
  for (let key = 0; key < keyParts.length; key++) {
    const part = parts[keyParts[key]!]!;
    const start = key === 0 ? commandHeaderBytes : keyEnds[key - 1]!;
    part.length = putBytes(part.bytes, part.length, command, start, keyEnds[key]!);
  }
  return {
    commands: new Map(groupNames.map((group, index) => [group, parts[index]!.bytes])),
    mergeReplies: (replies) =>
      mergeKeyReplies(
        opcode,
        keyParts,
        groupNames.map((group) => replies.get(group)!),
      ),
  };
}

const noBytes: Uint8Array = new Uint8Array(0);
/** During a call of `splitByKeys`, the index of the part that gets the keys of each slot. */
const partIndexBySlot = new Uint16Array(slotCount);

/** Merges the groups' replies. `keyParts` gives the index of the reply that covers each key. */
function mergeKeyReplies(
  opcode: number,
  keyParts: readonly number[],
  replies: readonly Reply[],
): Reply {
  for (const reply of replies) if (reply[0] === replyType.error) return reply;
  const merge = operationsByOpcode[opcode]!.acrossGroups!;
  if (merge instanceof Uint8Array) return merge;
  if (merge === 'sum') return integer(replies.reduce((sum, reply) => sum + numberOf(reply), 0));
  const sizeOf = (reply: Reply) =>
    reply[0] === replyType.array ? reply.length - 1 : fieldSize(reply.length);
  const merged = new Uint8Array(replies.reduce((sum, reply) => sum + sizeOf(reply), 1));
  merged[0] = replyType.array;
  const readers = replies.map((reply) => new FieldReader(reply, 1));
  let length = 1;
  for (const partIndex of keyParts) {
    const reader = readers[partIndex]!;
    const { bytes, offset } = reader;
    if (bytes[0] === replyType.array) {
      reader.next();
      length = putBytes(merged, length, bytes, offset, reader.offset);
    } else length = putField(merged, length, bytes);
  }
  return merged;
}

const numberOf = (reply: Reply) => Number(latin1(reply, 1, reply.length));

/** One group's part of an EXEC. */
class TransactionPart {
  readonly watched: WatchedKey[] = [];
  readonly commands = new TransactionEncoder();

  /**
   * Encodes this group's part of the EXEC. The watched keys go into a separate command, so that
   * they are checked before any queued command runs.
   */
  encode(): readonly Uint8Array[] {
    const watchCheck = new TransactionEncoder().encode(this.watched).command;
    const body = this.commands.encode([]).command;
    return this.watched.length === 0 ? [body] : [watchCheck, body];
  }
}

function splitTransaction(command: Uint8Array, groupOf: SlotOwnerLookup): SplitCommand | undefined {
  const byGroup = new Map<string, TransactionPart>();
  const partOf = (group: string) => {
    const part = byGroup.get(group) ?? new TransactionPart();
    byGroup.set(group, part);
    return part;
  };
  const reader = new CommandReader(command);
  for (let remaining = reader.varint(); remaining > 0; remaining--) {
    const key = reader.field();
    partOf(groupOf(keySlot(key))).watched.push({ key, version: reader.varint() });
  }
  const splitCommands: CommandParts[] = [];
  const [firstSlot = 0] = slotsOf(command) as readonly number[];
  while (reader.hasMore) {
    const queuedCommand = reader.field();
    const parts = splitByKeys(queuedCommand, groupOf, firstSlot);
    // An MSETNX across groups is not supported inside EXEC. The MSETNX may fail while the rest of
    // the EXEC succeeds, so its groups would need a separate commit vote.
    const needsOwnVote =
      queuedCommand[0] === operation.setAllIfAbsent &&
      parts !== undefined &&
      parts.commands.size > 1;
    if (parts === undefined || needsOwnVote) return undefined;
    splitCommands.push(parts);
    for (const [group, groupCommand] of parts.commands) partOf(group).commands.add(groupCommand);
  }
  return {
    parts: new Map([...byGroup].map(([group, part]) => [group, part.encode()])),
    hasConstantReply: false,
    mergeReplies: (replies) => mergeTransactionReplies(splitCommands, replies),
  };
}

/** Builds the reply to EXEC by merging, for each command, the replies of its groups. */
function mergeTransactionReplies(
  splitCommands: readonly CommandParts[],
  replies: ReadonlyMap<string, readonly Reply[]>,
): Reply {
  const readers = new Map<string, FieldReader>();
  for (const [group, groupReplies] of replies) {
    const reply = groupReplies.at(-1)!;
    // A reply other than an array means that the EXEC did not run.
    if (reply[0] !== replyType.array) return reply;
    readers.set(group, new FieldReader(reply, 1));
  }
  const nextReplyOf = (group: string) => readers.get(group)!.field();
  return array(
    splitCommands.map((parts) =>
      parts.mergeReplies(
        new Map([...parts.commands.keys()].map((group) => [group, nextReplyOf(group)])),
      ),
    ),
  );
}
