/**
 * The leader's failure detector for workers. A worker that misses three heartbeats is *silent*, and
 * gets no new work. At the end of its lease it is *lost*, and other workers take its attempts over.
 *
 * A heartbeat may wait in the log behind a backlog of events. So a timeout counts only once a
 * barrier, which is an empty entry that the leader appends at that time, has been applied.
 */
import type { LeaderContext } from '../../../../actors/applying/leaderContext.js';
import type { Cancel } from '../../../../actors/time/clock.js';
import { scheduleRetry } from '../../../../actors/time/retry.js';
import type { SystemCommand } from '../../model/systemCommand.js';
import { type Heartbeat, silenceMsOf } from '../../model/workerProtocol.js';

export interface Lease {
  /** Undefined for a worker of which this server knows only the claims. */
  readonly heartbeat: Heartbeat | undefined;
  readonly leaseMs: number;
  isSilent: boolean;
}

export class WorkerLeases {
  readonly byWorker = new Map<string, Lease>();
  readonly #leaderContext: LeaderContext<SystemCommand>;
  readonly #onTimeout: (id: string) => void;
  readonly #timeouts = new Map<string, Cancel>();

  /** Calls `onTimeout` when a worker becomes silent, and again when it is lost. */
  constructor(leaderContext: LeaderContext<SystemCommand>, onTimeout: (id: string) => void) {
    this.#leaderContext = leaderContext;
    this.#onTimeout = onTimeout;
  }

  renew(id: string, lease: Lease): void {
    this.#timeouts.get(id)?.();
    this.byWorker.set(id, lease);
    this.#setTimeout(id, silenceMsOf(lease), () => {
      lease.isSilent = true;
      this.#setTimeout(id, lease.leaseMs - silenceMsOf(lease), () => {
        this.byWorker.delete(id);
        this.#timeouts.delete(id);
      });
    });
  }

  stop(): void {
    for (const cancel of this.#timeouts.values()) cancel();
  }

  #setTimeout(id: string, delayMs: number, expire: () => void): void {
    const { clock } = this.#leaderContext;
    let isCancelled = false;
    const onBarrier = (isApplied: boolean): void => {
      if (isCancelled) return;
      if (!isApplied) return void (cancelTimer = scheduleRetry(clock, 'proposal', appendBarrier));
      expire();
      this.#onTimeout(id);
    };
    const appendBarrier = (): void =>
      this.#leaderContext.propose({ kind: 'assign', assignments: [] }, onBarrier);
    let cancelTimer = clock.schedule(delayMs, appendBarrier);
    this.#timeouts.set(id, () => {
      isCancelled = true;
      cancelTimer();
    });
  }
}
