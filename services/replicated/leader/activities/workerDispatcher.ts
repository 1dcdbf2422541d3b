/**
 * The leader's side of workers: it assigns activities to those that have a lease.
 *
 * What a silent worker has not begun goes to another, and does not count as an attempt. If the
 * remaining workers lack a lost worker's activity, its attempts are treated like new ones, unless
 * they have lost a process before.
 */

import type { LeaderContext } from '../../../../actors/applying/leaderContext.js';
import { scheduleRetry } from '../../../../actors/time/retry.js';
import {
  findPendingActivity,
  type InvokedActivity,
  type PendingActivity,
} from '../../log/applying/activityClaims.js';
import type { Activity, RateCharge } from '../../model/state/instance.js';
import type { InstanceStore } from '../../model/state/instanceStore.js';
import { rankOf } from '../../model/state/invocationKey.js';
import type { SystemCommand } from '../../model/systemCommand.js';
import {
  type Assignment,
  type Heartbeat,
  silenceMsOf,
  workerLimits,
} from '../../model/workerProtocol.js';
import { FairQueue } from './fairQueue.js';
import { canRun, isResponsible, neededCodeOf } from './workerCode.js';
import type { KnownWorker } from './workerFeed.js';
import { WorkerLeases } from './workerLeases.js';
import { bySuspicion, isSuspect, lossesOf, Probations } from './workerProbation.js';
import { inFairOrder, kindOf, WorkerSlots } from './workerSlots.js';

export interface DispatcherOptions {
  readonly leaderContext: LeaderContext<SystemCommand>;
  readonly getStore: () => InstanceStore;
  readonly getLogTimeMs: () => number;
  /** The heartbeats that this server has applied before it became the leader. */
  readonly knownWorkers: ReadonlyMap<string, KnownWorker>;
}

/** What the dispatcher needs of `activityRunner.ts`. */
export interface DispatcherHost {
  /** Called when activities that wait may no longer have a responsible worker. */
  onWorkersChanged(): void;
  interruptionsMaxOf(pending: PendingActivity): number;
  /** Returns the key by which an activity takes turns with others of its kind. */
  keyOf?(number: number): unknown;
  /** Lets an older activity of the same key replace a waiting one. Returns the one to start. */
  giveWayToOlder?(pending: PendingActivity): PendingActivity;
  /** Returns the charge of an activity with a rate limit, or false if it must queue for a token. */
  confirmToken?(activity: Activity): RateCharge | false | undefined;
}

export interface LongestWait {
  /** The number of the activity. */
  readonly number: number;
  readonly ms: number;
}

interface Candidate {
  readonly heartbeat: Heartbeat;
  readonly slots: WorkerSlots;
  /** Which suspects the worker can start. Computed on demand. */
  suspects?: 'any' | 'notLastAttempts' | 'none';
}

export class WorkerDispatcher {
  readonly #options: DispatcherOptions;
  readonly #host: DispatcherHost;
  readonly #leases: WorkerLeases;
  readonly #probations: Probations;
  /** The kind of each activity that waits for a worker or has one. */
  readonly #kinds = new Map<number, string>();
  /** The activities that need a worker, by kind. No queue is empty. */
  readonly #waiting = new Map<string, FairQueue<number>>();
  /** The suspects that need a worker. They are in none of those queues. */
  readonly #suspects = new Set<number>();
  /** Since when each activity has been queued or on offer, oldest first. */
  readonly #waitingSinceMs = new Map<number, number>();
  /** For each kind, the value of `#turnCount` at its latest assignment. */
  readonly #lastTurns = new Map<string, number>();
  /** The activities of the commands whose outcome is unknown. A worker may yet get each. */
  readonly #proposed = new Set<number>();
  #turnCount = 0;
  #charts: InstanceStore['charts'];
  #isReclaiming = false;
  #isBusy = false;
  #isStopped = false;

  constructor(options: DispatcherOptions, host: DispatcherHost) {
    const { leaderContext, knownWorkers } = options;
    this.#options = options;
    this.#host = host;
    this.#leases = new WorkerLeases(leaderContext, (id) => this.#reclaim(id));
    this.#probations = new Probations(leaderContext.clock, () => this.#dispatchSoon());
    // No worker could renew its lease during the election, so each starts afresh.
    const { byWorker } = options.getStore().activities;
    for (const id of byWorker.keys()) this.#renew(id, undefined, true);
    for (const [id, { heartbeat, atMs }] of knownWorkers) {
      const ageMs = options.getLogTimeMs() - atMs;
      if (ageMs < heartbeat.leaseMs || byWorker.has(id))
        this.#renew(id, heartbeat, ageMs > silenceMsOf(heartbeat));
    }
  }

  hasWorkerFor(invoked: InvokedActivity): boolean {
    if (this.#leases.byWorker.size === 0) return false;
    const needed = neededCodeOf(this.#options.getStore(), invoked);
    for (const { heartbeat } of this.#leases.byWorker.values())
      if (heartbeat && isResponsible(heartbeat, needed)) return true;
    return false;
  }

  onHeartbeat(heartbeat: Heartbeat): void {
    // A delayed heartbeat must not bring back a worker that has left.
    if (this.#leases.byWorker.get(heartbeat.worker)?.heartbeat?.hasLeft) return;
    this.#renew(heartbeat.worker, heartbeat, false);
    if (heartbeat.hasLeft) return this.#reclaim(heartbeat.worker);
    const { charts } = this.#options.getStore();
    if (charts !== this.#charts) this.#host.onWorkersChanged();
    this.#charts = charts;
    this.#dispatchSoon();
  }

  /** Finds a worker for an activity, unless one holds it. Call it again when the claim changes. */
  add(pending: PendingActivity): void {
    const { activity } = pending;
    if (!this.#kinds.has(activity.number)) this.#kinds.set(activity.number, kindOf(pending));
    this.#requeue(activity);
    this.#dispatchSoon();
  }

  /** Call it when an activity has ended, which may free a worker. */
  remove(number: number): void {
    this.#dequeue(number);
    this.#kinds.delete(number);
    this.#waitingSinceMs.delete(number);
    this.#proposed.delete(number);
    this.#probations.remove(number);
    this.#dispatchSoon();
  }

  /** Whether the claims of a worker that is gone may have to be released before the next start. */
  get isReclaiming(): boolean {
    return this.#isReclaiming;
  }

  get waitingCount(): number {
    return this.#waitingSinceMs.size;
  }

  /** The activity that has been waiting longest for a worker under this leader. */
  get longestWait(): LongestWait | undefined {
    const [first] = this.#waitingSinceMs;
    const { clock } = this.#options.leaderContext;
    return first && { number: first[0], ms: clock.monotonicMs() - first[1] };
  }

  stop(): void {
    this.#isStopped = true;
    this.#leases.stop();
    for (const number of this.#kinds.keys()) this.#probations.remove(number);
  }

  /** Queues an activity or takes it out, according to its claim. */
  #requeue(activity: Activity): void {
    const { number, claim } = activity;
    const [kind, isHeld] = [this.#kinds.get(number)!, this.#isHeld(activity)];
    if (isHeld && !claim!.isOffer) {
      this.#waitingSinceMs.delete(number);
      this.#probations.start(activity);
    } else if (!this.#waitingSinceMs.has(number))
      this.#waitingSinceMs.set(number, this.#options.leaderContext.clock.monotonicMs());
    if (isHeld) this.#dequeue(number, true);
    else if (isSuspect(lossesOf(activity) - Number(this.#isHandedOver(activity)))) {
      this.#dequeue(number);
      this.#suspects.add(number);
    } else {
      const queue = this.#waiting.get(kind) ?? new FairQueue<number>();
      this.#waiting.set(kind, queue.add(number, this.#host.keyOf?.(number), rankOf(activity)));
    }
  }

  #dequeue(number: number, endsTurn = false): void {
    const kind = this.#kinds.get(number)!;
    const queue = this.#waiting.get(kind);
    if (queue?.delete(number, endsTurn) && queue.size === 0) this.#waiting.delete(kind);
    this.#suspects.delete(number);
  }

  /** A worker keeps an attempt for its whole lease, but an offer only until it is silent. */
  #isHeld({ claim }: Activity): boolean {
    const lease = this.#leases.byWorker.get(claim?.worker as string);
    return lease !== undefined && !lease.heartbeat?.hasLeft && !(lease.isSilent && claim!.isOffer);
  }

  #isHandedOver({ claim }: Activity): boolean {
    const { term, isTransferred } = this.#options.leaderContext;
    return isTransferred === true && claim?.term === term - 1 && claim.worker === undefined;
  }

  #renew(id: string, heartbeat: Heartbeat | undefined, isSilent: boolean): void {
    const leaseMs = heartbeat?.leaseMs ?? this.#claimedLeaseMs(id);
    this.#leases.renew(id, { heartbeat, leaseMs, isSilent });
  }

  /** A snapshot has no heartbeats, so the claims also record the length of a worker's lease. */
  #claimedLeaseMs(id: string): number {
    return this.#heldBy(id)[0]!.activity.claim!.leaseMs ?? workerLimits.leaseMsDefault;
  }

  /** A leader without the machines' code adds no activity, but still reclaims those of workers. */
  #reclaim(id: string): void {
    const held = this.#heldBy(id);
    for (const pending of held) this.add(pending);
    if (held.length === 0) this.#host.onWorkersChanged();
    else this.#isReclaiming = true;
    this.#dispatchSoon();
  }

  #heldBy(id: string): readonly PendingActivity[] {
    const store = this.#options.getStore();
    const numbers = store.activities.byWorker.get(id) ?? [];
    return Array.from(numbers, (number) => findPendingActivity(store, number)!);
  }

  /** Proposes assignments in batches, with one command in flight at a time. */
  #dispatchSoon(): void {
    const hasWork = this.#isReclaiming || this.#waiting.size + this.#suspects.size > 0;
    if (this.#isBusy || this.#isStopped || !hasWork) return;
    const { leaderContext } = this.#options;
    const next = (): void => {
      this.#isBusy = false;
      this.#dispatchSoon();
    };
    this.#isBusy = true;
    leaderContext.clock.defer(() => {
      const assignments = this.#isStopped ? [] : this.#plan();
      this.#isBusy = assignments.length > 0;
      if (!this.#isBusy) return;
      leaderContext.propose({ kind: 'assign', assignments }, (isApplied) => {
        if (isApplied) this.#proposed.clear();
        else for (const { number } of assignments) this.#proposed.add(number);
        if (isApplied || this.#isStopped) next();
        else scheduleRetry(leaderContext.clock, 'proposal', next);
      });
    });
  }

  #plan(): readonly Assignment[] {
    // Releases go first, so that no younger activity passes theirs, on a worker or on the
    // leader.
    const releases = this.#planReleases();
    if (releases.length > 0) return releases.slice(0, workerLimits.assignmentsMax);
    if (this.#isReclaiming) {
      this.#isReclaiming = false;
      this.#host.onWorkersChanged();
    }
    const [store, candidates] = [this.#options.getStore(), this.#candidates()];
    const assignments = new Map<number, Assignment>();
    for (const number of this.#inOrder(candidates)) {
      if (assignments.size >= workerLimits.assignmentsMax) break;
      const pending = findPendingActivity(store, number);
      if (pending === undefined) this.remove(number);
      else if (this.#isHeld(pending.activity)) this.#requeue(pending.activity);
      else if (store.isServed(pending.instance.address) && !assignments.has(number)) {
        const mayGiveWay = !this.#suspects.has(number) && !this.#proposed.has(number);
        const oldest = (mayGiveWay && this.#host.giveWayToOlder?.(pending)) || pending;
        const assignment = this.#assign(oldest, candidates);
        if (assignment !== undefined) assignments.set(assignment.number, assignment);
      }
    }
    return [...assignments.values()];
  }

  /** Releases the claims of workers that have left, and some claims of those that are lost. */
  #planReleases(): readonly Assignment[] {
    const store = this.#options.getStore();
    return [...store.activities.byWorker.keys()].flatMap((id) => {
      const lease = this.#leases.byWorker.get(id);
      if (lease !== undefined && !lease.heartbeat?.hasLeft) return [];
      return this.#heldBy(id)
        .filter(({ instance }) => store.isServed(instance.address))
        .flatMap((pending) => {
          const release = replacementOf(pending.activity);
          if (lease !== undefined || lossesOf(pending.activity) === 0) return release;
          if (pending.activity.claim!.isServer) return { ...release, wasLost: true };
          if (isSuspect(lossesOf(pending.activity)) || !this.#isSuperseded(pending)) return [];
          return { ...release, wasLost: !release.replacesOffer };
        });
    });
  }

  /** Whether the machine's workers all have other code, so that none would ever run an activity. */
  #isSuperseded(pending: PendingActivity): boolean {
    const { machine, key } = neededCodeOf(this.#options.getStore(), pending);
    const hasWorkers = [...this.#leases.byWorker.values()].some(
      ({ heartbeat }) =>
        heartbeat && !heartbeat.hasLeft && Object.hasOwn(heartbeat.activities, machine),
    );
    return key !== undefined && hasWorkers && !this.hasWorkerFor(pending);
  }

  #candidates(): readonly Candidate[] {
    const store = this.#options.getStore();
    return [...this.#leases.byWorker].flatMap(([id, { heartbeat, isSilent }]) => {
      if (!heartbeat || heartbeat.hasLeft || isSilent || heartbeat.release < store.machinesVersion)
        return [];
      const slots = new WorkerSlots(heartbeat);
      for (const number of store.activities.byWorker.get(id) ?? [])
        slots.take(this.#kinds.get(number) ?? kindOf(findPendingActivity(store, number)!));
      return { heartbeat, slots };
    });
  }

  *#inOrder(candidates: readonly Candidate[]): Generator<number> {
    const store = this.#options.getStore();
    const suspects = [...this.#suspects].flatMap(
      (number) => findPendingActivity(store, number)?.activity ?? [],
    );
    for (const { number } of suspects.sort(bySuspicion)) yield number;
    const allSlots = candidates.map(({ slots }) => slots);
    for (const [, number] of inFairOrder(this.#waiting, allSlots, this.#lastTurns)) yield number;
  }

  /** Picks the least loaded of the workers that can run an activity. */
  #assign(pending: PendingActivity, candidates: readonly Candidate[]): Assignment | undefined {
    const store = this.#options.getStore();
    const { number, claim, interruptions = 0 } = pending.activity;
    const wasLost = claim !== undefined && !claim.isOffer && !this.#isHandedOver(pending.activity);
    const losses = interruptions + Number(wasLost);
    const [kind, needed] = [this.#kinds.get(number)!, neededCodeOf(store, pending)];
    let best: Candidate | undefined;
    for (const candidate of candidates) {
      if (!candidate.slots.hasRoomFor(kind) || !canRun(candidate.heartbeat, needed)) continue;
      if (isSuspect(losses) && !this.#takesSuspect(candidate, pending, losses)) continue;
      if (best === undefined || candidate.slots.load < best.slots.load) best = candidate;
    }
    if (best === undefined) return undefined;
    const rate = this.#host.confirmToken?.(pending.activity);
    if (rate === false) return claim && { ...replacementOf(pending.activity), wasLost };
    best.slots.take(kind);
    this.#lastTurns.set(kind, ++this.#turnCount);
    if (isSuspect(losses)) best.suspects = 'none';
    const [{ worker, leaseMs }, { key }] = [best.heartbeat, needed];
    const optional = { ...(key && { key }), isOffer: true as const, ...(rate && { rate }) };
    return { ...replacementOf(pending.activity), worker, leaseMs, wasLost, ...optional };
  }

  /** Applies the rules of `workerProbation.ts`. */
  #takesSuspect(candidate: Candidate, pending: PendingActivity, losses: number): boolean {
    if (candidate.suspects === undefined) {
      const held = this.#heldBy(candidate.heartbeat.worker);
      const hasLast = held.some((it) => this.#isLastAttempt(it, it.activity.interruptions ?? 0));
      const isOnProbation = held.some(({ activity }) => this.#probations.isPending(activity));
      if (isOnProbation) candidate.suspects = 'none';
      else candidate.suspects = hasLast ? 'notLastAttempts' : 'any';
    }
    if (candidate.suspects === 'notLastAttempts') return !this.#isLastAttempt(pending, losses);
    return candidate.suspects === 'any';
  }

  #isLastAttempt(pending: PendingActivity, losses: number): boolean {
    return isSuspect(losses) && losses + 1 === Math.ceil(this.#host.interruptionsMaxOf(pending));
  }
}

/** Returns an assignment that releases the current claim of an activity, and no later one. */
function replacementOf({ number, claim }: Activity): Assignment {
  return { number, replaces: claim?.token ?? 0, ...(claim?.isOffer && { replacesOffer: true }) };
}
