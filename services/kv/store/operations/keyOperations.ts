/** Operations on keys, independent of their values. */
import type { Steps } from '../../../../actors/applying/slicing.js';
import { noSuchKey } from '../../protocol/errors.js';
import { array, integer, ok, type Reply, statusReply } from '../../protocol/reply.js';
import { type CommandReader, copyFlag, expireFlag, expiryFlag, renameFlag } from '../kvCommand.js';
import { type ByteSpan, noExpiry } from '../record.js';
import {
  countArguments,
  type KvOperation,
  keysPerStep,
  oneReply,
  readArgument,
  readArguments,
  readExpiry,
  zeroReply,
} from './operation.js';

const stringTypeReply = statusReply('string');
const noneTypeReply = statusReply('none');

export const remove: KvOperation = (keyspace, command) =>
  countKeys(command, (key) => keyspace.remove(key));

/** Calls `isCounted` for each argument, and replies with how often it returned true. */
function* countKeys(command: CommandReader, isCounted: (key: ByteSpan) => boolean): Steps<Reply> {
  let count = 0;
  for (let remaining = countArguments(command); remaining > 0; remaining--) {
    if (isCounted(readArgument(command))) count++;
    if (remaining % keysPerStep === 0) yield;
  }
  return integer(count);
}

export const expire: KvOperation = (keyspace, command, version) => {
  const key = readArgument(command);
  const item = keyspace.get(key);
  const expiresAt = readExpiry(command, command.hasFlag(expireFlag.relative) ? keyspace.now : 0);
  if (item === undefined) return zeroReply;
  // For GT and LT, a key without an expiry counts as expiring infinitely late.
  const isConditionUnmet =
    (command.hasFlag(expireFlag.ifNoExpiry) && item.expiresAt !== noExpiry) ||
    (command.hasFlag(expireFlag.ifHasExpiry) && item.expiresAt === noExpiry) ||
    (command.hasFlag(expireFlag.ifLater) && expiresAt <= item.expiresAt) ||
    (command.hasFlag(expireFlag.ifEarlier) && expiresAt >= item.expiresAt);
  if (isConditionUnmet) return zeroReply;
  keyspace.put(key, item, version, expiresAt);
  return oneReply;
};

export const persist: KvOperation = (keyspace, command, version) => {
  const key = readArgument(command);
  const item = keyspace.get(key);
  if (item === undefined || item.expiresAt === noExpiry) return zeroReply;
  keyspace.put(key, item, version);
  return oneReply;
};

/** Implements RENAME and RENAMENX. The new key keeps the old key's expiry. */
export const rename: KvOperation = (keyspace, command, version) => {
  const from = readArgument(command);
  const to = readArgument(command);
  const ifAbsent = command.hasFlag(renameFlag.ifAbsent);
  const item = keyspace.get(from);
  if (item === undefined) return noSuchKey;
  if (ifAbsent && keyspace.get(to) !== undefined) return zeroReply;
  keyspace.remove(from);
  keyspace.put(to, item, version, item.expiresAt);
  return ifAbsent ? oneReply : ok;
};

/**
 * Implements COPY. It duplicates the bytes even of long values, because APPEND would otherwise
 * extend a buffer that both keys share.
 */
export const copy: KvOperation = (keyspace, command, version) => {
  const from = readArgument(command);
  const to = readArgument(command);
  const item = keyspace.get(from);
  const isConditionUnmet = !command.hasFlag(copyFlag.replace) && keyspace.get(to) !== undefined;
  if (item === undefined || isConditionUnmet) return zeroReply;
  const { bytes, start, end, expiresAt } = item;
  keyspace.put(to, { bytes, start, end }, version, expiresAt);
  return oneReply;
};

export const exists: KvOperation = (keyspace, command) =>
  countKeys(command, (key) => keyspace.get(key) !== undefined);

/**
 * Implements TTL and related commands. The remaining time is measured from log time or from the
 * caller's clock, whichever is later, because log time does not advance without writes.
 */
export const expiry: KvOperation = (keyspace, command) => {
  const item = keyspace.get(readArgument(command));
  const callerTimeMs = Number(command.integer());
  if (item === undefined) return integer(-2);
  if (item.expiresAt === noExpiry) return integer(-1);
  const now = Math.max(keyspace.now, callerTimeMs);
  const ms = command.hasFlag(expiryFlag.absolute)
    ? item.expiresAt
    : Math.max(0, item.expiresAt - now);
  return integer(command.hasFlag(expiryFlag.seconds) ? Math.floor((ms + 500) / 1000) : ms);
};

export const type: KvOperation = (keyspace, command) =>
  keyspace.get(readArgument(command)) === undefined ? noneTypeReply : stringTypeReply;

/**
 * Returns each key's version, which WATCH records and EXEC compares. A missing key has version 0
 * unless creations are tracked.
 */
export const versions: KvOperation = (keyspace, command) => {
  const missingVersion = keyspace.creations?.version ?? 0;
  const keys = readArguments(command);
  return array(keys.map((key) => integer(keyspace.get(key)?.version ?? missingVersion)));
};
