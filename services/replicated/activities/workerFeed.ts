/** What every server does for workers: it notes their heartbeats, and serves their claims. */
import type { Cancel } from '../../../actors/time/clock.js';
import type { WorkerSummary } from '../../operations/admin/actorAdmin.js';
import type { InstanceStore } from '../state/instanceStore.js';
import { findPendingActivity } from './activityClaims.js';
import {
  type ClaimChanges,
  type ClaimsQuery,
  type Heartbeat,
  workerLimits,
} from './workerProtocol.js';

export interface KnownWorker {
  readonly heartbeat: Heartbeat;
  /** The log time of that heartbeat, in ms. */
  readonly atMs: number;
}

interface Watch {
  readonly query: ClaimsQuery;
  readonly respond: (changes: ClaimChanges) => void;
  /** The store in which the watch has found no difference. Undefined while this server lags. */
  checkedIn: InstanceStore | undefined;
}

/** A response takes no further claim once it has this many characters. */
const responseLengthMax = 1024 * 1024;

export class WorkerFeed {
  /** The latest heartbeat of each worker, oldest first. Snapshots omit them. */
  readonly workers = new Map<string, KnownWorker>();
  readonly #getStore: () => InstanceStore;
  readonly #watches = new Set<Watch>();

  constructor(getStore: () => InstanceStore) {
    this.#getStore = getStore;
  }

  onHeartbeat(heartbeat: Heartbeat, atMs: number): void {
    const { workers } = this;
    workers.delete(heartbeat.worker);
    workers.set(heartbeat.worker, { heartbeat, atMs });
    if (workers.size > workerLimits.workersMax) workers.delete(workers.keys().next().value!);
  }

  /** Lists the workers that have a lease or a claim. */
  summaries(nowMs: number): WorkerSummary[] {
    const { byWorker } = this.#getStore().activities;
    return [...new Set([...this.workers.keys(), ...byWorker.keys()])].flatMap((id) => {
      const { heartbeat, atMs = 0 } = this.workers.get(id) ?? {};
      const isLost =
        heartbeat === undefined || heartbeat.hasLeft === true || nowMs > atMs + heartbeat.leaseMs;
      const running = byWorker.get(id)?.size ?? 0;
      return isLost && running === 0 ? [] : { id, running, isLost };
    });
  }

  read({ claimsOf, after, known }: ClaimsQuery): ClaimChanges {
    const store = this.#getStore();
    const { version, release } = store;
    // This comes first, so that a malformed query throws at once, and never during an entry.
    const knownClaims = new Map(
      known.map(([number, token, reports]) => [number, { token, reports }]),
    );
    if (version < after) return { version: after, release, changed: [], ended: [] };
    const held = store.activities.byWorker.get(claimsOf) ?? new Set();
    const changed: ClaimChanges['changed'][number][] = [];
    let length = 0;
    for (const number of held) {
      const { instance, activity } = findPendingActivity(store, number)!;
      const [{ token, reports = 0 }, before] = [activity.claim!, knownClaims.get(number)];
      if (before?.token === token && before.reports === reports) continue;
      changed.push({ address: instance.address, activity });
      length += JSON.stringify(activity).length;
      if (length >= responseLengthMax) break;
    }
    const ended = [...knownClaims.keys()].filter((number) => !held.has(number));
    return { version, release, changed, ended };
  }

  /** Like `read`, but waits for a difference. Calls `respond` at most once. */
  watch(query: ClaimsQuery, respond: Watch['respond']): Cancel {
    const watch: Watch = { query, respond, checkedIn: undefined };
    this.#check(watch);
    return () => void this.#watches.delete(watch);
  }

  /** Call it whenever the state may have changed. */
  reconcile(): void {
    const store = this.#getStore();
    const { changedWorkers } = store.activities;
    for (const watch of this.#watches)
      if (watch.checkedIn !== store || changedWorkers.has(watch.query.claimsOf)) this.#check(watch);
    if (changedWorkers.size > 0) changedWorkers.clear();
  }

  #check(watch: Watch): void {
    const [store, changes] = [this.#getStore(), this.read(watch.query)];
    watch.checkedIn = store.version < watch.query.after ? undefined : store;
    if (changes.changed.length + changes.ended.length === 0) return void this.#watches.add(watch);
    this.#watches.delete(watch);
    watch.respond(changes);
  }
}
