/** Holds back the start of activities while the memory has no room for their results. */
import type { Clock } from '../../../../actors/time/clock.js';
import { scheduleRetry } from '../../../../actors/time/retry.js';
import { findPendingActivity } from '../../log/applying/activityClaims.js';
import type { Activity } from '../../model/state/instance.js';
import type { InstanceStore } from '../../model/state/instanceStore.js';
import type { FairQueue } from './fairQueue.js';

/** See `speculation/memoryGuard.ts`. */
export interface FinisherGuard {
  readonly isBeyondReserve: boolean;
  preferred(lane: object): Iterable<string>;
  awaitsParent(address: string, store: InstanceStore): boolean;
  admitAttempt(lane: object, address: string, activity: Activity): boolean;
}

interface ThrottleHost<Task> {
  readonly guard: FinisherGuard | undefined;
  readonly clock: Clock;
  /** The tasks by the number of their activity. */
  readonly tasks: Pick<ReadonlyMap<number, Task>, 'get'>;
  getStore(): InstanceStore;
  /** Tries again to start the waiting tasks. */
  retry(): void;
}

export class MemoryThrottle<Task extends { readonly number: number }> {
  readonly #host: ThrottleHost<Task>;
  /** The tasks that wait for the parents of their instances. Others pass them until the retry. */
  readonly #passed = new Set<Task>();
  #isRetryScheduled = false;

  constructor(host: ThrottleHost<Task>) {
    this.#host = host;
  }

  get isActive(): boolean {
    return this.#host.guard?.isBeyondReserve === true;
  }

  /** Iterates over the waiting tasks that may start. The caller removes each one that it takes. */
  startable(waiting: FairQueue<Task>): Iterable<Task> {
    return waiting.size > 0 && this.isActive ? this.#admitted(waiting) : waiting.values();
  }

  /** Returns the tasks of the instances that go first in a lane, wherever those tasks are. */
  preferredTasks(waiting: FairQueue<Task>): Task[] {
    return [...this.#host.guard!.preferred(waiting)]
      .flatMap((address) => this.#host.getStore().get(address)?.activities ?? [])
      .flatMap(({ number }) => this.#host.tasks.get(number) ?? []);
  }

  *#admitted(waiting: FairQueue<Task>): Generator<Task> {
    const [guard, store] = [this.#host.guard!, this.#host.getStore()];
    this.#retryLater();
    const preferred = new Set(guard.preferred(waiting));
    for (const address of preferred) {
      if (guard.awaitsParent(address, store)) continue;
      for (const activity of store.get(address)?.activities ?? []) {
        const task = this.#host.tasks.get(activity.number);
        if (task && waiting.isReady(task) && guard.admitAttempt(waiting, address, activity))
          yield task;
      }
    }
    for (const task of waiting.values()) {
      if (this.#passed.has(task)) continue;
      const pending = findPendingActivity(store, task.number);
      if (pending !== undefined) {
        const { address } = pending.instance;
        if (preferred.has(address)) continue;
        if (guard.awaitsParent(address, store)) {
          this.#passed.add(task);
          continue;
        }
        if (!guard.admitAttempt(waiting, address, pending.activity)) return;
      }
      yield task;
    }
  }

  /** Memory can become free without any entry of this group. */
  #retryLater(): void {
    if (this.#isRetryScheduled) return;
    this.#isRetryScheduled = true;
    scheduleRetry(this.#host.clock, 'request', () => {
      this.#isRetryScheduled = false;
      this.#passed.clear();
      this.#host.retry();
    });
  }
}
