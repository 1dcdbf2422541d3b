/**
 * Tells an operator which worker has which code, and why attempts wait. Any server may get such a
 * query, so the report infers the leader's reasons from the state and the heartbeats in the log.
 */
import { isPromiseLogic } from '../../../../machines/xstate/xstateInternals.js';
import type {
  ActivityWait,
  WaitingActivities,
  WorkerSummary,
} from '../../../platform/operations/admin/actorAdmin.js';
import { findPendingActivity, type PendingActivity } from '../../log/applying/activityClaims.js';
import { type Activity, parseAddress } from '../../model/state/instance.js';
import { type Heartbeat, silenceMsOf } from '../../model/workerProtocol.js';
import type { InstanceViews } from '../../reads/instanceViews.js';
import { activityDefinitionOf, logicNameOf } from '../../step/activity.js';
import { type RatePolicy, ratePolicyOf } from './ratePolicy.js';
import { activitiesLackedBy, canRun, isResponsible, neededCodeOf } from './workerCode.js';
import type { KnownWorker } from './workerFeed.js';
import { isSuspect, lossesOf } from './workerProbation.js';
import { kindOf, WorkerSlots } from './workerSlots.js';

/** How many pending activities a report counts. Those that have changed last are left out. */
const examinedMax = 10_000;

/** A report is valid for one query. */
export class WorkerReport {
  readonly #views: InstanceViews;
  readonly #known: ReadonlyMap<string, KnownWorker>;
  readonly #nowMs: number;
  /** The term of the latest applied entry, or 0 if it is unknown. */
  readonly #term: number;
  readonly #waitsByCase = new Map<string, ActivityWait>();
  readonly #slots = new Map<Heartbeat, WorkerSlots>();

  constructor(
    views: InstanceViews,
    known: ReadonlyMap<string, KnownWorker>,
    nowMs: number,
    term = 0,
  ) {
    this.#views = views;
    this.#known = new Map([...known].filter(([, { heartbeat }]) => !heartbeat.isServer));
    this.#nowMs = nowMs;
    this.#term = term;
  }

  /** Lists the workers that have a lease or a claim, except former leaders. */
  workers(): WorkerSummary[] {
    const { store } = this.#views;
    const { byWorker } = store.activities;
    return [...new Set([...this.#known.keys(), ...byWorker.keys()])].flatMap((id) => {
      const [first] = byWorker.get(id) ?? [];
      if (first && findPendingActivity(store, first)!.activity.claim!.isServer) return [];
      const summary = { id, running: byWorker.get(id)?.size ?? 0, isLost: this.#isLost(id) };
      if (summary.isLost && summary.running === 0) return [];
      const heartbeat = this.#known.get(id)?.heartbeat;
      if (heartbeat === undefined) return summary;
      const [{ release: version, charts }, lacks] = [
        heartbeat,
        activitiesLackedBy(heartbeat, store),
      ];
      return { ...summary, version, ...(charts && { charts }), ...(lacks.length > 0 && { lacks }) };
    });
  }

  waiting(): WaitingActivities[] {
    const { store } = this.#views;
    const rows = new Map<string, WaitingActivities>();
    const examined: PendingActivity[] = [];
    for (const number of store.activities.numbers())
      if (examined.push(findPendingActivity(store, number)!) === examinedMax) break;
    const rateWaits = this.#rateWaitsOf(examined);
    for (const pending of examined) {
      const waitsFor = this.waitOf(pending, rateWaits);
      if (waitsFor === undefined || !store.isServed(pending.instance.address)) continue;
      const { machine } = parseAddress(pending.instance.address);
      const key = `${waitsFor} ${kindOf(pending)}`;
      rows.set(key, {
        machine: store.charts?.machines.get(machine)?.publicName ?? machine,
        activity: logicNameOf(pending.activity.source),
        waitsFor,
        count: (rows.get(key)?.count ?? 0) + 1,
      });
    }
    return [...rows.values()];
  }

  /** Returns undefined while an attempt runs, and during the delay before a retry. */
  waitOf(
    pending: PendingActivity,
    rateWaits = this.#rateWaitsOf([pending]),
  ): ActivityWait | undefined {
    const { instance, activity } = pending;
    const { claim, checkpoint, source, notBeforeMs = 0 } = activity;
    if (notBeforeMs > this.#nowMs || claim?.isServer) return undefined;
    // The claim of a former leader stays until the rate allows the next attempt.
    if (claim !== undefined && claim.worker === undefined)
      return claim.term < this.#term ? rateWaits.get(activity) : undefined;
    if (claim !== undefined && !this.#isLost(claim.worker!)) return claim.isOffer && 'acceptance';
    if (rateWaits.has(activity)) return rateWaits.get(activity);
    const { layout, release: machinesVersion } = instance;
    const key = [
      kindOf(pending),
      source,
      layout,
      machinesVersion,
      !claim,
      !checkpoint,
      lossesOf(activity),
    ].join();
    if (!this.#waitsByCase.has(key)) this.#waitsByCase.set(key, this.#inferWait(pending));
    return this.#waitsByCase.get(key);
  }

  /** Finds the activities that their rate holds back. Keys are cheaper to compute in batches. */
  #rateWaitsOf(all: readonly PendingActivity[]): ReadonlyMap<Activity, ActivityWait> {
    const { store, codeVersions, interrupter } = this.#views;
    const code = codeVersions.codeFor(store.machinesVersion);
    const byPolicy = new Map<RatePolicy, Activity[]>();
    const waits = new Map<Activity, ActivityWait>();
    for (const { instance, activity } of all) {
      const machine = code.machines.get(parseAddress(instance.address).machine);
      const policy = ratePolicyOf(code, machine?.activityLogic(activity.source));
      if (policy === undefined) continue;
      if (!byPolicy.has(policy)) byPolicy.set(policy, []);
      // A key function must not see the input of another version.
      if (instance.release === code.version) byPolicy.get(policy)!.push(activity);
    }
    for (const [policy, activities] of byPolicy) {
      for (const [index, bucket] of policy.bucketsOf(activities, interrupter).entries()) {
        // The margin covers the claim that is in flight when a token has just become free.
        const readyAtMs = typeof bucket === 'string' && policy.readyAtMs(store, bucket);
        if (readyAtMs && readyAtMs + policy.marginMs > this.#nowMs)
          waits.set(activities[index]!, 'rate');
      }
    }
    return waits;
  }

  #inferWait(pending: PendingActivity): ActivityWait {
    const { store, codeVersions, isSimulated } = this.#views;
    const [{ activity }, needed] = [pending, neededCodeOf(store, pending)];
    const machine = codeVersions.codeFor(store.machinesVersion).machines.get(needed.machine);
    // During a deploy, this server may lack the logic.
    const logic = machine?.activityLogic(activity.source);
    const live = [...this.#known.values()].filter((it) => !this.#isLost(it.heartbeat.worker));
    const isForWorkers =
      activity.claim !== undefined ||
      logic === undefined ||
      (isPromiseLogic(logic) && live.some(({ heartbeat }) => isResponsible(heartbeat, needed))) ||
      (activityDefinitionOf(logic)?.workerOnly && !codeVersions.isDevelopment && !isSimulated);
    if (!isForWorkers) return 'turn';
    const able = live.filter(({ heartbeat }) => canRun(heartbeat, needed));
    if (able.length === 0 && live.length > 0) return 'code';
    const available = able.filter(
      ({ heartbeat, atMs }) =>
        heartbeat.concurrency > 0 && this.#nowMs <= atMs + silenceMsOf(heartbeat),
    );
    if (available.length === 0) return 'worker';
    if (!available.some(({ heartbeat }) => this.#slotsOf(heartbeat).hasRoomFor(kindOf(pending))))
      return 'slot';
    return isSuspect(lossesOf(activity)) ? 'isolation' : 'turn';
  }

  #slotsOf(heartbeat: Heartbeat): WorkerSlots {
    if (!this.#slots.has(heartbeat)) {
      const [{ store }, slots] = [this.#views, new WorkerSlots(heartbeat)];
      for (const number of store.activities.byWorker.get(heartbeat.worker) ?? [])
        slots.take(kindOf(findPendingActivity(store, number)!));
      this.#slots.set(heartbeat, slots);
    }
    return this.#slots.get(heartbeat)!;
  }

  #isLost(id: string): boolean {
    const { heartbeat, atMs = 0 } = this.#known.get(id) ?? {};
    return !heartbeat || heartbeat.hasLeft === true || this.#nowMs > atMs + heartbeat.leaseMs;
  }
}
