/**
 * A server as a worker, so that its running attempts outlive its leadership.
 *
 * The leader assigns its own claims to this worker, with their fencing tokens unchanged. From then
 * on the rules of `workerProtocol.ts` apply: the next leader counts the attempts towards their
 * concurrency limits, and accepts their outcomes while heartbeats renew the lease.
 *
 * Unlike `groupWorker.ts`, this worker starts nothing, and reads its claims from the local replica.
 * It sends heartbeats only while it has attempts.
 */
import type { Cancel, Clock } from '../../../../actors/time/clock.js';
import { findPendingActivity } from '../../log/applying/activityClaims.js';
import { abortCodeOf } from '../../model/abortReason.js';
import type { InstanceStore } from '../../model/state/instanceStore.js';
import { type Heartbeat, heartbeatMsOf, workerLimits } from '../../model/workerProtocol.js';
import type { ActivityRun, RunOptions } from './activityRun.js';
import { type CommandPort, executeAt, proposerAt } from './workerPort.js';

export interface ServerWorkerOptions extends Pick<Heartbeat, 'worker' | 'leaseMs'> {
  readonly clock: Clock;
  /** Reaches whichever server leads the group. */
  readonly port: CommandPort;
  readonly knowsLeader: () => boolean;
}

export class ServerWorker {
  readonly heartbeat: Heartbeat;
  readonly #options: ServerWorkerOptions;
  readonly #propose: RunOptions['propose'];
  readonly #runs = new Map<number, ActivityRun>();
  #checkedStore: InstanceStore | undefined;
  #cancelHeartbeat: Cancel | undefined;

  constructor(options: ServerWorkerOptions) {
    const { worker, leaseMs, port, clock } = options;
    const noWork = { release: 0, activities: {}, concurrency: 0 };
    this.heartbeat = { kind: 'heartbeat', worker, leaseMs, isServer: true, ...noWork };
    this.#options = options;
    this.#propose = proposerAt(port, clock, (number) => this.#runs.get(number));
  }

  /** Whether the outcome of an attempt has yet to reach the log. */
  get isBusy(): boolean {
    return this.#runs.size > 0;
  }

  /** Takes over a run whose claim the log has assigned to this worker. */
  adopt(run: ActivityRun): void {
    run.propose = this.#propose;
    this.#runs.set(run.invoked.activity.number, run);
    if (this.#cancelHeartbeat === undefined) this.#scheduleHeartbeat(0);
  }

  /** Aborts the runs whose claims have ended. Call it before `WorkerFeed.reconcile`. */
  reconcile(store: InstanceStore): void {
    const hasChanged = store.activities.changedWorkers.has(this.heartbeat.worker);
    if (!hasChanged && store === this.#checkedStore) return;
    this.#checkedStore = store;
    for (const [number, run] of this.#runs) {
      if (findPendingActivity(store, number)?.activity.claim?.token === run.token) continue;
      run.stop(abortCodeOf(store, run.invoked.instance.address, run.invoked.activity));
      this.#runs.delete(number);
    }
  }

  /** Stops, and gives the remaining claims back, so that they need not wait for the lease. */
  leave(done: () => void): void {
    const { worker, port, knowsLeader } = this.#options;
    this.stop();
    if (this.#checkedStore?.activities.byWorker.has(worker) && knowsLeader())
      executeAt(port, { ...this.heartbeat, hasLeft: true }, () => done());
    else done();
  }

  stop(reason = 'this server stopped'): void {
    this.#cancelHeartbeat?.();
    this.#cancelHeartbeat = undefined;
    for (const run of this.#runs.values()) run.stop('ACTIVITY_REASSIGNED', reason);
    this.#runs.clear();
  }

  /**
   * A claim has no run if it arrived after the end of the leadership, or if this worker gave up.
   * The heartbeats for other attempts would keep it from expiring.
   */
  #releaseAbandonedClaims(): void {
    const [store, { worker, port }] = [this.#checkedStore!, this.#options];
    const assignments = [...(store.activities.byWorker.get(worker) ?? [])]
      .filter((number) => !this.#runs.has(number))
      .slice(0, workerLimits.assignmentsMax)
      .map((number) => ({
        number,
        replaces: findPendingActivity(store, number)!.activity.claim!.token,
      }));
    if (assignments.length > 0) executeAt(port, { kind: 'assign', assignments }, () => {});
  }

  #scheduleHeartbeat(leaderlessMs: number): void {
    const { clock, port, leaseMs, knowsLeader } = this.#options;
    const intervalMs = heartbeatMsOf(this.heartbeat);
    // Either the whole cluster is stopping, or this server is cut off and has lost its lease.
    if (leaderlessMs >= leaseMs) return this.stop('this server knows no leader');
    this.#cancelHeartbeat = clock.schedule(intervalMs, () => {
      this.#cancelHeartbeat = undefined;
      if (!this.isBusy) return;
      executeAt(port, this.heartbeat, () => {});
      this.#releaseAbandonedClaims();
      this.#scheduleHeartbeat(knowsLeader() ? 0 : leaderlessMs + intervalMs);
    });
  }
}
