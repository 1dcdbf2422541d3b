/** Notifies workers that their job has ended, so they can stop. Workers share one watch per job. */
import { type Clock, systemClock } from '../../actors/time/clock.js';
import type { ActorConnection } from '../replicated/client/followChanges.js';
import { jobAt } from './mapReduceMachines.js';
import { watchState } from './watchState.js';

/** How long a task may keep running after its job has ended, in ms. */
const graceMs = 1_000;

interface WatchedJob {
  readonly listeners: Set<() => void>;
  readonly stop: () => void;
}

export class JobEndWatcher {
  readonly #connection: ActorConnection;
  readonly #clock: Clock;
  readonly #watched = new Map<string, WatchedJob>();

  constructor(connection: ActorConnection, clock: Clock = systemClock()) {
    this.#connection = connection;
    this.#clock = clock;
  }

  /** Calls `onEnded` one second after the job ends. Returns the function that unsubscribes. */
  listen(job: string, onEnded: () => void): () => void {
    const watched = this.#watched.get(job) ?? this.#watch(job);
    // Wrap the callback, so that the same one can be registered twice.
    const listener = (): void => onEnded();
    watched.listeners.add(listener);
    return () => {
      watched.listeners.delete(listener);
      if (watched.listeners.size > 0) return;
      watched.stop();
      this.#watched.delete(job);
    };
  }

  #watch(job: string): WatchedJob {
    const listeners = new Set<() => void>();
    let cancelTimer = (): void => {};
    const notify = (): void => {
      for (const listener of listeners) listener();
    };
    const unwatch = watchState(jobAt(this.#connection, job), ({ status }) => {
      if (status === 'active') return;
      cancelTimer();
      cancelTimer = this.#clock.schedule(graceMs, notify);
    });
    const stop = (): void => {
      cancelTimer();
      unwatch();
    };
    const watched = { listeners, stop };
    this.#watched.set(job, watched);
    return watched;
  }
}
