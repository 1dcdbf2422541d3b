/** Holds back the start of activities while the memory has no room for their results. */
import type { Clock } from '../../../actors/time/clock.js';
import { scheduleRetry } from '../../../actors/time/retry.js';
import type { InstanceStore } from '../state/instanceStore.js';

/** See `../speculation/memoryGuard.ts`. */
export interface FinisherGuard {
  finishers(store: InstanceStore): readonly string[] | undefined;
  admitFinisher(address: string, store: InstanceStore): boolean;
}

interface ThrottleHost<Task> {
  readonly guard: FinisherGuard | undefined;
  readonly clock: Clock;
  /** The tasks by the number of their activity. */
  readonly tasks: ReadonlyMap<number, Task>;
  getStore(): InstanceStore;
  /** Tries again to start the waiting tasks. */
  retry(): void;
}

export class MemoryThrottle<Task extends { readonly number: number }> {
  readonly #host: ThrottleHost<Task>;
  #isRetryScheduled = false;

  constructor(host: ThrottleHost<Task>) {
    this.#host = host;
  }

  get isActive(): boolean {
    return this.#host.guard?.finishers(this.#host.getStore()) !== undefined;
  }

  /** Iterates over the waiting tasks that may start. The caller removes each one that it takes. */
  startable(waiting: ReadonlySet<Task>): Iterable<Task> {
    return waiting.size > 0 && this.isActive ? this.#ofFinishers(waiting) : waiting;
  }

  *#ofFinishers(waiting: ReadonlySet<Task>): Generator<Task> {
    const [guard, store] = [this.#host.guard!, this.#host.getStore()];
    this.#retryLater();
    for (const address of guard.finishers(store)!) {
      for (const { number } of store.get(address)?.activities ?? []) {
        const task = this.#host.tasks.get(number);
        if (task && waiting.has(task) && guard.admitFinisher(address, store)) yield task;
      }
    }
    for (const task of waiting) {
      const address = store.activities.get(task.number);
      if (address !== undefined && !guard.admitFinisher(address, store)) return;
      yield task;
    }
  }

  /** Memory can become free without any entry of this group. */
  #retryLater(): void {
    if (this.#isRetryScheduled) return;
    this.#isRetryScheduled = true;
    scheduleRetry(this.#host.clock, 'request', () => {
      this.#isRetryScheduled = false;
      this.#host.retry();
    });
  }
}
