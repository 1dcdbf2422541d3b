/**
 * The key-value store: a deterministic state machine for Redis's data types. Commands and results
 * are byte arrays, so they pass between socket, log and peers without being re-encoded.
 *
 * Commands:
 * - `kvCommand.ts` defines opcodes and their encoding, `transactionEncoder.ts` that of EXEC.
 * - `commands/commandTable.ts` has one record for each command.
 * - `../../platform/redis/protocol/` has the reply encoding, which the Redis front end shares.
 *
 * Data structure, a shallow copy-on-write tree sorted by key hash (`keySlot.ts`):
 * - `keyspace.ts` is the root: 1,024 regions (`region.ts`) of 16 Redis Cluster slots each.
 * - `leaf.ts` holds about 512 keys or 64 KiB at most, as an append-only buffer of records
 *   (`recordLog.ts`, `record.ts`) and a sorted index (`leafKeys.ts`). No object exists per key.
 * - `collections/sequence.ts` holds hashes, lists, sets, sorted sets and streams.
 * - `undoLog.ts` reverses the writes of a command that exceeds a limit.
 * - `expiryQueue.ts` orders the leaves by their earliest expiry.
 * - `kvSnapshot.ts` streams a frozen view, which is taken in constant time, while writes continue.
 *
 * All work is metered (`../../platform/redis/protocol/workMeter.ts`). An entry whose work may
 * exceed a multiple of its size carries limits (`entryLimits.ts`), and is rolled back beyond them
 * (`commands/budget.ts`).
 *
 * Long work runs in slices (`storeSlicing.ts`): a read on a frozen view, and a log entry in advance
 * of its application (`preparedKeyspace.ts`).
 *
 * Sharding: a shard is a slot. `slots.ts` finds the slots of a command. `slotTransfer.ts`
 * exports, imports and drops slot ranges when they migrate between groups.
 *
 * Invariants:
 * - Servers that have applied the same entries produce identical snapshots.
 * - Time is log time: the timestamp of the latest entry or tick. It never goes back.
 * - Expired keys are removed before an entry is applied. A query never changes the state, so the
 *   host commits a tick before a read once its wall clock has reached `dueMs`.
 * - A key's version is the index of the entry that last wrote it, plus an offset for each group.
 *   WATCH compares versions. Those of missing keys come from `keyCreations.ts`.
 * - A malformed command returns an error reply and changes nothing.
 *
 * Limits: all data is in memory. A string has at most 8 MiB, and a reply about 15 MiB.
 * Keys are never evicted.
 */

import { finishSteps } from '../../../actors/applying/slicing.js';
import type { AppliedEntry, Codec, StateMachine } from '../../../actors/applying/stateMachine.js';
import { capabilities, floorLevel, supports } from '../../../actors/capabilities.js';
import type { ServerId } from '../../../machines/state/entry.js';
import { slotCount } from '../../platform/redis/protocol/keySlot.js';
import type { Reply } from '../../platform/redis/protocol/reply.js';
import type { Shardable } from '../../platform/sharding/shardable/shardable.js';
import type { Shards } from '../../platform/sharding/shardable/shardRanges.js';
import { versionsPerGroup } from './commands/command.js';
import { hasLevel5Opcode, mayExceedLimits, onlyReads } from './commands/commandTraits.js';
import { type LimitedPart, type ScriptProgress, startQuery } from './commands/execution.js';
import type { StoreEvent } from './commands/storeEvent.js';
import { failedPrecondition, needsCreationTracking } from './commands/transaction.js';
import { defaultEntryLimits, type EntryLimits } from './entryLimits.js';
import type { GroupSettings } from './groupState/groupSettings.js';
import type { Keyspace } from './keyspace.js';
import { KvSnapshotReader, writeKvSnapshot } from './kvSnapshot.js';
import { shiftExpiries } from './migratedRecords.js';
import { PreparedKeyspace } from './preparedKeyspace.js';
import { slotOfHash } from './slotRanges.js';
import { measureSlots } from './slotSizes.js';
import { encodeRedirect, slotsOf } from './slots.js';
import { exportSlots, fitSlots, mayHoldExpiringKeys } from './slotTransfer.js';
import { longWorkMinDefault, storeSlicing } from './storeSlicing.js';

/**
 * The key-value state machine. Commands are encoded by `kvCommand.ts` and results by `reply.ts`.
 * The restore methods may throw, and `apply` throws for an opcode of a later release. No other
 * method throws.
 */
export interface KvStateMachine
  extends Required<
    Pick<
      StateMachine<Uint8Array, Reply, Uint8Array, Reply>,
      'apply' | 'query' | 'tick' | 'dueMs' | 'snapshot' | 'restore' | 'beginRestore'
    >
  > {
  /** The number of keys, and the number of keys with an expiry. */
  counts(): { readonly keys: number; readonly expires: number };
  /** Memory used by the data, in bytes, including data retained for a snapshot in progress. */
  heldBytes(): number;
  /** Whether a query is a WATCH of a missing key, while the store does not track key creations. */
  needsCreationTracking(query: Uint8Array): boolean;
  recordsCreations(): boolean;
  /** @internal The index of the log entry that last wrote a key, or 0 if the key is missing. */
  lastWriteIndexOf(key: Uint8Array): number;
  /** @internal Sets the listener for the events of applied commands, such as PUBLISH. */
  whenEmitted(listener: (event: StoreEvent) => void): void;
}

/** The store's side of entries with limits; see `../service/entryLimiter.ts`. */
export interface LimitedStore {
  /** @internal Sets the limits and the index of the entry that is being prepared or applied. */
  useLimits(limits: EntryLimits | undefined, index?: number): void;
  /** @internal Whether an entry with limits has been applied. */
  hasLimits(): boolean;
  /** @internal The group's settings, once it has adopted feature level 6. */
  settings(): GroupSettings | undefined;
  /** @internal The costliest part of the entry with limits that has run since `forgetExecution`. */
  costliestPart(): LimitedPart | undefined;
  /** @internal */
  forgetExecution(): void;
  /** @internal Sets the listener for changes of the keys with a hash in `[begin, end)`. */
  whenKeysChange(listener: ((begin: number, end: number) => void) | undefined): void;
  /** @internal Whether an entry has run in advance, so that some changes are not visible yet. */
  isAhead(): boolean;
  /** @internal The size of keys and values, including the effect of an entry that is running. */
  contentBytes(): number;
  /** @internal Sets the listener for the start of a script that runs in slices. */
  whenScriptBegins(listener: (script: ScriptProgress) => void): void;
}

/** Creates an empty store. The server id is unused, since the store is the same on every server. */
export function kvStateMachine(_id?: ServerId): KvStateMachine {
  return createStateMachine(new PreparedKeyspace());
}

/**
 * Creates an empty store for one group of a sharded cluster. Groups are numbered from 1. Work on at
 * least `longWorkMin` keys runs in slices. Simulations lower that threshold to exercise slicing.
 */
export function shardableKvStateMachine(
  group = 1,
  longWorkMin = longWorkMinDefault,
): KvStateMachine & LimitedStore & Shardable<Uint8Array, Reply, Uint8Array, Reply> {
  const versionBase = (group - 1) * versionsPerGroup;
  let onSlotsExpired: ((slots: Shards) => void) | undefined;
  const keyspace = new PreparedKeyspace((begin, end) =>
    onSlotsExpired?.({ first: slotOfHash(begin), last: slotOfHash(end - 1) }),
  );
  let servesAllCallback = (): boolean => true;
  const servesAllSlots = () => servesAllCallback();
  let [entryLimits, entryIndex]: [EntryLimits | undefined, number] = [undefined, 0];
  const limits = () => entryLimits;
  /** A participant of a transaction across groups votes to abort if its part exceeds a limit. */
  const limitErrorOf = (command: Uint8Array): Reply | undefined => {
    if (entryLimits === undefined || !mayExceedLimits(command)) return undefined;
    const version = versionBase + entryIndex;
    const options = { version, servesAllSlots: servesAllSlots(), toleratesUnknown: true };
    return keyspace.limitErrorOf(command, { ...options, limits: entryLimits });
  };
  return {
    ...createStateMachine(keyspace, versionBase, servesAllSlots, limits),
    useLimits(newLimits, index = 0) {
      entryLimits = newLimits;
      entryIndex = index;
    },
    settings: () => keyspace.latest.groupState.settings,
    costliestPart: () => keyspace.execution?.costliestPart,
    forgetExecution: () => void (keyspace.execution = undefined),
    whenKeysChange: (listener) => void (keyspace.latest.onChange = listener),
    isAhead: () => keyspace.isAhead,
    stateReports: {
      loggedFeatureLevel(commonLevel) {
        const { hasLevel6, groupState } = keyspace.latest;
        // No later level changes the entries of the store.
        if (hasLevel6) return Math.max(floorLevel, commonLevel);
        return groupState.hasLimits ? capabilities.boundedEntries : 0;
      },
    },
    contentBytes: () => keyspace.latest.contentBytes,
    whenScriptBegins: (listener) => void (keyspace.onScript = listener),
    hasLimits: () => keyspace.visible.groupState.hasLimits,
    whenServing: (_serves, servesAllShards = () => false) =>
      void (servesAllCallback = servesAllShards),
    whenAged: (listener) => void (onSlotsExpired = listener),
    mayAge: (slot) => mayHoldExpiringKeys(keyspace.visible, { first: slot, last: slot }),
    shardCount: slotCount,
    shardsOf: slotsOf,
    give(shards, from, bytesMax, clockOffsetMs = 0) {
      const exported = exportSlots(keyspace.visible, shards, from, bytesMax);
      if (clockOffsetMs === 0) return exported;
      return { ...exported, piece: shiftExpiries(exported.piece, clockOffsetMs) };
    },
    bytesOf: (shards) => measureSlots(keyspace.visible, shards).bytes,
    fit: (shards, bytesMax) => fitSlots(keyspace.visible, shards, bytesMax),
    onlyReads,
    refuses: (command) => failedPrecondition(keyspace.visible, command) ?? limitErrorOf(command),
    take: (chunk, index) => keyspace.take(chunk, versionBase + index),
    drop: (shards) => keyspace.drop(shards),
    refusal: ({ why: reason, shard, to }) => encodeRedirect(reason, shard, to),
    shardSlicing: storeSlicing(keyspace, versionBase, longWorkMin, servesAllSlots, limits),
  };
}

/** Keys written by the log entry at `index` get the version `versionBase + index`. */
function createStateMachine(
  keyspace: PreparedKeyspace,
  versionBase = 0,
  servesAllSlots = (): boolean => true,
  limitsOfEntry = (): EntryLimits | undefined => undefined,
): KvStateMachine {
  const beginRestore = () => new KvSnapshotReader((restored) => keyspace.replaceWith(restored));
  return {
    apply(command, entry: Pick<AppliedEntry, 'index' | 'at' | 'featureLevel'>) {
      keyspace.advance(Math.floor(entry.at));
      const limits = limitsOfEntry() ?? impliedLimitsOf(command, entry.featureLevel);
      return keyspace.run(command, {
        version: versionBase + entry.index,
        servesAllSlots: servesAllSlots(),
        limits,
        toleratesUnknown:
          limits !== undefined ||
          (entry.featureLevel !== undefined && !supports(entry.featureLevel, 'strictOpcodes')),
      });
    },
    query(query) {
      const replyOrSteps = startQuery(keyspace.visible, query, servesAllSlots());
      return replyOrSteps instanceof Uint8Array ? replyOrSteps : finishSteps(replyOrSteps);
    },
    whenEmitted: (listener) => void (keyspace.onEvent = listener),
    tick: (timeMs) => keyspace.advance(Math.floor(timeMs)),
    dueMs: () => keyspace.visible.dueMs,
    snapshot: () => withReadTracking(keyspace.latest, writeKvSnapshot(keyspace.visible.freeze())),
    restore(chunks) {
      const restorer = beginRestore();
      for (const chunk of chunks) restorer.push(chunk);
      restorer.finish();
    },
    beginRestore,
    counts: () => ({ keys: keyspace.visible.size, expires: keyspace.visible.expiringCount }),
    heldBytes: () => keyspace.latest.heldBytes,
    lastWriteIndexOf(bytes) {
      const item = keyspace.visible.get({ bytes, start: 0, end: bytes.length });
      return item === undefined ? 0 : item.version - versionBase;
    },
    recordsCreations: () => keyspace.visible.creations !== undefined,
    needsCreationTracking: (query) => needsCreationTracking(keyspace.visible, query),
  };
}

/** A command of feature level 5 has limits even if its host puts none into log entries. */
function impliedLimitsOf(command: Uint8Array, level: number | undefined): EntryLimits | undefined {
  const mayHaveLimits = level === undefined || supports(level, 'level5Commands');
  return mayHaveLimits && hasLevel5Opcode(command) ? defaultEntryLimits : undefined;
}

/**
 * Wraps a snapshot to tell the keyspace when the snapshot is being read. During that time, the
 * keyspace counts the memory that the snapshot retains.
 */
function withReadTracking(keyspace: Keyspace, view: Iterable<Uint8Array>): Iterable<Uint8Array> {
  return {
    *[Symbol.iterator]() {
      keyspace.beginReading();
      try {
        yield* view;
      } finally {
        keyspace.endReading();
      }
    },
  };
}

/** Identity codec: the store's commands, queries and results are already bytes. */
export const bytesCodec: Codec = {
  encode(value) {
    if (value instanceof Uint8Array) return value;
    throw new TypeError('A command of the key-value service must be a Uint8Array.');
  },
  decode: (bytes) => bytes,
};
