/**
 * Monitors the health of a server's disk. A full disk is polled for free space. A disk is *stalled*
 * while a write takes much longer than expected from its size and the disk's recent latency.
 */
import type { DiskCondition } from '../../machines/context.js';
import type { Cancel, Clock } from '../time/clock.js';

export interface DiskWatchOptions {
  readonly clock: Clock;
  /** Minimum duration of a write before the disk counts as stalled, in ms. */
  readonly stallMs: number;
  /** Returns the recent write latency, in ms. */
  readonly usualMs: () => number;
  /** Reports the latency of a sampled write. */
  readonly synced: (ms: number) => void;
  /** Makes the store check for free space again. */
  readonly findRoom: () => void;
  readonly changed: (disk: DiskCondition) => void;
}

/** Poll interval for free space on a full disk, in ms. */
const roomRetryMs = 1_000;
/** A write is stalled once it takes this many times the recent latency. */
const slownessMax = 4;
/** Caps that allowance at this many times `stallMs`. */
const patienceMax = 5;
/** Assumed worst-case disk throughput, which extends the timeout for large writes. */
const bytesPerMs = 10_000;

export class DiskWatch {
  readonly #options: DiskWatchOptions;
  /** Number of the latest write that is not yet durable; 0 if there is none. */
  #outstanding = 0;
  /** When the oldest pending write reached the head of the queue, in monotonic ms. */
  #sinceMs = 0;
  /** The largest pending write. */
  #largest = { number: 0, bytes: 0 };
  /** The write whose latency is being sampled, and its start time. Number 0 means none. */
  #timed = { number: 0, atMs: 0 };
  #isStalled = false;
  #hasRoom = true;
  #isStopped = false;
  #disk: DiskCondition = 'ok';
  #cancelCheck: Cancel | undefined;
  #cancelRetry: Cancel | undefined;

  constructor(options: DiskWatchOptions) {
    this.#options = options;
  }

  get condition(): DiskCondition {
    return this.#disk;
  }

  wrote(number: number, bytes = 0): void {
    if (this.#timed.number === 0) {
      const atMs = this.#options.clock.monotonicMs();
      // Time spent waiting for free space is not disk latency.
      if (this.#hasRoom) this.#timed = { number, atMs };
      if (this.#outstanding === 0) this.#sinceMs = atMs;
    }
    this.#outstanding = number;
    if (bytes > this.#largest.bytes) this.#largest = { number, bytes };
    if (this.#cancelCheck === undefined) this.#checkIn(this.#options.stallMs);
  }

  /** Records that all writes up to `number` are durable. */
  persisted(number: number): void {
    const nowMs = this.#options.clock.monotonicMs();
    if (number >= this.#timed.number && this.#timed.number > 0) {
      const tookMs = nowMs - this.#timed.atMs;
      this.#timed = { number: 0, atMs: 0 };
      this.#options.synced(tookMs);
    }
    if (number >= this.#largest.number) this.#largest = { number: 0, bytes: 0 };
    if (number >= this.#outstanding) this.#outstanding = 0;
    else this.#sinceMs = nowMs;
    this.#isStalled = false;
    this.#tell();
  }

  room(hasRoom: boolean): void {
    if (this.#isStopped) return;
    this.#hasRoom = hasRoom;
    if (!hasRoom) this.#timed = { number: 0, atMs: 0 };
    this.#cancelRetry?.();
    this.#cancelRetry = hasRoom
      ? undefined
      : this.#options.clock.schedule(roomRetryMs, () => this.#options.findRoom());
    this.#tell();
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelCheck?.();
    this.#cancelRetry?.();
  }

  /** Checks for a stall, and reschedules itself while writes are pending. */
  #check(): void {
    this.#cancelCheck = undefined;
    if (this.#outstanding === 0) return;
    const { clock } = this.#options;
    const stallMs = this.#stallMs();
    const waitedMs = clock.monotonicMs() - this.#sinceMs;
    this.#isStalled = waitedMs >= stallMs;
    const leftMs = this.#isStalled ? stallMs : stallMs - waitedMs;
    this.#checkIn(leftMs);
    this.#tell();
  }

  #stallMs(): number {
    const { stallMs, usualMs } = this.#options;
    const patienceMs = Math.min(slownessMax * usualMs(), patienceMax * stallMs);
    return Math.max(stallMs, patienceMs) + this.#largest.bytes / bytesPerMs;
  }

  /** Defers the check by a tick, so that writes completed during a process pause are seen first. */
  #checkIn(ms: number): void {
    const { clock } = this.#options;
    this.#cancelCheck = clock.schedule(ms, () =>
      clock.defer(() => {
        if (!this.#isStopped) this.#check();
      }),
    );
  }

  #tell(): void {
    const disk = !this.#hasRoom ? 'full' : this.#isStalled ? 'stalled' : 'ok';
    if (disk === this.#disk) return;
    this.#disk = disk;
    this.#options.changed(disk);
  }
}
