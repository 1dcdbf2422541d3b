/** Operations on keys, independent of their values. */
import { noSuchKey } from '../../redis/errors.js';
import { array, integer, ok, status } from '../../redis/reply.js';
import { copyFlag, expireFlag, expiryFlag, renameFlag } from '../kvCommand.js';
import { never } from '../record.js';
import { argument, argumentsOf, expiryFrom, type Operation, one, zero } from './operation.js';

const stringType = status('string');
const noType = status('none');

export const remove: Operation = (keyspace, command) => {
  let count = 0;
  for (const key of argumentsOf(command)) if (keyspace.remove(key)) count++;
  return integer(count);
};

export const expire: Operation = (keyspace, command, version) => {
  const key = argument(command);
  const item = keyspace.get(key);
  const expiresAt = expiryFrom(command, command.has(expireFlag.relative) ? keyspace.now : 0);
  if (item === undefined) return zero;
  // For GT and LT, a key without an expiry counts as expiring infinitely late.
  const isRefused =
    (command.has(expireFlag.ifNone) && item.expiresAt !== never) ||
    (command.has(expireFlag.ifSome) && item.expiresAt === never) ||
    (command.has(expireFlag.ifLater) && expiresAt <= item.expiresAt) ||
    (command.has(expireFlag.ifEarlier) && expiresAt >= item.expiresAt);
  if (isRefused) return zero;
  keyspace.put(key, item, version, expiresAt);
  return one;
};

export const persist: Operation = (keyspace, command, version) => {
  const key = argument(command);
  const item = keyspace.get(key);
  if (item === undefined || item.expiresAt === never) return zero;
  keyspace.put(key, item, version);
  return one;
};

/** RENAME and RENAMENX. The expiry moves with the value. */
export const rename: Operation = (keyspace, command, version) => {
  const from = argument(command);
  const to = argument(command);
  const ifAbsent = command.has(renameFlag.ifAbsent);
  const item = keyspace.get(from);
  if (item === undefined) return noSuchKey;
  if (ifAbsent && keyspace.get(to) !== undefined) return zero;
  keyspace.remove(from);
  keyspace.put(to, item, version, item.expiresAt);
  return ifAbsent ? one : ok;
};

/** COPY. Long values are copied too, because APPEND would otherwise extend a shared buffer. */
export const copy: Operation = (keyspace, command, version) => {
  const from = argument(command);
  const to = argument(command);
  const item = keyspace.get(from);
  const isRefused = !command.has(copyFlag.replace) && keyspace.get(to) !== undefined;
  if (item === undefined || isRefused) return zero;
  const { bytes, start, end, expiresAt } = item;
  keyspace.put(to, { bytes, start, end }, version, expiresAt);
  return one;
};

export const exists: Operation = (keyspace, command) => {
  let count = 0;
  for (const key of argumentsOf(command)) if (keyspace.get(key) !== undefined) count++;
  return integer(count);
};

/**
 * TTL and related commands. Log time does not advance without writes, so the remaining time is
 * measured from the caller's clock if that is later.
 */
export const expiry: Operation = (keyspace, command) => {
  const item = keyspace.get(argument(command));
  const askedAt = Number(command.integer());
  if (item === undefined) return integer(-2);
  if (item.expiresAt === never) return integer(-1);
  const now = Math.max(keyspace.now, askedAt);
  const ms = command.has(expiryFlag.absolute) ? item.expiresAt : Math.max(0, item.expiresAt - now);
  return integer(command.has(expiryFlag.seconds) ? Math.floor((ms + 500) / 1000) : ms);
};

export const type: Operation = (keyspace, command) =>
  keyspace.get(argument(command)) === undefined ? noType : stringType;

/**
 * Returns each key's version, or 0 for a missing key. WATCH records these, and EXEC compares them.
 */
export const versions: Operation = (keyspace, command) =>
  array(argumentsOf(command).map((key) => integer(keyspace.get(key)?.version ?? 0)));
