/** Operations on the whole keyspace or on slot ranges. */
import type { Steps } from '../../../../actors/applying/slicing.js';
import { ArrayBuilder } from '../../protocol/arrayBuilder.js';
import { globFilter } from '../../protocol/globMatch.js';
import { latin1 } from '../../protocol/latin1.js';
import { array, bulk, bulkText, errorReply, integer, nil, ok } from '../../protocol/reply.js';
import { KeyCreations } from '../keyCreations.js';
import { slotCount } from '../keySlot.js';
import type { Keyspace } from '../keyspace.js';
import type { ByteSpan } from '../record.js';
import { countKeysIn, hashRangeOf, keyAtRank, readRanges } from '../slotRanges.js';
import { dropSlots } from '../slots.js';
import {
  type KvOperation,
  keysPerStep,
  readArgument,
  replyBytesMax,
  versionsPerGroup,
} from './operation.js';

/**
 * Maximum number of keys that one SCAN examines, whatever its COUNT, so that it does not hold up
 * other commands.
 */
const scanKeysMax = 50_000;
/** Approximate limit on the size of one SCAN reply. */
const scanBytesMax = 1024 * 1024;

const tooManyKeysError = errorReply(`ERR the keys exceed ${replyBytesMax} bytes; use SCAN`);

export const clear: KvOperation = (keyspace) => {
  keyspace.clear();
  return ok;
};

/**
 * Removes the keys in the given slot ranges. If the ranges contain all of the store's keys, clears
 * the whole store in one step.
 */
export const clearSlots: KvOperation = (keyspace, command) => {
  const ranges = readRanges(command) ?? [];
  if (countKeysIn(keyspace, ranges) === keyspace.size) keyspace.clear();
  else for (const range of ranges) dropSlots(keyspace, range);
  return ok;
};

/**
 * Starts to track key creations. Missing keys get versions from the upper half of the group's
 * version range. Stored keys never get such versions, because their versions come from log indexes,
 * which stay far lower.
 */
export const trackCreations: KvOperation = (keyspace, _command, version) => {
  keyspace.creations ??= new KeyCreations(version + versionsPerGroup / 2);
  return ok;
};

export const count: KvOperation = (keyspace) => integer(keyspace.size);

export const countSlots: KvOperation = (keyspace, command) =>
  integer(countKeysIn(keyspace, readRanges(command) ?? []));

/**
 * SCAN. The cursor is a key hash, or 0 at the end. Hashes are stable and the same on every server.
 * So a key that exists throughout a scan is returned, even if different servers answer the calls.
 * Keys with equal hashes are returned together.
 */
export const scan: KvOperation = function* (keyspace, command) {
  const from = Number(command.integer());
  const countMax = Math.min(Number(command.integer()), scanKeysMax);
  const isMatch = globFilter(spanText(readArgument(command)));
  const lastSlot = command.hasMore ? Number(command.integer()) : slotCount - 1;
  const { end } = hashRangeOf({ first: lastSlot, last: lastSlot });
  const matches = new ArrayBuilder();
  let replyByteCount = 0;
  let examinedCount = 0;
  let previousHash = -1;
  const nextCursor = yield* visitInSteps(keyspace, from, (key, hash) => {
    if (hash >= end) return false;
    if (hash !== previousHash && (examinedCount >= countMax || replyByteCount > scanBytesMax))
      return false;
    previousHash = hash;
    examinedCount++;
    if (!isMatch(spanText(key))) return true;
    matches.push(keyReply(key));
    replyByteCount += key.end - key.start;
    return true;
  });
  const isFinished = nextCursor === undefined || nextCursor >= end;
  return array([bulkText(isFinished ? '0' : String(nextCursor)), matches.finish()]);
};

/** KEYS: returns all keys that match a pattern. */
export const keys: KvOperation = function* (keyspace, command) {
  const isMatch = globFilter(spanText(readArgument(command)));
  const ranges = readRanges(command) ?? [allSlots];
  const matches = new ArrayBuilder();
  let replyByteCount = 0;
  for (const { begin, end } of ranges.map(hashRangeOf)) {
    yield* visitInSteps(keyspace, begin, (key, hash) => {
      if (hash >= end) return false;
      if (isMatch(spanText(key))) {
        matches.push(keyReply(key));
        replyByteCount += key.end - key.start + keyFramingBytes;
      }
      return replyByteCount <= replyBytesMax;
    });
    if (replyByteCount > replyBytesMax) return tooManyKeysError;
  }
  return matches.finish();
};

/** Like `Keyspace.visit`, but pauses between two hashes after every `keysPerStep` keys or so. */
function* visitInSteps(
  keyspace: Keyspace,
  from: number,
  visitor: (key: ByteSpan, hash: number) => boolean,
): Steps<number | undefined> {
  for (let cursor: number | undefined = from; ; yield) {
    let [count, previousHash, isPaused] = [0, -1, false];
    cursor = keyspace.visit(cursor, (key, hash) => {
      isPaused = count++ >= keysPerStep && hash !== previousHash;
      previousHash = hash;
      return !isPaused && visitor(key, hash);
    });
    if (!isPaused || cursor === undefined) return cursor;
  }
}

/**
 * Implements RANDOMKEY. The argument divided by 2^32 gives the relative position, between 0 and 1,
 * of the key to return.
 */
export const randomKey: KvOperation = (keyspace, command) => {
  const fraction = Number(command.integer()) / 2 ** 32;
  const ranges = readRanges(command) ?? [allSlots];
  const key = keyAtRank(keyspace, ranges, Math.floor(fraction * countKeysIn(keyspace, ranges)));
  return key === undefined ? nil : keyReply(key);
};

const allSlots = { first: 0, last: slotCount - 1 };

/** The approximate number of bytes that a key takes in a reply in addition to its own length. */
const keyFramingBytes = 5;

const keyReply = ({ bytes, start, end }: ByteSpan) => bulk(bytes, start, end);
const spanText = ({ bytes, start, end }: ByteSpan) => latin1(bytes, start, end);
