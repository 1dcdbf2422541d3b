/** Implements the commands that `keyCommands.ts` encodes, and the version query that WATCH uses. */

import type { Steps } from '../../../../actors/applying/slicing.js';
import type { CommandReader } from '../../../platform/redis/protocol/commandEncoding.js';
import { noSuchKey } from '../../../platform/redis/protocol/errors.js';
import {
  array,
  integer,
  ok,
  type Reply,
  statusReply,
} from '../../../platform/redis/protocol/reply.js';
import { isPauseDue } from '../../../platform/redis/protocol/workMeter.js';
import { copyFlag, expireFlag, expiryFlag, operation, renameFlag } from '../kvCommand.js';
import { type ByteSpan, duplicateValue, noExpiry, typeName } from '../record.js';
import { renameOrCopyWork } from './collections/access.js';
import {
  allArgumentsKeys,
  constantWork,
  keysPerStep,
  type Operation,
  oneKey,
  oneReply,
  perArgumentWork,
  type Run,
  twoKeys,
  valueCopyWork,
  zeroReply,
} from './command.js';
import { countArguments, readArgument, readArguments, readExpiry } from './encodedFields.js';

const remove: Run = (command, { keyspace }) => countKeys(command, (key) => keyspace.remove(key));

/** Replies with the number of arguments for which `isCounted` returns true. */
function* countKeys(command: CommandReader, isCounted: (key: ByteSpan) => boolean): Steps<Reply> {
  let count = 0;
  for (let remaining = countArguments(command); remaining > 0; remaining--) {
    if (isCounted(readArgument(command))) count++;
    if (remaining % keysPerStep === 0 || isPauseDue()) yield;
  }
  return integer(count);
}

const expire: Run = (command, { keyspace, version }) => {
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

const persist: Run = (command, { keyspace, version }) => {
  const key = readArgument(command);
  const item = keyspace.get(key);
  if (item === undefined || item.expiresAt === noExpiry) return zeroReply;
  keyspace.put(key, item, version);
  return oneReply;
};

/** Implements RENAME and RENAMENX. The new key keeps the old key's expiry. */
const rename: Run = (command, { keyspace, version }) => {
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

const copy: Run = (command, { keyspace, version }) => {
  const from = readArgument(command);
  const to = readArgument(command);
  const item = keyspace.get(from);
  const isConditionUnmet = !command.hasFlag(copyFlag.replace) && keyspace.get(to) !== undefined;
  if (item === undefined || isConditionUnmet) return zeroReply;
  keyspace.put(to, duplicateValue(item), version, item.expiresAt);
  return oneReply;
};

const exists: Run = (command, { keyspace }) =>
  countKeys(command, (key) => keyspace.get(key) !== undefined);

/**
 * Implements TTL and related commands. The remaining time is measured from log time or from the
 * caller's clock, whichever is later, because log time does not advance without writes.
 */
const expiry: Run = (command, { keyspace }) => {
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

const type: Run = (command, { keyspace }) => {
  const item = keyspace.get(readArgument(command));
  return statusReply(item === undefined ? 'none' : typeName(item));
};

/**
 * Returns each key's version, which WATCH records and EXEC compares. A missing key has version 0
 * unless creations are tracked.
 */
const versions: Run = (command, { keyspace }) => {
  const missingVersion = keyspace.creations?.version ?? 0;
  const keys = readArguments(command);
  return array(keys.map((key) => integer(keyspace.get(key)?.version ?? missingVersion)));
};

export const keyOperations: readonly Operation[] = [
  {
    opcode: operation.remove,
    keys: allArgumentsKeys,
    reply: 'short',
    work: perArgumentWork,
    acrossGroups: 'sum',
    run: remove,
  },
  {
    opcode: operation.expire,
    keys: oneKey,
    reply: 'short',
    work: constantWork,
    run: expire,
  },
  {
    opcode: operation.persist,
    keys: oneKey,
    reply: 'short',
    work: constantWork,
    run: persist,
  },
  {
    opcode: operation.rename,
    keys: twoKeys,
    reply: 'short',
    work: renameOrCopyWork,
    run: rename,
  },
  {
    opcode: operation.copy,
    keys: twoKeys,
    reply: 'short',
    work: (args, keyspace) => valueCopyWork(args, keyspace) + renameOrCopyWork(args, keyspace),
    run: copy,
  },
  {
    opcode: operation.exists,
    keys: allArgumentsKeys,
    reply: 'short',
    work: perArgumentWork,
    acrossGroups: 'sum',
    run: exists,
  },
  {
    opcode: operation.expiry,
    keys: oneKey,
    reply: 'short',
    work: constantWork,
    run: expiry,
  },
  {
    opcode: operation.type,
    keys: oneKey,
    reply: 'short',
    work: constantWork,
    run: type,
  },
  {
    opcode: operation.versions,
    keys: allArgumentsKeys,
    reply: 'short',
    work: perArgumentWork,
    acrossGroups: 'list',
    run: versions,
  },
];
