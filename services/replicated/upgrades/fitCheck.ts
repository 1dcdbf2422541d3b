/**
 * Checks in the background whether the instances fit a server's machines, while other charts are
 * active. The first pass tries all instances, and each later pass those that have changed. Once
 * their size has changed by an eighth, all are tried again, to measure what the deploy adds to it.
 */

import type { Clock } from '../../../actors/time/clock.js';
import type { MemorySize } from '../../operations/memory/processMemory.js';
import { MigrationTimeout } from '../sandbox/timeLimit.js';
import type { Instance } from '../state/instance.js';
import type { InstanceStore } from '../state/instanceStore.js';
import { addGrowth, noGrowth } from './migrationGrowth.js';

export interface FitCheckHost {
  readonly clock: Clock;
  readonly store: InstanceStore;
  /** Throws if the instance cannot be adapted. Returns its growth, or false if it was not tried. */
  tryInstance(instance: Instance): MemorySize | false;
  /** Returns why the server has no memory for the growth of all instances, if so. */
  shortageOf(growth: MemorySize): string | undefined;
  /** Whether the result is still needed. */
  isNeeded(): boolean;
  onPassEnded(): void;
}

export type Obstacle = readonly [instance: Instance, error: unknown];

/** The work of one slice, in instances that are read. Trying one costs `tryCost`. */
const sliceWorkMax = 10_000;
const tryCost = 100;
/** A migration may take any time, so a slice also ends after this many ms. */
export const sliceMsMax = 10;
/** The pause between two passes: at least this many ms, and 1 ms for each 200 instances. */
const pauseMsMin = 100;

export class FitCheck {
  readonly store: InstanceStore;
  /** A pass over an older version of the store does not count for `hasPassed`. */
  passedVersionMin = 0;
  /** What adapting all instances adds to their memory, and why that is too much, if it is. */
  growth = noGrowth;
  shortage: string | undefined;
  /** The sum so far, during a pass that tries all instances. */
  #passGrowth: MemorySize | undefined;
  /** The size of the store at the start of the latest such pass. */
  #measuredBytes = 0;
  #passedVersion = -1;
  readonly #host: FitCheckHost;
  readonly #unfit = new Map<string, Obstacle>();
  /** The store's version at the start of the latest complete pass; -1 before the first. */
  #checkedVersion = -1;
  #isRunning = false;
  #cancelPause: (() => void) | undefined;
  /** The instance whose migration has timed out. The check rests until it is removed. */
  #slow: Instance | undefined;

  constructor(host: FitCheckHost) {
    this.#host = host;
    this.store = host.store;
  }

  /** Whether some pass has found that all instances fit. */
  get hasPassed(): boolean {
    return this.#passedVersion >= this.passedVersionMin;
  }

  get #hasTimedOut(): boolean {
    return this.#slow !== undefined;
  }

  get hasResult(): boolean {
    return this.#checkedVersion >= 0;
  }

  get isCurrent(): boolean {
    return this.#checkedVersion === this.store.version || this.#hasTimedOut;
  }

  get unfit(): ReadonlyMap<string, Obstacle> {
    return this.#unfit;
  }

  /** Schedules a pass if instances have changed, or a shortage has ended. If urgent, at once. */
  update(isUrgent: boolean): void {
    if (this.#slow !== undefined && this.store.get(this.#slow.address) === undefined) {
      this.#slow = undefined;
      this.#checkedVersion = -1;
    }
    if (this.#isRunning || (this.#cancelPause && !isUrgent)) return;
    if (this.isCurrent && (!this.shortage || this.#host.shortageOf(this.growth))) return;
    this.#cancelPause?.();
    const hasPause = this.hasResult && !isUrgent;
    this.#isRunning = !hasPause;
    const pauseMs = hasPause ? Math.max(pauseMsMin, Math.ceil(this.store.instanceCount / 200)) : 0;
    this.#cancelPause = this.#host.clock.schedule(pauseMs, () => {
      this.#cancelPause = undefined;
      this.#isRunning = true;
      this.#beginPass();
      this.#checkFrom(0, this.store.version);
    });
  }

  /** Counts the growth of an instance that `tryInstance` has skipped for a similar one. */
  addGrowth(growth: MemorySize | false): void {
    if (growth && this.#passGrowth) this.#passGrowth = addGrowth(this.#passGrowth, growth);
  }

  #beginPass(): void {
    const bytes = this.store.heldBytes - this.store.receipts.bytes;
    const isStale = Math.abs(bytes - this.#measuredBytes) > this.#measuredBytes / 8;
    if (!this.hasResult || isStale) [this.#passGrowth, this.#measuredBytes] = [noGrowth, bytes];
  }

  #checkFrom(firstPage: number, version: number): void {
    if (!this.#host.isNeeded()) return void (this.#isRunning = false);
    const since = this.#passGrowth === undefined ? this.#checkedVersion : -1;
    let page: number | undefined = firstPage;
    const endMs = this.#host.clock.monotonicMs() + sliceMsMax;
    for (let work = 0; page !== undefined && work < sliceWorkMax && !this.#hasTimedOut; ) {
      const { instances, next } = this.store.table.pagesFrom(page, 1);
      for (const instance of instances)
        work += instance.version > since && this.#check(instance) ? tryCost : 1;
      page = next;
      if (instances.length > 0 && this.#host.clock.monotonicMs() > endMs) break;
    }
    if (page !== undefined && !this.#hasTimedOut)
      return this.#host.clock.defer(() => this.#checkFrom(page, version));
    for (const address of this.#unfit.keys())
      if (this.store.get(address) === undefined) this.#unfit.delete(address);
    this.#checkedVersion = version;
    this.#isRunning = false;
    [this.growth, this.#passGrowth] = [this.#passGrowth ?? this.growth, undefined];
    this.shortage = this.#host.shortageOf(this.growth);
    if (this.#unfit.size === 0 && this.shortage === undefined) this.#passedVersion = version;
    this.#host.onPassEnded();
    this.update(false);
  }

  #check(instance: Instance): boolean {
    // All other migrations may take as long, so a timeout ends the check for this code.
    if (this.#hasTimedOut) return false;
    this.#unfit.delete(instance.address);
    try {
      const growth = this.#host.tryInstance(instance);
      this.addGrowth(growth);
      return growth !== false;
    } catch (error) {
      if (error instanceof MigrationTimeout) this.#slow = instance;
      this.#unfit.set(instance.address, [instance, error]);
      return true;
    }
  }
}
