/** Operations on the whole keyspace or on slot ranges. */

import type { Steps } from '../../../../actors/applying/slicing.js';
import { ArrayBuilder } from '../../../platform/redis/protocol/arrayBuilder.js';
import { limitError } from '../../../platform/redis/protocol/errors.js';
import { Glob } from '../../../platform/redis/protocol/globMatch.js';
import { slotCount } from '../../../platform/redis/protocol/keySlot.js';
import { latin1 } from '../../../platform/redis/protocol/latin1.js';
import { array, bulk, bulkText, integer, nil, ok } from '../../../platform/redis/protocol/reply.js';
import { isPauseDue } from '../../../platform/redis/protocol/workMeter.js';
import type { Shards } from '../../../platform/sharding/shardable/shardRanges.js';
import { KeyCreations } from '../keyCreations.js';
import type { Keyspace } from '../keyspace.js';
import { operation, scanFlag, scannedTypeOf } from '../kvCommand.js';
import { type ByteSpan, typeName } from '../record.js';
import { countKeysIn, hashRangeOf, keyAtRank, readRanges, slotOfHash } from '../slotRanges.js';
import { measureSlots } from '../slotSizes.js';
import { dropSlots } from '../slotTransfer.js';
import { isSlowPattern, startMatch } from './collections/scanning.js';
import {
  constantWork,
  keysPerStep,
  type Operation,
  type Run,
  replyBytesMax,
  type SlotScope,
  versionsPerGroup,
  type Work,
} from './command.js';
import { readArgument } from './encodedFields.js';

/**
 * Maximum number of keys that one SCAN examines, whatever its COUNT, so that it does not hold up
 * other commands.
 */
const scanKeysMax = 50_000;
/** Approximate limit on the size of one SCAN reply. */
const scanBytesMax = 1024 * 1024;

const tooManyKeysError = limitError(`ERR the keys exceed ${replyBytesMax} bytes; use SCAN`);

const clear: Run = (_command, { keyspace }) => {
  keyspace.clear();
  return ok;
};

/**
 * Removes the keys in the given slot ranges. If the ranges contain all of the store's keys, clears
 * the whole store in one step.
 */
const clearSlots: Run = (command, { keyspace }) => {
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
const trackCreations: Run = (_command, { keyspace, version }) => {
  keyspace.creations ??= new KeyCreations(version + versionsPerGroup / 2);
  return ok;
};

const count: Run = (_command, { keyspace }) => integer(keyspace.size);

const countSlots: Run = (command, { keyspace }) =>
  integer(countKeysIn(keyspace, readRanges(command) ?? []));

/**
 * SCAN. The cursor is a key hash, or 0 at the end. Hashes are stable and the same on every server.
 * So a key that exists throughout a scan is returned, even if different servers answer the calls.
 * Keys with equal hashes are returned together.
 */
const scan: Run = function* (command, { keyspace, hasLevel5 }) {
  const from = Number(command.integer());
  const countMax = Math.min(Number(command.integer()), scanKeysMax);
  const glob = new Glob(spanText(readArgument(command)), hasLevel5);
  const type = scannedTypeOf(command.flags);
  const lastSlot = command.hasMore ? Number(command.integer()) : slotCount - 1;
  const { end } = hashRangeOf({ first: lastSlot, last: lastSlot });
  const matches = new ArrayBuilder();
  let replyByteCount = 0;
  let examinedCount = 0;
  let previousHash = -1;
  const mayExamine = (hash: number): boolean => {
    if (hash >= end) return false;
    if (hash !== previousHash && (examinedCount >= countMax || replyByteCount > scanBytesMax))
      return false;
    previousHash = hash;
    examinedCount++;
    return true;
  };
  const nextCursor = yield* visitMatches(keyspace, from, glob, mayExamine, (key) => {
    if (type !== undefined && typeName(keyspace.get(key)!) !== type) return true;
    matches.push(keyReply(key));
    replyByteCount += key.end - key.start;
    return true;
  });
  const isFinished = nextCursor === undefined || nextCursor >= end;
  return array([bulkText(isFinished ? '0' : String(nextCursor)), matches.finish()]);
};

const keys: Run = function* (command, { keyspace, hasLevel5 }) {
  const glob = new Glob(spanText(readArgument(command)), hasLevel5);
  const ranges = readRanges(command) ?? [allSlots];
  const matches = new ArrayBuilder();
  let replyByteCount = 0;
  const addMatch = (key: ByteSpan): boolean => {
    matches.push(keyReply(key));
    replyByteCount += key.end - key.start + keyFramingBytes;
    return replyByteCount <= replyBytesMax;
  };
  for (const { begin, end } of ranges.map(hashRangeOf)) {
    yield* visitMatches(keyspace, begin, glob, (hash) => hash < end, addMatch);
    if (replyByteCount > replyBytesMax) return tooManyKeysError;
    if (isPauseDue()) yield;
  }
  return matches.finish();
};

/**
 * Passes the matching keys from the hash `from` on to `onMatch`, until it or `mayExamine` returns
 * false. Returns the hash at which it stopped, or undefined at the end of the keyspace.
 */
function* visitMatches(
  keyspace: Keyspace,
  from: number,
  glob: Glob,
  mayExamine: (hash: number) => boolean,
  onMatch: (key: ByteSpan) => boolean,
): Steps<number | undefined> {
  let [count, previousHash] = [0, -1];
  for (const [key, hash] of keyspace.keysFrom(from)) {
    const isStepFull = count >= keysPerStep && hash !== previousHash;
    if (isStepFull || isPauseDue()) yield;
    count = isStepFull ? 1 : count + 1;
    previousHash = hash;
    if (!mayExamine(hash)) return hash;
    if ((startMatch(glob, key) ?? (yield* glob.finish())) && !onMatch(key)) return hash;
  }
  return undefined;
}

/**
 * Implements RANDOMKEY. The argument divided by 2^32 gives the relative position, between 0 and 1,
 * of the key to return.
 */
const randomKey: Run = (command, { keyspace }) => {
  const fraction = Number(command.integer()) / 2 ** 32;
  const ranges = readRanges(command) ?? [allSlots];
  const key = keyAtRank(keyspace, ranges, Math.floor(fraction * countKeysIn(keyspace, ranges)));
  return key === undefined ? nil : keyReply(key);
};

/** Returns the key count and the size in bytes of each slot range. */
const slotSizes: Run = (command, { keyspace }) =>
  array(
    (readRanges(command) ?? []).flatMap((range) => {
      const size = measureSlots(keyspace, range);
      return [integer(size.keys), integer(size.bytes)];
    }),
  );

const allSlots = { first: 0, last: slotCount - 1 };

/** The approximate number of bytes that a key takes in a reply in addition to its own length. */
const keyFramingBytes = 5;

const keyReply = ({ bytes, start, end }: ByteSpan) => bulk(bytes, start, end);
const spanText = ({ bytes, start, end }: ByteSpan) => latin1(bytes, start, end);

function slotsIn(ranges: readonly Shards[]): readonly number[] {
  const slots: number[] = [];
  for (const { first, last } of ranges)
    for (let slot = first; slot <= Math.min(last, slotCount - 1); slot++) slots.push(slot);
  return slots;
}

/** Creates the `SlotScope` of an operation whose slot ranges follow `skippedCount` arguments. */
const rangeScopeAfter = (skippedCount: number): SlotScope => ({
  coversKeyspace: true,
  slotsOf(command) {
    for (let remaining = skippedCount; remaining > 0; remaining--) command.next();
    return slotsIn(readRanges(command) ?? []);
  },
});

const scanScope: SlotScope = {
  coversKeyspace: true,
  slotsOf(command) {
    const first = slotOfHash(Number(command.integer()));
    command.next();
    command.next();
    if (!command.hasMore || command.hasFlag(scanFlag.ranges)) return [];
    return slotsIn([{ first, last: Number(command.integer()) }]);
  },
};

const allSlotsScope: SlotScope = { coversKeyspace: true, slotsOf: () => 'all' };
const ownedSlotsScope: SlotScope = { coversKeyspace: true, slotsOf: () => [] };
/** The scope of an operation that any group can serve, whichever slots that group owns. */
const anyGroupScope: SlotScope = { coversKeyspace: false, slotsOf: () => [] };

const keysPerLeafVisit = 64;
const oneLeafWork: Work = () => keysPerLeafVisit;
const perLeafWork: Work = (_args, keyspace) => keyspace.size / keysPerLeafVisit;
const workPerKey = ({ keyBytesMax }: Keyspace): number => 1 + Math.floor(keyBytesMax / 256);
const perKeyWork: Work = (args, keyspace) =>
  args.count > 1 && isSlowPattern(args, 1) ? Infinity : keyspace.size * workPerKey(keyspace);
const scanWork: Work = (args, keyspace) =>
  args.count > 3 && isSlowPattern(args, 3)
    ? Infinity
    : Math.min(Number(args.integer(2) ?? 0), keyspace.size) * workPerKey(keyspace);

export const keyspaceOperations: readonly Operation[] = [
  {
    opcode: operation.clear,
    keys: allSlotsScope,
    reply: 'short',
    work: oneLeafWork,
    run: clear,
  },
  {
    opcode: operation.clearSlots,
    keys: rangeScopeAfter(0),
    reply: 'short',
    work: perLeafWork,
    run: clearSlots,
  },
  {
    opcode: operation.trackCreations,
    keys: anyGroupScope,
    reply: 'short',
    work: constantWork,
    run: trackCreations,
  },
  {
    opcode: operation.requireLevel5,
    isOfLevel5: true,
    keys: anyGroupScope,
    reply: 'short',
    work: constantWork,
    run: () => ok,
  },
  {
    opcode: operation.count,
    keys: ownedSlotsScope,
    reply: 'short',
    work: constantWork,
    run: count,
  },
  {
    opcode: operation.scan,
    keys: scanScope,
    reply: 'long',
    work: scanWork,
    run: scan,
  },
  {
    opcode: operation.keys,
    keys: rangeScopeAfter(1),
    reply: 'long',
    work: perKeyWork,
    run: keys,
  },
  {
    opcode: operation.randomKey,
    keys: rangeScopeAfter(1),
    reply: 'long',
    work: perLeafWork,
    run: randomKey,
  },
  {
    opcode: operation.countSlots,
    keys: rangeScopeAfter(0),
    reply: 'short',
    work: perLeafWork,
    run: countSlots,
  },
  {
    opcode: operation.slotSizes,
    keys: anyGroupScope,
    reply: 'short',
    work: perLeafWork,
    run: slotSizes,
  },
];
