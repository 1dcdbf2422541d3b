/**
 * Sharding support for the key-value store. Its shards are the slots of Redis Cluster. This module
 * finds the slots that a command touches, and encodes redirects.
 */

import { decoder } from '../../../actors/wire/utf8.js';
import {
  CommandReader,
  commandHeaderBytes,
} from '../../platform/redis/protocol/commandEncoding.js';
import { fieldEnd, MalformedDataError, varintEnd } from '../../platform/redis/protocol/fields.js';
import { keySlot, slotCount } from '../../platform/redis/protocol/keySlot.js';
import { latin1 } from '../../platform/redis/protocol/latin1.js';
import { errorReply, mayBeRedirect, type Reply } from '../../platform/redis/protocol/reply.js';
import type { ShardObjection } from '../../platform/sharding/shardable/shardable.js';
import { allArgumentsKeys, keyIndexes, keysAndValues, oneKey } from './commands/command.js';
import { operationsByOpcode } from './commands/commandTable.js';
import { argumentsOf, nestedCommandReader, slotScopeOf } from './commands/commandTraits.js';
import { isSettingsOpcode } from './groupState/groupSettings.js';
import { isContainer, operation } from './kvCommand.js';

/**
 * Returns the slots of the keys that a command or query names, or the slots that it is restricted
 * to. Returns `'all'` for a command that clears the store.
 */
export function slotsOf(command: Uint8Array): readonly number[] | 'all' {
  if (command.length < cachedBytesMin) return slotsOfSpan(command, 0, command.length);
  const slots = slotsOfLargeCommands.get(command) ?? slotsOfSpan(command, 0, command.length);
  slotsOfLargeCommands.set(command, slots);
  return slots;
}

/** Caches the slots of large commands, since routing, locking and applying all need them. */
const slotsOfLargeCommands = new WeakMap<Uint8Array, readonly number[] | 'all'>();
const cachedBytesMin = 64 * 1024;

/** Scratch space in which `distinctSlots` marks the slots that it has seen. */
const isSlotSeen = new Uint8Array(slotCount);

function distinctSlots(slots: readonly number[]): readonly number[] {
  const distinct: number[] = [];
  for (const slot of slots) {
    if (isSlotSeen[slot] !== 1) distinct.push(slot);
    isSlotSeen[slot] = 1;
  }
  for (const slot of distinct) isSlotSeen[slot] = 0;
  return distinct;
}

function slotsOfSpan(bytes: Uint8Array, start: number, end: number): readonly number[] | 'all' {
  const opcode = bytes[start]!;
  if (isSettingsOpcode(opcode)) return [];
  try {
    // Route an unknown opcode by its first field, as old releases did, so that old logs replay.
    const hasOneKey = (operationsByOpcode[opcode]?.keys ?? oneKey) === oneKey;
    if (hasOneKey && !isContainer(opcode)) return [slotOfKey(bytes, start, end)];
    const slots = slotsOfCommand(end - start === bytes.length ? bytes : bytes.subarray(start, end));
    return slots !== 'all' && slots.length > 1 ? distinctSlots(slots) : slots;
  } catch (error) {
    // Report no slots for a malformed command. It gets an error reply when it is executed.
    if (error instanceof MalformedDataError) return [];
    throw error;
  }
}

/** Whether a command, or any command of a transaction, covers the whole keyspace. */
export function coversAllKeys(command: Uint8Array): boolean {
  const opcode = command[0]!;
  if (opcode === operation.transaction) return transactionCommands(command).some(coversAllKeys);
  if (slotScopeOf(opcode)?.coversKeyspace !== true) return false;
  const slots = slotsOf(command);
  return slots === 'all' || slots.length === 0;
}

/** Returns the commands of a transaction. */
export function transactionCommands(transaction: Uint8Array): readonly Uint8Array[] {
  const reader = nestedCommandReader(transaction);
  const commands: Uint8Array[] = [];
  while (reader.hasMore) commands.push(reader.field());
  return commands;
}

/** Returns the slot of the first argument of the command in `bytes[start, end)`. */
function slotOfKey(bytes: Uint8Array, start: number, end: number): number {
  const keyEnd = fieldEnd(bytes, start + commandHeaderBytes);
  if (keyEnd > end) throw new MalformedDataError('a key is truncated');
  return keySlot(bytes, varintEnd(bytes, start + commandHeaderBytes), keyEnd);
}

function slotsOfCommand(command: Uint8Array): readonly number[] | 'all' {
  const opcode = command[0]!;
  if (opcode === operation.transaction) return slotsOfTransaction(command);
  if (opcode === operation.batch) return slotsOfCommands(new CommandReader(command));
  const definition = operationsByOpcode[opcode]!;
  if ('slotsOf' in definition.keys) return definition.keys.slotsOf(new CommandReader(command));
  const { keys } = definition;
  if (!definition.hasRawArguments && (keys === allArgumentsKeys || keys === keysAndValues))
    return slotsOfEveryNthField(command, keys[2]);
  const args = argumentsOf(definition, command);
  const { starts, ends } = args;
  return keyIndexes(definition.keys, args).map((index) =>
    keySlot(command, starts[index], ends[index]),
  );
}

/** Finds the slots of MSET, MGET or DEL without first building a possibly huge list of fields. */
function slotsOfEveryNthField(command: Uint8Array, step: number): readonly number[] {
  const slots: number[] = [];
  const reader = new CommandReader(command);
  for (let index = 0; reader.hasMore; index++) {
    reader.next();
    if (index % step === 0) slots.push(keySlot(command, reader.start, reader.end));
  }
  return slots;
}

/** Returns the slots of a transaction's watched keys and of its commands. */
function slotsOfTransaction(command: Uint8Array): readonly number[] {
  const watchedSlots: number[] = [];
  const reader = new CommandReader(command);
  for (let remaining = reader.varint(); remaining > 0; remaining--) {
    reader.next();
    watchedSlots.push(keySlot(reader.bytes, reader.start, reader.end));
    reader.varint();
  }
  return slotsOfCommands(reader, watchedSlots);
}

/** For a read of slot ranges, returns a string that is equal only for reads of the same slots. */
function rangeReadIdOf(bytes: Uint8Array, start: number, end: number): string | undefined {
  const opcode = bytes[start];
  if (opcode === operation.countSlots || opcode === operation.scan)
    return latin1(bytes, start, end);
  if (opcode !== operation.randomKey || end <= start + commandHeaderBytes) return undefined;
  try {
    const rangesStart = fieldEnd(bytes, start + commandHeaderBytes);
    return rangesStart < end ? `random ${latin1(bytes, rangesStart, end)}` : undefined;
  } catch (error) {
    if (error instanceof MalformedDataError) return undefined;
    throw error;
  }
}

/** Adds the slots of the reader's remaining commands to `slots`. */
function slotsOfCommands(reader: CommandReader, slots: number[] = []): readonly number[] {
  let addedRanges: Set<string> | undefined;
  while (reader.hasMore) {
    reader.next();
    const { bytes, start, end } = reader;
    // Handle equal reads only once: a batch may repeat a read of thousands of slots many times.
    const ranges = rangeReadIdOf(bytes, start, end);
    if (ranges !== undefined) {
      if (addedRanges?.has(ranges)) continue;
      (addedRanges ??= new Set()).add(ranges);
    }
    const commandSlots = slotsOfSpan(bytes, start, end);
    if (commandSlots !== 'all') for (const slot of commandSlots) slots.push(slot);
  }
  return slots;
}

/**
 * Encodes a Redis Cluster redirect (MOVED or TRYAGAIN). Its target `to` is the name of a Raft
 * group, not a network address. Clients never see this text. It must not change, because sessions
 * keep replies in the replicated state.
 */
export function encodeRedirect(reason: 'busy' | 'moved', slot: number, to: string): Reply {
  if (reason === 'moved') return errorReply(`MOVED ${slot} ${to}`);
  return errorReply(`TRYAGAIN slot ${slot} is on its way to ${to}`);
}

const redirectPattern = /^(MOVED|TRYAGAIN) (?:slot )?(\d+)(?:.* (\S+))?/u;

/** Decodes a reply of `encodeRedirect`. Returns undefined for any other reply. */
export function decodeRedirect(reply: Reply): ShardObjection | undefined {
  if (!mayBeRedirect(reply)) return undefined;
  const text = decoder.decode(reply.subarray(1));
  const [, code, slot, to = ''] = redirectPattern.exec(text) ?? [];
  if (code === undefined) return undefined;
  return { why: code === 'MOVED' ? 'moved' : 'busy', shard: Number(slot), to };
}
