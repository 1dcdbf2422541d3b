/**
 * Snapshots: log compaction and InstallSnapshot (§7, Figure 13).
 *
 * Each server snapshots its own applied state independently, which lets it discard a prefix of its
 * log. A leader sends its snapshot, in chunks, to a follower that needs discarded entries. The
 * statechart decides which chunk to send or store; this folder does the I/O and posts the results
 * back as events. The `Snapshots` class coordinates the parts.
 *
 * Parts:
 * - `snapshotFormat.ts`, `snapshotDecoder.ts`: the checksummed stream of base, configuration,
 *   client sessions and state. The same bytes are stored on disk and sent over the wire.
 * - `localSnapshot.ts`: writes a frozen view of the state while entries continue to be applied.
 * - `snapshotTransfer.ts`: reads chunks on the leader, writes them on the follower; both verify.
 * - `restoreSnapshot.ts`: loads a stored snapshot into the state machine.
 * - `logPurge.ts`: takes a snapshot in order to delete all older files.
 *
 * A snapshot is due after `snapshotAfterEntries` applied entries, or after `snapshotAfterBytes` of
 * entries but no fewer bytes than the previous snapshot has, which bounds write amplification.
 * A state machine whose replay is expensive lowers that bound with `replayCostFactor`.
 * One with a memory limit lowers both settings with `logBudget`. If its snapshots fail until the
 * log has twice that size, the server takes no further entries, as with a full disk.
 * After a failure, the next automatic attempt waits for one second. The state machine can also ask
 * for a snapshot, so that no replay needs an old version of its code.
 *
 * A leader that cannot read its newest snapshot replaces it with one of the state in memory. If no
 * entry was applied since, the replacement has the same base and the transfer resumes. Otherwise
 * the statechart restarts the transfer with the replacement.
 *
 * Invariants:
 * - The statechart learns of a snapshot only once the snapshot is durable.
 * - A received snapshot is committed to the store only if it is complete, its checksums match, and
 *   its base is the announced one.
 * - The state machine keeps its old state until a whole snapshot has been read and verified,
 *   unless it lacks the memory for both. No entries are applied and no snapshot is started during a
 *   restore.
 * - Failing to take, send or receive a snapshot is reported and retried. Failing to restore the
 *   newest stored snapshot stops the server, but a received one waits for a file descriptor.
 *
 * Limits: snapshots are always full, never incremental, and are not compressed. A server takes one
 * snapshot and receives one at a time. A state machine without `beginRestore` needs the whole state
 * in memory at once, and restores it in a single event-loop tick.
 */

import type { ServerSnapshot } from '../../machines/server.js';
import type { ServerEvent, Snapshot } from '../../machines/state/context.js';
import type { SendChunk, StoreChunk } from '../../machines/state/effects.js';
import type { ServerId } from '../../machines/state/entry.js';
import type { LogBase } from '../../machines/state/log.js';
import type { Message } from '../../machines/state/messages.js';
import type { Settings } from '../../machines/state/settings.js';
import type { AppliedSize, Applier } from '../applying/applier.js';
import type { BytesStateMachine } from '../applying/bytesStateMachine.js';
import type { LogBudget } from '../applying/stateMachine.js';
import type { TickLimits } from '../basics/tickLimits.js';
import type { RaftEvent } from '../observing/raftEvents.js';
import { asError, RaftError } from '../raftError.js';
import { isOutOfSpace } from '../store/disk.js';
import type { LogStore } from '../store/logStore.js';
import { folderRemedy } from '../store/recoveryAdvice.js';
import type { Clock } from '../time/clock.js';
import { backoffMs, scheduleRetry } from '../time/retry.js';
import type { PurgeStatus } from '../versionStatus.js';
import { LocalSnapshots } from './localSnapshot.js';
import { LogPurge } from './logPurge.js';
import { type RestoreCallback, restoreSnapshot } from './restoreSnapshot.js';
import { SnapshotDamaged } from './snapshotDecoder.js';
import { SnapshotReceiver, SnapshotSender } from './snapshotTransfer.js';

export interface SnapshotsOptions {
  readonly store: LogStore;
  readonly stateMachine: BytesStateMachine;
  readonly clock: Clock;
  readonly settings: Settings;
  readonly applier: Applier;
  readonly turnLimits?: Partial<TickLimits> | undefined;
  readonly send: (to: ServerId, message: Message) => void;
  readonly post: (event: ServerEvent) => void;
  readonly emit: (event: RaftEvent) => void;
  /** Called when a received snapshot replaces the entries up to `index`. */
  readonly onEntriesReplaced: (index: number) => void;
  /** Called when a restore has finished, so that entries can be applied again. */
  readonly onRestored: () => void;
  /** Called when failing snapshots have filled the log's memory, and when that has ended. */
  readonly onLogFull: (isFull: boolean) => void;
  /** Called when restoring the state or opening a view of it fails. The server must then stop. */
  readonly onFailed: (error: Error) => void;
}

/** The work after which a snapshot is due, so that a restart repeats about a second of it. */
const snapshotAfterSteps = 50_000_000;
/** A large state waits for more work, so that snapshots take a small share of the time. */
const stepsPerSnapshotByte = 4;
/** At this pace, a snapshot ends within a quarter of the log that makes the next one due. */
const snapshotBytesPerLogByte = 4;
const unlimited: LogBudget = { entries: Infinity, bytes: Infinity };

export class Snapshots {
  readonly purge: LogPurge;
  readonly #options: SnapshotsOptions;
  readonly #localSnapshots: LocalSnapshots;
  readonly #sender: SnapshotSender;
  readonly #receiver: SnapshotReceiver;
  #snapshotBytes = 0;
  /** Index of the last entry that the newest snapshot includes. */
  #snapshotIndex = 0;
  /** Whether the newest snapshot could not be read, and must be replaced. */
  #isDamaged = false;
  /** Cancels the timer, if any, for the next attempt to replace a damaged snapshot. */
  #cancelReplacement: (() => void) | undefined;
  /** Cancels the timer, if any, that retries a snapshot that cannot wait for an entry. */
  #cancelRetry: (() => void) | undefined;
  /** Cancels the timer, if any, for the next attempt to open a received snapshot. */
  #cancelRestore: (() => void) | undefined;
  /** The applier's `workSteps` when the latest snapshot was started. */
  #workStepsAtStart = 0;
  /** The value of `appliedSinceSnapshot` when the snapshot in progress was started. */
  #appliedSizeAtStart: AppliedSize = { entries: 0, bytes: 0 };
  /** Earliest monotonic time for a retry after a failure, in ms. */
  #retryAtMs = Number.NEGATIVE_INFINITY;
  /** Last entry of a snapshot that is yet to be restored. While set, no entries are applied. */
  #restoreTarget: LogBase | undefined;
  /** The entries that have arrived since the state machine last kept up. */
  readonly #receivedWhileBehind = { entries: 0, bytes: 0 };
  #isLogFull = false;
  /** Whether a snapshot starts as soon as the current batch of entries is applied. */
  #isRequested = false;
  #isStopped = false;

  constructor(options: SnapshotsOptions) {
    const { store, clock, settings, send, post, emit } = options;
    this.#options = options;
    this.purge = new LogPurge(store, clock, {
      newestIndex: () => this.#snapshotIndex,
      takeIfDue: () => this.#takeIfDueOrFail(),
    });
    this.#localSnapshots = new LocalSnapshots({
      store,
      clock,
      dueBytes: () => this.#dueBytes(),
      onTaken: (snapshot, bytes) => this.#onTaken(snapshot, bytes),
      onFailed: (error) => {
        this.#retryAtMs = clock.monotonicMs() + backoffMs('background');
        emit({ type: 'snapshotFailed', during: 'taking', error });
      },
    });
    const { chunkBytesMax } = settings;
    this.#sender = new SnapshotSender({
      store,
      chunkBytesMax,
      send,
      onFailed: (error, to, base) => this.#onUnreadable(error, to, base),
    });
    const now = () => clock.monotonicMs();
    this.#receiver = new SnapshotReceiver({
      store,
      onChunkStored: (base, offset) => post({ type: 'chunkStored', base, offset, atMs: now() }),
      onSnapshotStored: (snapshot) => post({ type: 'snapshotStored', snapshot, atMs: now() }),
      onFailed: (base, error) => {
        emit({ type: 'snapshotFailed', during: 'receiving', error });
        post({ type: 'snapshotFailed', base, atMs: now() });
      },
    });
  }

  get isRestoring(): boolean {
    return this.#restoreTarget !== undefined;
  }

  get isBusy(): boolean {
    return this.#localSnapshots.isInProgress || this.isRestoring || this.#isRequested;
  }

  /** Index of the last entry that the newest snapshot includes. */
  get newestIndex(): number {
    return this.#snapshotIndex;
  }

  purgeStatus(diskFullReason: string | undefined): PurgeStatus {
    const failure = this.#localSnapshots.isFailing ? 'it cannot write a snapshot' : undefined;
    const appliedIndex = this.#options.applier.lastApplied;
    return { appliedIndex, problem: diskFullReason ?? failure, ...this.purge.status };
  }

  // ---- taking

  /** Starts writing a snapshot of the current state. Must not be called while `isBusy`. */
  take(): void {
    const { applier } = this.#options;
    this.#isRequested = false;
    this.#appliedSizeAtStart = applier.appliedSinceSnapshot;
    this.#workStepsAtStart = applier.workSteps;
    this.#localSnapshots.take(applier.freeze());
  }

  /** Makes the next `takeIfDue` take a snapshot. Must not be called while `isBusy`. */
  request(): void {
    this.#isRequested = true;
  }

  /** Takes a snapshot if enough entries, bytes or work have been applied since the last one. */
  takeIfDue(): void {
    if (this.#isStopped) return;
    if (this.#isRequested) return this.take();
    const { applier, settings, clock, stateMachine } = this.#options;
    const need = stateMachine.stateReports?.snapshotNeed?.(this.#snapshotIndex);
    // Only further entries can make a snapshot safe.
    if (need === 'unsafe') return this.#setLogFull(false);
    const { entries, bytes } = applier.appliedSinceSnapshot;
    const bytesMin = this.#snapshotBytes / (stateMachine.stateReports?.replayCostFactor?.() ?? 1);
    const stepsMax = Math.max(snapshotAfterSteps, stepsPerSnapshotByte * this.#snapshotBytes);
    const isReplayLong = applier.workSteps - this.#workStepsAtStart >= stepsMax;
    const budget = stateMachine.stateReports?.logBudget?.() ?? unlimited;
    const isDue =
      need === 'due' ||
      this.purge.needsSnapshot(this.#snapshotIndex, applier.lastApplied) ||
      (isReplayLong && entries > 0) ||
      entries >= Math.min(settings.snapshotAfterEntries, budget.entries) ||
      bytes >= Math.max(Math.min(settings.snapshotAfterBytes, budget.bytes), bytesMin);
    if (isDue && !this.isBusy && clock.monotonicMs() >= this.#retryAtMs) this.take();
    const isLong = entries >= 2 * budget.entries || bytes >= 2 * Math.max(budget.bytes, bytesMin);
    const isLogFull = isLong && this.#localSnapshots.isFailing;
    // Retry by a timer, because no further entry may be applied.
    if (need === 'due' || isLogFull)
      this.#cancelRetry ??= scheduleRetry(clock, 'progress', this.#retry);
    this.#setLogFull(isLogFull);
  }

  #setLogFull(isFull: boolean): void {
    if (isFull === this.#isLogFull) return;
    this.#isLogFull = isFull;
    this.#options.onLogFull(isFull);
  }

  #dueBytes(): number {
    const { applier, stateMachine } = this.#options;
    const logBytes = applier.appliedSinceSnapshot.bytes - this.#appliedSizeAtStart.bytes;
    const entries = applier.appliedSinceSnapshot.entries - this.#appliedSizeAtStart.entries;
    // Small entries use up their share of the heap long before their bytes matter.
    const usedShare = entries / (stateMachine.stateReports?.logBudget?.() ?? unlimited).entries;
    return Math.max(
      snapshotBytesPerLogByte * (stateMachine.stateReports?.replayCostFactor?.() ?? 1) * logBytes,
      usedShare * this.#snapshotBytes,
    );
  }

  readonly #retry = (): void => {
    this.#cancelRetry = undefined;
    this.#takeIfDueOrFail();
  };

  #takeIfDueOrFail(): void {
    try {
      this.takeIfDue();
    } catch (error) {
      this.#options.onFailed(asError(error));
    }
  }

  #onTaken(snapshot: Snapshot, bytes: number): void {
    const { clock, post, emit, applier, stateMachine } = this.#options;
    // A server that joins without the old code must get this snapshot, and not the entries.
    // Nor may it get purged entries.
    const dropsEntries =
      this.purge.isPending ||
      stateMachine.stateReports?.snapshotNeed?.(this.#snapshotIndex) === 'due';
    this.#snapshotBytes = bytes;
    this.#onNewSnapshot(snapshot.base);
    applier.onSnapshotStored(this.#appliedSizeAtStart);
    const atMs = clock.monotonicMs();
    const budget = stateMachine.stateReports?.logBudget?.();
    post({
      type: 'snapshotTaken',
      snapshot,
      atMs,
      ...(dropsEntries && { dropsEntries }),
      ...(budget && { trailingBytesMax: budget.bytes / 2 }),
    });
    emit({ type: 'snapshotTaken', index: snapshot.base.index, bytes });
  }

  #onNewSnapshot({ index }: LogBase): void {
    this.#snapshotIndex = Math.max(this.#snapshotIndex, index);
    // End all outgoing transfers, because they may still have the damaged file open.
    if (this.#isDamaged) this.#sender.stop();
    this.#isDamaged = false;
  }

  // ---- replacing a damaged snapshot

  #onUnreadable(cause: Error, to: ServerId, base: LogBase): void {
    const { clock, post, emit } = this.#options;
    // Replace only the newest snapshot. If an older one is unreadable, it was probably deleted.
    if (base.index < this.#snapshotIndex) {
      return post({ type: 'snapshotFailed', base, to, atMs: clock.monotonicMs() });
    }
    if (this.#isDamaged) return;
    this.#isDamaged = true;
    if (this.#cancelReplacement === undefined) this.#scheduleReplacement(0);
    const text = `${unreadableSnapshotMessage(base, cause)}. A new snapshot will replace it`;
    const error = new RaftError('RAFT_STORE_DAMAGED', 'notDone', text, { cause });
    emit({ type: 'snapshotFailed', during: 'sending', error: isOutOfSpace(cause) ? cause : error });
  }

  /**
   * Tries to replace the damaged snapshot after `delayMs`, and then repeatedly until a new one
   * is stored. This needs a timer, because the cluster may be unable to commit anything until the
   * follower has the snapshot.
   */
  #scheduleReplacement(delayMs: number): void {
    this.#cancelReplacement = this.#options.clock.schedule(delayMs, () => {
      this.#cancelReplacement = undefined;
      if (!this.#isDamaged) return;
      this.#scheduleReplacement(backoffMs('background'));
      try {
        if (!this.isBusy) this.take();
      } catch (error) {
        this.#options.onFailed(asError(error));
      }
    });
  }

  // ---- sending

  send(effect: SendChunk): void {
    const { base, offset } = effect.message;
    // Reopen the file at the start of a transfer. The file may have been deleted while the follower
    // was down, and an open handle would not reveal the deletion.
    if (offset === 0 && base.index === this.#snapshotIndex) this.#sender.reopen(effect.to);
    this.#sender.send(effect);
  }

  /** Ends a transfer if the follower's response shows that it does not need the snapshot. */
  checkTransferDone(from: ServerId, before: ServerSnapshot, after: ServerSnapshot): void {
    const installing = before.context.leadership?.progress[from]?.installing;
    const { leadership } = after.context;
    if (installing === undefined || leadership === undefined) return;
    if (leadership.progress[from]?.installing?.base.index === installing.base.index) return;
    this.#sender.end(from);
    this.#options.emit({ type: 'snapshotSent', to: from, index: installing.base.index });
  }

  /** Frees the files of transfers whose follower was removed, or has caught up in another way. */
  endUnusedTransfers({ context }: ServerSnapshot): void {
    const { leadership, installation, commitIndex } = context;
    // The statechart takes no further chunk of a snapshot whose entries are committed.
    if (installation?.state === 'waiting' && installation.base.index <= commitIndex)
      this.#receiver.stop();
    if (this.#sender.transfers.size === 0) return;
    for (const to of this.#sender.transfers.keys())
      if (leadership?.progress[to]?.installing === undefined) this.#sender.end(to);
  }

  onLeadershipLost(): void {
    this.#sender.stop();
  }

  onLeadershipGained(): void {
    this.#receiver.stop();
  }

  // ---- receiving

  receive(effect: StoreChunk): void {
    this.#receiver.store(effect);
  }

  // ---- restoring

  /**
   * Returns false if a message must be dropped, because the entries that wait for a restore or a
   * slow state machine fill the log's budget. The leader sends them again, as after any loss.
   */
  admit(message: Message, isApplierBehind = false): boolean {
    if (message.type !== 'AppendEntriesRequest') return true;
    const received = this.#receivedWhileBehind;
    if (!this.isRestoring && !isApplierBehind) {
      received.entries = received.bytes = 0;
      return true;
    }
    const { entries, bytes } = this.#options.stateMachine.stateReports?.logBudget?.() ?? unlimited;
    if (received.entries >= entries || received.bytes >= bytes) return message.entries.length === 0;
    received.entries += message.entries.length;
    for (const entry of message.entries) received.bytes += entry.bytes.length;
    return true;
  }

  restoreAtStartup(
    base: LogBase,
    done: (error: Error | undefined, snapshot?: Snapshot) => void,
  ): void {
    this.#loadSnapshot(base, (error, restored) => {
      if (error !== undefined) return done(error);
      const { head, bytes } = restored!;
      this.#snapshotBytes = bytes;
      this.#onNewSnapshot(base);
      this.#options.applier.adoptSnapshot(head);
      done(undefined, { base: head.base, configuration: head.configuration });
    });
  }

  /** Restores a received snapshot, after any restore that is already in progress. */
  restore(base: LogBase): void {
    this.#options.onEntriesReplaced(base.index);
    this.#onNewSnapshot(base);
    const wasRestoring = this.isRestoring;
    this.#restoreTarget = base;
    if (!wasRestoring) this.#restoreNewest(base);
  }

  #restoreNewest(base: LogBase): void {
    const { onFailed, applier, emit } = this.#options;
    this.#loadSnapshot(base, (error, restored, isRetryable) => {
      if (this.#isStopped) return;
      if (isRetryable === true) return this.#retryRestore(error!);
      const newestBase = this.#restoreTarget!;
      const isSuperseded = newestBase.index > base.index;
      // Ignore the error for a superseded snapshot, which the store may already have deleted.
      if (error !== undefined && !isSuperseded) return onFailed(error);
      if (restored !== undefined) {
        this.#snapshotBytes = restored.bytes;
        this.#appliedSizeAtStart = { entries: 0, bytes: 0 };
        applier.adoptSnapshot(restored.head);
      }
      if (isSuperseded) return this.#restoreNewest(newestBase);
      this.#restoreTarget = undefined;
      emit({ type: 'snapshotInstalled', index: base.index, bytes: this.#snapshotBytes });
      this.#options.onRestored();
    });
  }

  #retryRestore(error: Error): void {
    const { clock, emit } = this.#options;
    const retry = (): void => this.#restoreNewest(this.#restoreTarget!);
    this.#cancelRestore = scheduleRetry(clock, 'background', retry);
    emit({ type: 'snapshotFailed', during: 'receiving', error });
  }

  #loadSnapshot(base: LogBase, done: RestoreCallback): void {
    const { store, stateMachine, clock, turnLimits } = this.#options;
    const options = {
      store,
      stateMachine,
      base,
      chunkBytes: turnLimits?.restoredBytesPerTurnMax,
      defer: (run: () => void) => clock.defer(run),
      isCancelled: () => this.#isStopped,
    };
    restoreSnapshot(options, (error, restored, isRetryable) => {
      const isDamaged = error instanceof SnapshotDamaged;
      done(isDamaged ? storedSnapshotError(base, error) : error, restored, isRetryable);
    });
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelReplacement?.();
    this.#cancelRetry?.();
    this.#cancelRestore?.();
    this.purge.stop();
    this.#localSnapshots.stop();
    this.#sender.stop();
    this.#receiver.stop();
  }
}

function unreadableSnapshotMessage(base: LogBase, { message }: Error): string {
  return `the snapshot of entry ${base.index} in the store cannot be read: ${message}`;
}

function storedSnapshotError(base: LogBase, damage: SnapshotDamaged): RaftError {
  const text = `${unreadableSnapshotMessage(base, damage)}. ${folderRemedy}`;
  return new RaftError('RAFT_STORE_DAMAGED', 'notDone', text);
}
