/**
 * The procedure behind `raftchart shards add`, `remove`, `move`, `rebalance`, `cancel` and `limit`:
 * submit a change of the plan, and wait until it has taken effect.
 *
 * The procedure keeps no state that the cluster lacks. Each step starts from a fresh report, so the
 * procedure can continue at another process, and can be repeated after its own death. It always
 * ends: it waits only while slots keep arriving.
 */

import type { Cancel, Clock } from '../../../../actors/time/clock.js';
import { scheduleRetry } from '../../../../actors/time/retry.js';
import { type PlanErrorCode, planErrorCodeOf } from '../shards/planErrors.js';
import type { AdminClient, AdminReply } from './adminClient.js';
import type { PlanRequest } from './planRequests.js';
import { areSlotsMoving, findObstacle, hasTakenEffect, isStillPlanned } from './shardsProgress.js';
import { isPlanned, type ShardsReport, unsettledSlots } from './shardsReport.js';

export type ProcedureOutcome =
  /** `wasDone` is true if the change was complete before the procedure began. */
  | { readonly type: 'done'; readonly report: ShardsReport; readonly wasDone: boolean }
  /** The change was rejected, or another change has replaced it. */
  | { readonly type: 'failed'; readonly message: string }
  /** The change may still take effect. Repeating the procedure waits for it. */
  | { readonly type: 'undecided'; readonly message: string };

export interface ProcedureOptions {
  readonly client: Pick<AdminClient, 'fetchReport' | 'request'>;
  readonly clock: Clock;
  /** The number of slots in the store. */
  readonly slotCount: number;
  /** Called with each report while the accepted change is incomplete. */
  readonly onProgress?: (report: ShardsReport) => void;
}

/** How long the procedure waits without progress before it gives up, in ms, for each cause. */
export const procedureTimeoutsMs = {
  /** No process responds, or the planner does not accept the change. */
  unreachable: 10_000,
  /** A group that the change needs has no majority. */
  silent: 10_000,
  /** A destination has no memory for more slots. */
  paused: 3_000,
  /** The change makes no progress, for no known reason. */
  unexplained: 60_000,
} as const;

/** The transient errors of RAFTCHART PLAN, caused by an election or a change of planner. */
const transientErrors: ReadonlySet<PlanErrorCode | undefined> = new Set([
  'plannerUnreachable',
  'notPlanner',
  'noPlan',
  'planChanged',
  'planNotCompared',
] as const);
/** How long a new group may need to detect that all its servers are upgraded, in ms. */
const upgradeWaitMs = 3_000;

const repeatAdvice = 'see "raftchart shards status", or repeat the command';

/** Runs one change. The constructor starts it, and `done` is called exactly once. */
export class ShardsProcedure {
  readonly #request: PlanRequest;
  readonly #options: ProcedureOptions;
  readonly #done: (outcome: ProcedureOutcome) => void;
  #submissionCount = 0;
  #firstSubmissionMs = 0;
  /** Whether the planner may have accepted the change: it is in flight or its outcome unknown. */
  #mayBeAccepted = false;
  /** The error to fail with, unless the next report shows that the plan contains the change. */
  #finalError: string | undefined;
  /** The number of a plan that contains the change, once it is accepted. */
  #planNumber: number | undefined;
  #hasWaited = false;
  #lastReportMs: number | undefined;
  #progress = { plan: -1, slots: 0, atMs: 0 };
  #obstacleSinceMs: number | undefined;
  #cancelPoll: Cancel | undefined;
  #isFinished = false;

  constructor(
    request: PlanRequest,
    options: ProcedureOptions,
    done: (outcome: ProcedureOutcome) => void,
  ) {
    this.#request = request;
    this.#options = options;
    this.#done = done;
    this.#poll();
  }

  /** Stops waiting. If the change was already submitted, the cluster still carries it out. */
  interrupt(): void {
    if (this.#planNumber === undefined) {
      const effect = this.#mayBeAccepted ? 'may have been' : 'was not';
      const message = `interrupted; the change ${effect} submitted`;
      return this.#finish({ type: 'undecided', message });
    }
    const message = `the slots keep moving in the background; ${repeatAdvice} to wait for it`;
    this.#finish({ type: 'undecided', message });
  }

  get #nowMs(): number {
    return this.#options.clock.monotonicMs();
  }

  #poll(): void {
    this.#options.client.fetchReport((report) => {
      if (this.#isFinished) return;
      if (typeof report === 'string') return this.#onNoReport(report);
      this.#lastReportMs = this.#nowMs;
      if (this.#planNumber === undefined && isPlanned(report, this.#request))
        this.#planNumber = report.plan;
      if (this.#planNumber !== undefined) this.#evaluate(report, this.#planNumber);
      else if (this.#finalError !== undefined) this.#giveUp(this.#finalError);
      else this.#submit(report);
    });
  }

  #pollLater(): void {
    this.#cancelPoll = scheduleRetry(this.#options.clock, 'progress', () => this.#poll());
  }

  #onNoReport(error: string): void {
    const silentMs = this.#nowMs - (this.#lastReportMs ?? Number.NEGATIVE_INFINITY);
    if (silentMs < procedureTimeoutsMs.unreachable) return this.#pollLater();
    if (this.#planNumber === undefined) return this.#giveUp(error);
    const message = `the change is accepted, but its progress is unknown: ${error}`;
    this.#finish({ type: 'undecided', message });
  }

  #submit(report: ShardsReport): void {
    if (this.#submissionCount++ === 0) this.#firstSubmissionMs = this.#nowMs;
    const wasUnknown = this.#mayBeAccepted;
    this.#mayBeAccepted = true;
    const command = ['RAFTCHART', 'PLAN', JSON.stringify(this.#request)];
    this.#options.client.request(command, (reply) => {
      if (this.#isFinished) return;
      const code = reply.type === 'error' ? planErrorCodeOf(reply.text) : undefined;
      // The group has already joined, with its addresses spelled differently.
      const hasJoined = code === 'alreadyJoined';
      if (reply.type === 'json' || hasJoined) {
        this.#planNumber = hasJoined ? report.plan : JSON.parse(reply.text).number;
        if (hasJoined) this.#submissionCount--;
        return this.#poll();
      }
      const isUnknown = reply.type === 'silent' || code === 'plannerUnreachable';
      this.#mayBeAccepted = wasUnknown || isUnknown;
      this.#onRejection(reply, code);
    });
  }

  #onRejection({ type, text }: AdminReply, code: PlanErrorCode | undefined): void {
    const isTransient = type === 'silent' || transientErrors.has(code);
    const upgradeMs = code === 'needsUpgrade' ? upgradeWaitMs : 0;
    const retryMs = isTransient ? procedureTimeoutsMs.unreachable : upgradeMs;
    if (this.#nowMs - this.#firstSubmissionMs < retryMs) return this.#pollLater();
    if (!this.#mayBeAccepted && code === 'groupUnreachable') return this.#giveUp(text);
    // An earlier submission or another operator may have made the same change.
    this.#finalError = text;
    this.#poll();
  }

  /** Ends the procedure when it is not known whether the planner has accepted the change. */
  #giveUp(reason: string): void {
    if (!this.#mayBeAccepted) return this.#finish({ type: 'failed', message: reason });
    const message = `it is unknown whether the change was accepted: ${reason}; ${repeatAdvice}`;
    this.#finish({ type: 'undecided', message });
  }

  #evaluate(report: ShardsReport, planNumber: number): void {
    const request = this.#request;
    if (report.plan >= planNumber) {
      const isCancellable = !['cancel', 'limit', 'lose'].includes(request.type);
      if (isCancellable && (report.cancelled ?? 0) > planNumber) {
        const message = 'the change was cancelled; the slots that have moved stay where they are';
        return this.#finish({ type: 'failed', message });
      }
      if (!isStillPlanned(report, request)) {
        const message = 'a later change has replaced this one; see "raftchart shards status"';
        return this.#finish({ type: 'failed', message });
      }
      const wasDone = this.#submissionCount === 0 && !this.#hasWaited;
      // Adding or removing a group may also move slots among the other groups.
      const isRebalancing =
        !wasDone && !['move', 'limit'].includes(request.type) && areSlotsMoving(report);
      if (hasTakenEffect(report, request, this.#options.slotCount) && !isRebalancing)
        return this.#finish({ type: 'done', report, wasDone });
    }
    this.#hasWaited = true;
    this.#options.onProgress?.(report);
    const message = this.#findStall(report);
    if (message === undefined) this.#pollLater();
    else this.#finish({ type: 'undecided', message });
  }

  /** Returns a message if the change has made no progress for too long. */
  #findStall(report: ShardsReport): string | undefined {
    const [nowMs, slots] = [this.#nowMs, unsettledSlots(report)];
    if (report.plan > this.#progress.plan || slots < this.#progress.slots) {
      this.#progress = { plan: report.plan, slots, atMs: nowMs };
      this.#obstacleSinceMs = undefined;
    }
    const obstacle = findObstacle(report);
    this.#obstacleSinceMs = obstacle && (this.#obstacleSinceMs ?? nowMs);
    const isStalled = nowMs - this.#progress.atMs >= procedureTimeoutsMs.unexplained;
    if (obstacle !== undefined) {
      const hasObstacleTimedOut =
        nowMs - this.#obstacleSinceMs! >= procedureTimeoutsMs[obstacle.type];
      const message = `the change is accepted, but cannot continue: ${obstacle.text}`;
      return hasObstacleTimedOut || isStalled ? message : undefined;
    }
    if (!isStalled) return undefined;
    const stallText = `no slot has moved for ${procedureTimeoutsMs.unexplained / 1_000} s`;
    return `${stallText}; the change continues in the background; ${repeatAdvice}`;
  }

  #finish(outcome: ProcedureOutcome): void {
    if (this.#isFinished) return;
    this.#isFinished = true;
    this.#cancelPoll?.();
    this.#done(outcome);
  }
}
