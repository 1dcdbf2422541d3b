/** Describes a blocking command: the keys that it waits for, and how to retry and undo it. */

import { commandFromFields } from '../../../platform/redis/protocol/commandEncoding.js';
import { ReplyError } from '../../../platform/redis/protocol/errors.js';
import { latin1Bytes } from '../../../platform/redis/protocol/latin1.js';
import type { Reply } from '../../../platform/redis/protocol/reply.js';
import { TransactionEncoder } from '../../../platform/redis/protocol/transactionEncoder.js';
import { formatId } from '../../store/collections/stream.js';
import type { Arguments } from '../../store/commands/arguments.js';
import { flatten, splitExpiry, timeoutAt } from '../../store/commands/collections/blockingPops.js';
import { listSides } from '../../store/commands/collections/lists.js';
import { parseMultiPop } from '../../store/commands/collections/parsing.js';
import { sortedSetSides } from '../../store/commands/collections/sortedSets.js';
import { parseId, parseReadOptions } from '../../store/commands/collections/streamOptions.js';
import { callerFlag, rawArguments, type StoreCommand } from '../../store/commands/command.js';
import { storeCommandsByName } from '../../store/commands/commandTable.js';
import type { KeyState } from '../../store/commands/keyState.js';
import { operation } from '../../store/kvCommand.js';
import { valueType } from '../../store/record.js';

export interface BlockingRequest {
  readonly command: Uint8Array;
  /** How long the client is willing to wait, in ms. 0 means forever. */
  readonly timeoutMs: number;
  /** The keys that the command waits on, as Latin-1 strings. */
  readonly keys: readonly string[];
  /** The consumer group for which the command waits on each of its keys. */
  readonly group?: string;
  /** Whether the command may be tried on each key separately, if its keys are in several groups. */
  readonly isDivisible: boolean;
  /** The keys whose state must be passed to `onStart` before the first attempt. */
  readonly startKeys?: readonly string[];
  onStart?(key: string, state: KeyState): void;
  isReady(key: string, state: KeyState): boolean;
  /** Returns the command restricted to `key`, or the whole command if `key` is omitted. */
  commandFor(key?: string): Uint8Array;
  /** Returns the client's reply for the result of an attempt. By default, that is the result. */
  replyOf?(result: Reply): Reply;
  /**
   * Returns commands that put the popped elements in `result` back into their key. Each is needed
   * only if the one before has returned null.
   */
  undo?(result: Reply): readonly Uint8Array[];
}

/**
 * Describes an encoded blocking command. Returns undefined if it does not wait: for a read of
 * streams without BLOCK, and for invalid arguments, which the store reports.
 */
export function blockingRequestOf(
  record: StoreCommand,
  command: Uint8Array,
): BlockingRequest | undefined {
  const args = rawArguments(command);
  try {
    if (record.name === 'xread') return streamReadRequest(command, args);
    if (record.name === 'xreadgroup') return groupReadRequest(command, args);
    const isMove = record.name === 'blmove' || record.name === 'brpoplpush';
    return isMove ? moveRequest(command, args) : pop(record, command, args);
  } catch (error) {
    if (error instanceof ReplyError) return undefined;
    throw error;
  }
}

const textsOf = (args: Arguments, from: number, to = args.count): string[] =>
  Array.from({ length: to - from }, (_, offset) => args.text(from + offset));

function withWords(command: Uint8Array, words: readonly string[], flags = 0): Uint8Array {
  const fields = words.map((word) => latin1Bytes(word));
  return commandFromFields(command[0]!, flags, fields);
}

const encode = (name: string, fields: readonly Uint8Array[]): Uint8Array =>
  commandFromFields(storeCommandsByName.get(name)!.operation!.opcode, 0, fields);

function moveRequest(command: Uint8Array, args: Arguments): BlockingRequest {
  return {
    command,
    timeoutMs: timeoutAt(args, args.count - 1),
    keys: [args.text(1)],
    isDivisible: false,
    isReady: (_key, { type }) => type === valueType.list,
    commandFor: () => command,
  };
}

function pop({ name, group }: StoreCommand, command: Uint8Array, args: Arguments): BlockingRequest {
  const isList = group === 'list';
  const isMultiPop = name.endsWith('mpop');
  const { firstKey, keysEnd, isFromEnd } = isMultiPop
    ? parseMultiPop(args, 2, isList ? listSides : sortedSetSides)
    : { firstKey: 1, keysEnd: args.count - 1, isFromEnd: name === 'brpop' };
  return {
    command,
    timeoutMs: timeoutAt(args, isMultiPop ? 1 : keysEnd),
    keys: textsOf(args, firstKey, keysEnd),
    isDivisible: true,
    isReady: (_key, { type }) => type === (isList ? valueType.list : valueType.sortedSet),
    commandFor(key) {
      if (key === undefined) return command.with(1, callerFlag.wantsExpiry);
      const words = [...(isMultiPop ? ['0', '1'] : []), key, ...textsOf(args, keysEnd)];
      return withWords(command, words, callerFlag.wantsExpiry);
    },
    replyOf: (result) => splitExpiry(result).reply,
    undo(result) {
      const { reply, expiresAt } = splitExpiry(result);
      const [key, ...popped] = flatten(reply).map((leaf) => leaf.subarray(1));
      // Reverse, so that list elements return in their old order, and scores precede members.
      popped.reverse();
      const add = isList
        ? encode(isFromEnd ? 'rpush' : 'lpush', [key!, ...popped])
        : encode('zadd', [key!, latin1Bytes('nx'), ...popped]);
      return expiresAt === undefined ? [add] : [recreate(key!, add, expiresAt), add];
    },
  };
}

/** Returns a transaction that runs `add` and sets the expiry, unless the key exists. */
function recreate(key: Uint8Array, add: Uint8Array, expiresAt: Uint8Array): Uint8Array {
  const encoder = new TransactionEncoder();
  encoder.add(add);
  encoder.add(commandFromFields(operation.expire, 0, [key, expiresAt]));
  return encoder.encode([{ key, version: 0 }]).command;
}

function streamReadRequest(command: Uint8Array, args: Arguments): BlockingRequest | undefined {
  const { blockMs, firstKey, keyCount } = parseReadOptions(args);
  if (blockMs === undefined) return undefined;
  const keys = textsOf(args, firstKey, firstKey + keyCount);
  const idTexts = textsOf(args, firstKey + keyCount);
  /** The id after which to read each stream. An id given as `$` is undefined until `onStart`. */
  const ids = idTexts.map((id) => (id === '$' ? undefined : parseId(id === '+' ? '0' : id)));
  return {
    command,
    timeoutMs: blockMs,
    keys,
    isDivisible: false,
    startKeys: keys.filter((_, index) => ids[index] === undefined),
    onStart(key, { lastId }) {
      for (const [index, other] of keys.entries()) if (other === key) ids[index] ??= lastId;
    },
    isReady: (key, { newestId }) =>
      keys.some((other, index) => other === key && newestId > ids[index]!),
    commandFor(key) {
      const texts = idTexts.map((text, index) => (text === '$' ? formatId(ids[index]!) : text));
      return withWords(command, [...textsOf(args, 1, firstKey), ...streamsOf(keys, texts, key)]);
    },
  };
}

/** The entries of a departed client are not put back: they are pending, as in Redis. */
function groupReadRequest(command: Uint8Array, args: Arguments): BlockingRequest | undefined {
  const { blockMs, firstKey, keyCount, groupIndex } = parseReadOptions(args, true);
  if (blockMs === undefined) return undefined;
  const keys = textsOf(args, firstKey, firstKey + keyCount);
  const ids = textsOf(args, firstKey + keyCount);
  return {
    command,
    timeoutMs: blockMs,
    keys,
    group: args.text(groupIndex),
    isDivisible: false,
    // If the stream or the group is gone, the attempt ends the wait with an error.
    isReady: (_key, { type, size }) => type !== valueType.stream || size > 0,
    commandFor: (key) =>
      withWords(command, [...textsOf(args, 1, firstKey), ...streamsOf(keys, ids, key)]),
  };
}

/** Returns the arguments after STREAMS, restricted to `key` if it is given. */
function streamsOf(keys: readonly string[], ids: readonly string[], key?: string): string[] {
  const isKept = (_: string, index: number) => key === undefined || keys[index] === key;
  return [...keys.filter(isKept), ...ids.filter(isKept)];
}
