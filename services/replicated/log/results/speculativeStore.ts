/**
 * A throwaway view of the instances, on which entries are evaluated. It reads through to the real
 * store and never writes to it, so its user may be interrupted at any point.
 */
import {
  addDigests,
  firesAtMs,
  type Instance,
  liveTimersOf,
  type StateDigest,
  subtractDigests,
  type Timer,
} from '../../model/state/instance.js';
import { inboxBytesOf, roughBytesOf } from '../../model/state/instanceBytes.js';
import {
  InstanceStore,
  type InstanceTableView,
  isBefore,
  type QueuedTimer,
  TimerQueue,
} from '../../model/state/instanceStore.js';

export class SpeculativeStore extends InstanceStore {
  override readonly isSpeculative = true;
  readonly #base: InstanceStore;
  /** The instances that differ from those of the real store; undefined if removed. */
  readonly #changed = new Map<string, Instance | undefined>();
  /** The timers of the changed instances. */
  readonly #timers = new TimerQueue();
  /** The real store's timers in firing order, and the first one that has not been passed over. */
  #baseTimers: Iterator<QueuedTimer, undefined> | undefined;
  #baseTimer: QueuedTimer | undefined;
  #addedInstanceCount = 0;
  #addedTimerCount = 0;
  #digest: StateDigest;

  /** The real store must not change while this view is in use. */
  constructor(base: InstanceStore) {
    super(base.counters, base);
    this.#base = base;
    this.#digest = base.digest;
    this.#baseTimer = base.timerQueue.earliest;
  }

  override get digest(): StateDigest {
    return this.#digest;
  }

  override get instanceCount(): number {
    return this.#base.instanceCount + this.#addedInstanceCount;
  }

  override get timerCount(): number {
    return this.#base.timerCount + this.#addedTimerCount;
  }

  override get(address: string): Instance | undefined {
    const changed = this.#changed.get(address);
    return changed !== undefined || this.#changed.has(address) ? changed : this.#base.get(address);
  }

  /**
   * Omits the instances that the speculation has created. Only an upgrade reads the table, and its
   * command begins a batch.
   */
  override get table(): InstanceTableView {
    const { table } = this.#base;
    const current = (instances: Iterable<Instance>) =>
      [...instances].flatMap(({ address }) => this.get(address) ?? []);
    return {
      instances: () => (this.#changed.size === 0 ? table.instances() : current(table.instances())),
      instancesOfShard: (shard) => current(table.instancesOfShard(shard)),
      pagesFrom: (firstPage, countMin) => {
        const { instances, next } = table.pagesFrom(firstPage, countMin);
        return { instances: current(instances), next };
      },
    };
  }

  override hasDueTimer(logTimeMs: number): boolean {
    const isDue = (queued: QueuedTimer | undefined) =>
      queued !== undefined && firesAtMs(queued.timer) <= logTimeMs;
    return isDue(this.#timers.earliest) || (isDue(this.#baseTimer) && isDue(this.#nextBaseTimer()));
  }

  override earliestTimer(): { readonly instance: Instance; readonly timer: Timer } | undefined {
    const [own, base] = [this.#timers.earliest, this.#nextBaseTimer()];
    const earliest = own === undefined || (base !== undefined && isBefore(base, own)) ? base : own;
    return earliest && { instance: this.get(earliest.address)!, timer: earliest.timer };
  }

  override put(instance: Instance): void {
    this.#replace(instance.address, instance);
  }

  override remove({ address }: Instance): void {
    this.reserveRevision();
    this.#replace(address, undefined);
  }

  #replace(address: string, after: Instance | undefined): void {
    const before = this.get(address);
    this.#timers.change(this.#changed.get(address), after);
    this.activities.change(before, after);
    this.uncommittedBytes += roughBytesOf(after) - roughBytesOf(before);
    this.inboxBytes += inboxBytesOf(after?.pause) - inboxBytesOf(before?.pause);
    this.#addedInstanceCount += Number(after !== undefined) - Number(before !== undefined);
    this.#addedTimerCount += liveTimersOf(after).length - liveTimersOf(before).length;
    if (before !== undefined) this.#digest = subtractDigests(this.#digest, before.digest);
    if (after !== undefined) this.#digest = addDigests(this.#digest, after.digest);
    this.#changed.set(address, after);
  }

  /** Returns the earliest timer of the instances that have not changed. */
  #nextBaseTimer(): QueuedTimer | undefined {
    while (this.#baseTimer !== undefined && this.#changed.has(this.#baseTimer.address)) {
      this.#baseTimers ??= this.#base.timerQueue.inOrder();
      this.#baseTimer = this.#baseTimers.next().value;
    }
    return this.#baseTimer;
  }
}
