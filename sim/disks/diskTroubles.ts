/** The active faults of one host's disk: slow, stalled, failing or full. */

import type { Heal } from '../faults/heal.js';
import { lasting, type Mattered, tell, telling } from '../faults/lasting.js';
import type { VirtualClock } from '../time/virtualClock.js';
import type { SectorDisk } from './disk.js';
import type { DiskOperation } from './diskRules.js';

export class DiskTroubles {
  readonly #clock: VirtualClock;
  /** Returns the duration of the next fsync without faults, in ms. */
  readonly #syncMs: () => number;
  readonly #failures = new Set<{
    readonly operation: DiskOperation;
    readonly mattered: Mattered;
  }>();
  readonly #stalls = new Set<Mattered>();
  readonly #slowness = new Set<{ readonly extraMs: number; readonly mattered: Mattered }>();
  readonly #fillings = new Set<Mattered>();
  /** The callbacks of the fsyncs that wait for a stall to end. */
  #stalled: (() => void)[] = [];

  constructor(clock: VirtualClock, syncMs: () => number) {
    this.#clock = clock;
    this.#syncMs = syncMs;
  }

  /** Whether the disk accepts writes: it is not failing, stalled or full. */
  get isSound(): boolean {
    return this.#failures.size === 0 && this.#stalls.size === 0 && this.#fillings.size === 0;
  }

  get fails(): boolean {
    return this.#failures.size > 0;
  }

  /** Makes one class of operations fail. Calls `onRepaired` when the last such fault heals. */
  fail(operation: DiskOperation, mattered: Mattered, repaired: () => void): Heal {
    return lasting(this.#failures, { operation, mattered }, repaired);
  }

  stall(mattered: Mattered): Heal {
    return telling(this.#stalls, mattered, () => {
      for (const answer of this.#stalled.splice(0)) this.sync(answer);
    });
  }

  slow(extraMs: number, mattered: Mattered): Heal {
    return lasting(this.#slowness, { extraMs, mattered }, () => {});
  }

  /** Makes every operation that needs more space fail with ENOSPC. */
  fill(disk: SectorDisk, mattered: Mattered): Heal {
    disk.capacityBytes = 0;
    disk.onFull = () => tell(this.#fillings);
    return telling(this.#fillings, mattered, () => {
      disk.capacityBytes = Number.POSITIVE_INFINITY;
    });
  }

  /** Calls `complete` after the latency of an fsync, including stalls and slowdowns. */
  sync(answer: () => void): void {
    if (this.#stalls.size > 0) {
      tell(this.#stalls);
      this.#stalled.push(answer);
      return;
    }
    let ms = this.#syncMs();
    for (const { extraMs, mattered } of this.#slowness) {
      ms += extraMs;
      if (extraMs > 0) mattered();
    }
    this.#clock.schedule(ms, answer);
  }

  /** Returns the injected error for an operation, if any. */
  failureOf(kind: DiskOperation): Error | undefined {
    let error: Error | undefined;
    for (const { operation, mattered } of this.#failures) {
      if (operation !== kind) continue;
      mattered();
      error ??= Object.assign(new Error(`the ${kind} failed`), { code: 'EIO' });
    }
    return error;
  }

  /** Drops the stalled fsyncs of a process that has died. */
  end(): void {
    this.#stalled = [];
  }
}
