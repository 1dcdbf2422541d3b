/**
 * Workers: processes that run activities, so that heavy or crashing work cannot disturb a server.
 *
 * A worker is a client of each group (`groupWorker.ts`). Its heartbeats go through the log, so
 * every server knows it (`workerFeed.ts`), and they renew a lease that the leader keeps
 * (`workerLeases.ts`). The leader assigns an activity by a claim that names the worker
 * (`workerDispatcher.ts`). The worker watches its claims on any server, aborts an attempt whose
 * claim has gone, and sends the same outcome as a leader would. Workers need feature level 6.
 *
 * From level 7 on, a claim starts as an *offer*. The worker accepts it with the command `begin`,
 * and calls the function only once that is applied. So an offer to a dead worker has run nothing:
 * the leader passes it on without waiting for the lease, and it does not count as an attempt.
 *
 * Invariants:
 * - Only the claims are replicated state. Leases decide when work moves; the fencing token decides
 *   which outcome counts. So no result depends on a clock.
 * - A worker runs an activity only with the function and the version that have invoked it.
 * - A change of leader does not interrupt a worker's attempt.
 * - The attempt of a lost worker passes to another worker, since the work may have killed it. The
 *   leader takes it only after its first loss, and if a deploy has left no worker with its code.
 *   That does not apply to a former leader, whose lost attempts are treated like a leader's.
 *   An attempt with a rate limit is released once another worker has room, as it needs a new token.
 *
 * Limits: callbacks, observables and plain actions stay on the leader.
 */

import type { AbortCode } from './abortReason.js';
import { type Activity, isCount, type RateCharge } from './state/instance.js';

export const workerLimits = {
  leaseMsDefault: 15_000,
  leaseMsMin: 100,
  leaseMsMax: 3_600_000,
  concurrencyMax: 4_096,
  /** The number of workers that a server remembers. */
  workersMax: 1_024,
  idLengthMax: 256,
  assignmentsMax: 256,
} as const;

export interface Heartbeat {
  readonly kind: 'heartbeat';
  /** An id that no other process has or will have. */
  readonly worker: string;
  /** The worker's version of the machines. */
  readonly release: number;
  /** The names of the worker's activities, by the stored name of their machine. */
  readonly activities: Readonly<Record<string, readonly string[]>>;
  /** The keys of its activities in all its versions. */
  readonly keys?: readonly string[];
  /** Always set, because a leader of release 0.8.0 checks it. */
  readonly takesOffers?: true;
  /** Set by a former leader, which only finishes its attempts (`serverWorker.ts`). */
  readonly isServer?: true;
  /** The id of its newest charts. Like the next two fields, it serves only for reports. */
  readonly charts?: string | undefined;
  /** For each machine, a hash of the text of its activities. */
  readonly texts?: Readonly<Record<string, string>> | undefined;
  /** The worker's wall time when it got its code. */
  readonly startedAtMs?: number | undefined;
  /** How many attempts of this group the worker takes at a time. It is 0 during a drain. */
  readonly concurrency: number;
  readonly leaseMs: number;
  /** Set in the last heartbeat. The worker has aborted its attempts. */
  readonly hasLeft?: true;
}

export interface AssignCommand {
  readonly kind: 'assign';
  readonly assignments: readonly Assignment[];
}

export interface Assignment {
  readonly number: number;
  /** The token of the claim to replace, or 0 for none. Any other claim stays. */
  readonly replaces: number;
  /** If set, that claim also stays if its worker has accepted it meanwhile. */
  readonly replacesOffer?: true;
  /** Whether the new claim is an offer. */
  readonly isOffer?: true;
  /** Without a worker, the claim is only released. */
  readonly worker?: string;
  /** Whether the worker is the leader's own. The attempt goes on, and keeps its token. */
  readonly isServer?: true;
  readonly leaseMs?: number;
  /** The function that the worker must run. It needs feature level 7. */
  readonly key?: string;
  /** Whether the attempt under the replaced claim counts as interrupted. */
  readonly wasLost?: boolean;
  /** Whether no attempt has begun under the released claim. It needs feature level 10. */
  readonly isUnused?: true;
  /** It is charged when the attempt begins. */
  readonly rate?: RateCharge;
}

/** Accepts offers. It is idempotent, and its result lists the attempts that may run as `begun`. */
export interface BeginCommand {
  readonly kind: 'begin';
  readonly claims: readonly { readonly number: number; readonly token: number }[];
}

/** Asks how the claims of a worker differ from those that it knows. It can be watched. */
export interface ClaimsQuery {
  readonly claimsOf: string;
  /** The `version` of the previous response. A server that is behind it reports no difference. */
  readonly after: number;
  readonly known: readonly (readonly [number: number, token: number, reports: number])[];
}

export interface ClaimChanges {
  readonly version: number;
  /** The version of the machines that the log uses. */
  readonly release: number;
  /** The log's version of the step semantics. Servers before release 0.9.0 do not send it. */
  readonly rules?: number;
  readonly changed: readonly { readonly address: string; readonly activity: Activity }[];
  readonly ended: readonly number[];
  /** By number, why known claims have ended, as far as the server remembers. */
  readonly codes?: Readonly<Record<number, AbortCode>>;
}

/** Returns the interval between two heartbeats, in ms. */
export function heartbeatMsOf({ leaseMs }: Pick<Heartbeat, 'leaseMs'>): number {
  return Math.min(1_000, Math.floor(leaseMs / 5));
}

/** Returns the time after which a worker counts as busy or dead, and gets no new work, in ms. */
export function silenceMsOf(lease: Pick<Heartbeat, 'leaseMs'>): number {
  return 3 * heartbeatMsOf(lease);
}

function isWorkerId(id: unknown): boolean {
  return typeof id === 'string' && id.length <= workerLimits.idLengthMax;
}

export function isHeartbeat({
  worker,
  release: machinesVersion,
  activities,
  keys = [],
  charts = '',
  startedAtMs = 0,
  concurrency,
  leaseMs,
}: Heartbeat): boolean {
  const hasNames =
    Object(activities) === activities && Object.values(activities).every(Array.isArray);
  const hasCounts = [machinesVersion, concurrency, leaseMs].every(isCount);
  return (
    isWorkerId(worker) &&
    hasNames &&
    Array.isArray(keys) &&
    keys.every((key) => typeof key === 'string') &&
    typeof charts === 'string' &&
    typeof startedAtMs === 'number' &&
    hasCounts &&
    leaseMs <= workerLimits.leaseMsMax
  );
}

export function isAssignment(value: unknown): boolean {
  const { number, replaces, worker = '', leaseMs = 0 } = Object(value) as Assignment;
  const hasCounts = [number, replaces, leaseMs].every(isCount);
  return isWorkerId(worker) && hasCounts && leaseMs <= workerLimits.leaseMsMax;
}
