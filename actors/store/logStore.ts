/**
 * The log store: Raft's persistent state (Figure 2: current term, vote and log) and the snapshots.
 *
 * This file defines the port. `memoryStore.ts` implements it in memory. `wal/walStore.ts`
 * implements it as a segmented write-ahead log (WAL) with group commit, on top of the `Disk` port
 * (`disk.ts`). Production uses `nodeDisk.ts` as the disk; the simulator runs the same WAL on a disk
 * that tears and loses writes.
 *
 * A data folder holds an `identity` file, numbered segments and snapshot files. A segment is a
 * preallocated file of checksummed batches. A batch is the unit of one write and one fsync, and
 * holds the records (votes, entries, log resets) queued while the previous batch was in flight.
 *
 * Parts, in `wal/`:
 * - `walFormat.ts`, `walRecords.ts`: the layout of segments, batches and records.
 * - `walBatches.ts`: the queue of batches to be written.
 * - `walLog.ts`, `walSegments.ts`: appending batches, rotating segments, preallocating a spare.
 * - `walSnapshots.ts`, `walCompaction.ts`: snapshot files, and deleting the segments they cover.
 * - `walBootstrap.ts`, `walIdentity.ts`: initializing an empty folder.
 * - `walFolder.ts`, `walRecovery.ts`, `walReplay.ts`: reading and checking a folder on startup.
 *
 * Invariants:
 * - Writes become durable in order, and `persisted` is reported only after the fsync.
 * - A batch is written only after its predecessor is durable, so a crash can tear only the last
 *   batch. Recovery discards that batch and rejects any other damage with `StoreDamaged`.
 * - Every segment but the first starts with a checkpoint of term, vote and last index. A segment is
 *   deleted only when a later checkpoint is durable and a durable snapshot covers its entries.
 * - An I/O error stops the store, and a failed fsync is never simply repeated. If the disk is
 *   merely full, writes wait, and a failed batch is rewritten in full.
 * - A folder is locked by one store at a time.
 *
 * Limits: the disk must write 512-byte sectors atomically and honor fsync. Recovery reads all
 * segments into memory, and detects corruption but cannot repair it. See
 * docs/internals/durability.md.
 */
import type { Entry, ServerId } from '../../machines/state/entry.js';
import type { LogBase } from '../../machines/state/log.js';
import type { SkippedEntry } from '../wire/skippedEntries.js';
import type { Disk, Done } from './disk.js';

/** Identifies the owner of a data folder. Written at bootstrap. */
export interface Identity {
  /** Name of the cluster, chosen at bootstrap. */
  readonly clusterId: string;
  /** Name of the server, unique in its cluster. */
  readonly serverId: ServerId;
  /** Random id of this folder. Peers use it to detect a wiped or swapped folder. */
  readonly storeId: string;
  /**
   * The cluster's fingerprint: its initial members, as one string. Servers with different values
   * belong to different clusters, even if the cluster ids match. Absent if none was given when the
   * store was initialized.
   */
  readonly founding?: string | undefined;
  /** Whether the cluster's membership has ever changed; see {@link LogStore.membersChanged}. */
  readonly membersChanged?: boolean | undefined;
  /** The entries that an operator has skipped. Absent if there are none. */
  readonly skipped?: readonly SkippedEntry[] | undefined;
}

/** The state that a store recovers when it is opened. */
export interface Recovered {
  /** Undefined if the store has not been bootstrapped. */
  readonly identity: Identity | undefined;
  /** The last term written, or the term of `snapshot` if that is higher. Initially 0. */
  readonly currentTerm: number;
  /** The candidate that this server voted for in `currentTerm`, if any. */
  readonly votedFor: ServerId | undefined;
  /** Last included entry of the newest durable snapshot; undefined if there is no snapshot. */
  readonly snapshot: LogBase | undefined;
  /** The entry just before `entries`. Its index is initially 0, and at most that of `snapshot`. */
  readonly base: LogBase;
  /** The consecutive entries after `base`. */
  readonly entries: readonly Entry[];
  /** The store id that each peer presented in earlier handshakes. */
  readonly knownStores: Readonly<Record<ServerId, string>>;
  /** The last commit index that was persisted; undefined if unknown. */
  readonly commitIndex?: number | undefined;
}

/** One write to the store. Its `entries` replace any existing entries from their first index on. */
export interface Write {
  /** The write's sequence number, counted from 1. Writes become durable in this order. */
  readonly number: number;
  /** The current term. It is persisted only if `isVote` is true. */
  readonly currentTerm: number;
  /** The vote in `currentTerm`, persisted only if `isVote`. Undefined clears the stored vote. */
  readonly votedFor: ServerId | undefined;
  /** Whether the term or the vote changed. If false, the stored term and vote are kept. */
  readonly isVote: boolean;
  /**
   * If set, discards the whole log and restarts it after this entry, which a durable snapshot must
   * cover (§7). `entries` follow the new base.
   */
  readonly base?: LogBase | undefined;
  /** Consecutive entries; may be empty. */
  readonly entries: readonly Entry[];
}

/**
 * Writes a new snapshot without touching the log or existing snapshots. Calls must not overlap.
 * After an error, the partial snapshot is discarded.
 */
export interface SnapshotWriter {
  /** Appends `bytes`. The caller must not modify them until `done` is called. */
  write(bytes: Uint8Array, done: Done): void;
  /** Atomically makes the snapshot durable. Recovery uses the newest committed snapshot. */
  commit(done: Done): void;
  /** Discards the partial snapshot. Idempotent, and a no-op after `commit`. */
  abandon(): void;
}

/** Reads a snapshot. Stays usable even if the store has deleted the snapshot since. */
export interface SnapshotReader {
  /** Size of the snapshot, in bytes. */
  readonly length: number;
  /** Reads `length` bytes at `offset`, or fewer at the end of the snapshot. */
  read(offset: number, length: number, done: Done<Uint8Array>): void;
  /** Closes the reader. Idempotent. */
  close(): void;
}

/** @internal */
export interface PurgeProgress {
  /** The index that a snapshot must cover, once the store knows it. */
  readonly neededIndex?: number | undefined;
  readonly isDone: boolean;
}

/** Notifications from a store to its server. */
export interface StoreListener {
  /** Reports that all writes up to `number` are durable. One call may cover several writes. */
  persisted(number: number): void;
  /** Reports a permanent failure, so the server must stop. A failed sync is not retried. */
  failed(error: Error): void;
  /**
   * Reports whether the disk has free space for another segment. Without free space, the store
   * still accepts writes that fit in the preallocated segment, so that term and vote stay writable.
   * The server should then hold back all other writes. A write that does not fit is queued, in
   * order, until there is space. `close` drops such queued writes.
   */
  room(hasRoom: boolean): void;
}

/**
 * Durable storage for one server. Call `open` first, and then `found` (bootstrap) if the store is
 * empty. After that, write to it, and finally call `close`. Callbacks may be called synchronously.
 *
 * The store treats the contents of entries and snapshots as opaque. Data that the store returns
 * belongs to the caller. Test an implementation with `logStoreContract` from `raftchart/testing`.
 */
export interface LogStore {
  /**
   * Locks the store until `close` and recovers its state. Fails with {@link StoreDamaged} if the
   * data is corrupt. Fails with `StoreLocked` if the store is in use. After either failure, nothing
   * has been modified and no lock is kept.
   */
  open(done: (error: Error | undefined, recovered: Recovered) => void): void;
  /**
   * Bootstraps the store: durably writes the identity, the term and the initial entries. Fails
   * without changing anything if the store is already bootstrapped.
   */
  found(
    identity: Identity,
    currentTerm: number,
    entries: readonly Entry[],
    done: (error: Error | undefined) => void,
  ): void;
  /** Sets the listener for all further notifications. */
  listen(listener: StoreListener): void;
  /**
   * Queues a write. Writes queued during a sync share the next sync (group commit). The listener is
   * notified when the write is durable, even if it is empty. Ignored after `close` or a failure.
   */
  append(write: Write): void;
  /** Records the store id of a peer. The record becomes durable asynchronously, like a write. */
  remember(serverId: ServerId, storeId: string): void;
  /**
   * Hint that entries up to `index` are committed and must never be overwritten. A store may
   * persist the index with its next write and on `close`, but should not write just for this hint.
   */
  committed?(index: number): void;
  /**
   * Records that the membership has changed. Releases that do not support membership changes then
   * refuse to open the store instead of misreading its log. The flag becomes durable
   * asynchronously, and `Identity.membersChanged` reports it after `open`. The method must be
   * idempotent, because the server calls it repeatedly.
   */
  membersChanged?(): void;
  /** Starts writing a snapshot up to `base`. Several may be written at once, even for one base. */
  createSnapshot(base: LogBase, done: Done<SnapshotWriter>): void;
  /** Opens the committed snapshot for `base`. Fails if there is none. */
  openSnapshot(base: LogBase, done: Done<SnapshotReader>): void;
  /**
   * Allows the store to delete entries up to `index`, and all snapshots but the newest. The store
   * chooses what to delete and when, but never deletes entries that the newest snapshot does not
   * cover.
   */
  compact(index: number): void;
  /**
   * @internal Starts to delete the files that hold the entries up to `index`, which are committed
   * and appended, and all earlier snapshots. The caller polls the returned function, with the index
   * of the newest snapshot that it has adopted.
   */
  purge?(index: number): (snapshotIndex: number) => PurgeProgress;
  /** Checks for free space again. Always reports the result through `StoreListener.room`. */
  findRoom(): void;
  /** Whether writes are waiting because other work in this process occupies the I/O threads. */
  isThreadPoolBusy?(): boolean;
  /** Measures the free space, for monitoring. */
  readonly space?: Disk['space'];
  /** Lets the server report the entry in which it died. */
  readonly progressNote?: Disk['progressNote'];
  /**
   * Calls back once all queued writes are durable or have failed, and all files are closed.
   * Abandons snapshot writers and closes snapshot readers. May be called repeatedly, and each call
   * invokes its own `done`.
   */
  close(done: () => void): void;
}

/** Recovery found corruption. The message names the file, the offset and a remedy. */
export class StoreDamaged extends Error {
  readonly code = 'RAFT_STORE_DAMAGED';
  /** Path of the damaged file. */
  readonly file: string;
  /** Byte offset at which the damage starts. */
  readonly offset: number;
  /** `problem` describes the damage. `remedy` is advice to the operator, without a period. */
  constructor(file: string, offset: number, problem: string, remedy: string) {
    super(`${file}, byte ${offset}: ${problem}. ${remedy}`);
    this.name = 'StoreDamaged';
    this.file = file;
    this.offset = offset;
  }
}
