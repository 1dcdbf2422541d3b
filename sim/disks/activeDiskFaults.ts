/** Tracks the active faults of one host's disk, which may be slow, stalled, failing or full. */

import {
  addActiveFault,
  addFaultCallback,
  type Heal,
  type OnFaultEffect,
  reportFaultEffect,
} from '../heal.js';
import type { VirtualClock } from '../time/virtualClock.js';
import type { SectorDisk } from './disk.js';
import type { DiskOperation } from './diskPolicies.js';

export class ActiveDiskFaults {
  readonly #clock: VirtualClock;
  /** Returns how long the next fsync would take if no fault were active, in ms. */
  readonly #syncMs: () => number;
  readonly #failures = new Set<{
    readonly operation: DiskOperation;
    readonly mattered: OnFaultEffect;
  }>();
  readonly #stalls = new Set<OnFaultEffect>();
  readonly #slowdowns = new Set<{
    readonly extraMs: number;
    readonly mattered: OnFaultEffect;
  }>();
  readonly #fullDiskFaults = new Set<OnFaultEffect>();
  /** The callbacks of the fsyncs that wait for a stall to end. */
  #stalledSyncs: (() => void)[] = [];
  /** When the last fsync that a slowdown has delayed completes, in ms. */
  #delayedUntilMs = 0;

  constructor(clock: VirtualClock, syncMs: () => number) {
    this.#clock = clock;
    this.#syncMs = syncMs;
  }

  /** Whether the disk accepts writes: it is not failing, stalled or full. */
  get isHealthy(): boolean {
    return this.#failures.size === 0 && this.#stalls.size === 0 && this.#fullDiskFaults.size === 0;
  }

  /** Whether a slowdown is active, or an fsync that one has delayed is still pending. */
  get isSlow(): boolean {
    return this.#slowdowns.size > 0 || this.#clock.nowMs < this.#delayedUntilMs;
  }

  get isFailing(): boolean {
    return this.#failures.size > 0;
  }

  /** Makes reads, writes or syncs fail. Calls `onRepaired` when the last such fault heals. */
  addFailure(operation: DiskOperation, onEffect: OnFaultEffect, onRepaired: () => void): Heal {
    return addActiveFault(this.#failures, { operation, mattered: onEffect }, onRepaired);
  }

  addStall(onEffect: OnFaultEffect): Heal {
    return addFaultCallback(this.#stalls, onEffect, () => {
      for (const complete of this.#stalledSyncs.splice(0)) this.scheduleSync(complete);
    });
  }

  addSlowdown(extraMs: number, onEffect: OnFaultEffect): Heal {
    return addActiveFault(this.#slowdowns, { extraMs, mattered: onEffect });
  }

  /** Makes every operation that needs more space fail with ENOSPC. */
  makeDiskFull(disk: SectorDisk, onEffect: OnFaultEffect): Heal {
    disk.capacityBytes = 0;
    disk.onFull = () => reportFaultEffect(this.#fullDiskFaults);
    return addFaultCallback(this.#fullDiskFaults, onEffect, () => {
      disk.capacityBytes = Number.POSITIVE_INFINITY;
    });
  }

  /** Calls `complete` after the latency of an fsync, including stalls and slowdowns. */
  scheduleSync(complete: () => void): void {
    if (this.#stalls.size > 0) {
      reportFaultEffect(this.#stalls);
      this.#stalledSyncs.push(complete);
      return;
    }
    let ms = this.#syncMs();
    for (const { extraMs, mattered: onEffect } of this.#slowdowns) {
      ms += extraMs;
      if (extraMs > 0) onEffect();
    }
    if (this.#slowdowns.size > 0)
      this.#delayedUntilMs = Math.max(this.#delayedUntilMs, this.#clock.nowMs + ms);
    this.#clock.schedule(ms, complete);
  }

  failureOf(kind: DiskOperation): Error | undefined {
    let error: Error | undefined;
    for (const { operation, mattered: onEffect } of this.#failures) {
      if (operation !== kind) continue;
      onEffect();
      error ??= Object.assign(new Error(`the ${kind} failed`), { code: 'EIO' });
    }
    return error;
  }

  /** Discards the stalled fsyncs, because the process that issued them has died. */
  dropStalledSyncs(): void {
    this.#stalledSyncs = [];
  }
}
