/**
 * Monitors the health of a server's disk. A full disk is polled for free space. A disk is *stalled*
 * while a write takes much longer than expected from its size and the disk's recent latency.
 */

import type { DiskCondition } from '../../machines/state/context.js';
import type { Cancel, Clock } from '../time/clock.js';
import { scheduleRetry } from '../time/retry.js';

export interface DiskMonitorOptions {
  readonly clock: Clock;
  /** Minimum duration of a write before the disk counts as stalled, in ms. */
  readonly stallMs: number;
  readonly recentLatencyMs: () => number;
  /** Receives each measured write latency, in ms. Only some writes are measured. */
  readonly onLatencySample: (ms: number) => void;
  readonly checkFreeSpace: () => void;
  readonly onChange: (disk: DiskCondition) => void;
}

/** A write counts as stalled once it takes this multiple of the recent write latency. */
const stallLatencyFactor = 4;
/** The stall timeout grows with recent write latency, up to this multiple of `stallMs`. */
const stallFactorMax = 5;
/** Assumed worst-case disk throughput. It is used to extend the stall timeout of large writes. */
const worstCaseBytesPerMs = 10_000;

export class DiskMonitor {
  readonly #options: DiskMonitorOptions;
  /** Sequence number of the latest write that is not yet durable; 0 if there is none. */
  #lastPendingWrite = 0;
  /** When the oldest pending write reached the head of the queue, in monotonic ms. */
  #waitingSinceMs = 0;
  /** The pending writes that are larger than all later ones. The first is the largest of all. */
  readonly #largeWrites: { readonly number: number; readonly bytes: number }[] = [];
  /** The write whose latency is being measured, and its start time. `number` is 0 if none. */
  #sampledWrite = { number: 0, atMs: 0 };
  #isStalled = false;
  #hasFreeSpace = true;
  #isLogFull = false;
  #isStopped = false;
  #condition: DiskCondition = 'ok';
  #cancelCheck: Cancel | undefined;
  #cancelSpacePoll: Cancel | undefined;

  constructor(options: DiskMonitorOptions) {
    this.#options = options;
  }

  get condition(): DiskCondition {
    return this.#condition;
  }

  onWrite(writeNumber: number, bytes = 0): void {
    if (this.#sampledWrite.number === 0) {
      const atMs = this.#options.clock.monotonicMs();
      // Do not sample on a full disk: time spent waiting for free space is not disk latency.
      if (this.#hasFreeSpace) this.#sampledWrite = { number: writeNumber, atMs };
      if (this.#lastPendingWrite === 0) this.#waitingSinceMs = atMs;
    }
    this.#lastPendingWrite = writeNumber;
    while ((this.#largeWrites.at(-1)?.bytes ?? Infinity) <= bytes) this.#largeWrites.pop();
    this.#largeWrites.push({ number: writeNumber, bytes });
    if (this.#cancelCheck === undefined) this.#scheduleCheck(this.#options.stallMs);
  }

  /** Records that all writes up to and including the given one are durable. */
  onPersisted(writeNumber: number): void {
    const nowMs = this.#options.clock.monotonicMs();
    if (writeNumber >= this.#sampledWrite.number && this.#sampledWrite.number > 0) {
      const latencyMs = nowMs - this.#sampledWrite.atMs;
      this.#sampledWrite = { number: 0, atMs: 0 };
      this.#options.onLatencySample(latencyMs);
    }
    while ((this.#largeWrites[0]?.number ?? Infinity) <= writeNumber) this.#largeWrites.shift();
    if (writeNumber >= this.#lastPendingWrite) this.#lastPendingWrite = 0;
    else this.#waitingSinceMs = nowMs;
    this.#isStalled = false;
    this.#updateCondition();
  }

  setHasFreeSpace(hasFreeSpace: boolean): void {
    if (this.#isStopped) return;
    this.#hasFreeSpace = hasFreeSpace;
    if (!hasFreeSpace) this.#sampledWrite = { number: 0, atMs: 0 };
    this.#cancelSpacePoll?.();
    this.#cancelSpacePoll = hasFreeSpace
      ? undefined
      : scheduleRetry(this.#options.clock, 'background', () => this.#options.checkFreeSpace());
    this.#updateCondition();
  }

  /** Whether the disk counts as full only because it takes no snapshot. */
  get lacksOnlySnapshot(): boolean {
    return this.#isLogFull && this.#hasFreeSpace;
  }

  setLogFull(isLogFull: boolean): void {
    this.#isLogFull = isLogFull;
    this.#updateCondition();
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelCheck?.();
    this.#cancelSpacePoll?.();
  }

  #checkForStall(): void {
    this.#cancelCheck = undefined;
    if (this.#lastPendingWrite === 0) return;
    const { clock } = this.#options;
    const stallMs = this.#stallTimeoutMs();
    const waitedMs = clock.monotonicMs() - this.#waitingSinceMs;
    this.#isStalled = waitedMs >= stallMs;
    const remainingMs = this.#isStalled ? stallMs : stallMs - waitedMs;
    this.#scheduleCheck(remainingMs);
    this.#updateCondition();
  }

  #stallTimeoutMs(): number {
    const { stallMs, recentLatencyMs } = this.#options;
    const latencyAllowanceMs = Math.min(
      stallLatencyFactor * recentLatencyMs(),
      stallFactorMax * stallMs,
    );
    const largestBytes = this.#largeWrites[0]?.bytes ?? 0;
    return Math.max(stallMs, latencyAllowanceMs) + largestBytes / worstCaseBytesPerMs;
  }

  /**
   * Schedules a stall check. The check runs one event-loop tick after its timer, so that it sees
   * the writes that completed while the process was paused.
   */
  #scheduleCheck(ms: number): void {
    const { clock } = this.#options;
    this.#cancelCheck = clock.schedule(ms, () =>
      clock.defer(() => {
        if (!this.#isStopped) this.#checkForStall();
      }),
    );
  }

  #updateCondition(): void {
    const isFull = !this.#hasFreeSpace || this.#isLogFull;
    const disk = isFull ? 'full' : this.#isStalled ? 'stalled' : 'ok';
    if (disk === this.#condition) return;
    this.#condition = disk;
    this.#options.onChange(disk);
  }
}
