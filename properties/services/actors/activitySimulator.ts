/**
 * Runs activities in virtual time. Their own functions would reach the outside world, so they are
 * never called: each attempt gets a generated delay and a generated output or error instead.
 * Timeouts, retries, concurrency limits and aborts are those of the production code.
 */

import * as fc from 'fast-check';
import type { AnyEventObject } from 'xstate';
import { isPromiseLogic } from '../../../machines/xstate/xstateInternals.js';
import type { OfferedAttempt } from '../../../services/replicated/leader/activities/activityRun.js';
import { shardOf } from '../../../services/replicated/log/sharding/shardsOfRequest.js';
import {
  type ActivityCall,
  activityDefinitionOf,
  type ProgressCall,
} from '../../../services/replicated/step/activity.js';
import {
  publicAddressOf,
  type VersionCode,
} from '../../../services/replicated/step/machineVersions.js';
import type { ActivityFault } from '../../../sim/groups/groupsSchedule.js';
import { draw, purposes, textHash } from '../../../sim/random.js';
import type { Timeline } from '../../../sim/timeline.js';
import type { ArbitraryLike } from '../../search/arbitraryLike.js';
import { activityNameOf } from '../../search/asyncActivities.js';
import { sample } from '../../search/fastCheckRuns.js';

/** A generator, or a function that chooses one for each call. */
type Generated<T> = ArbitraryLike<T> | ((call: ProgressCall<any>) => ArbitraryLike<T>);

/** Describes how an activity can end. */
export interface ActivityModel {
  /** The value that the activity resolves with. Default: undefined. */
  readonly output?: Generated<unknown>;
  /** The value that it rejects with, or false if it never rejects. Default: an `Error`. */
  readonly error?: Generated<unknown> | false;
  /** The duration of an attempt, in virtual ms, or `Infinity`. Default: up to 500. */
  readonly delayMs?: Generated<number>;
  /**
   * The events and checkpoints of an attempt, which are spread over its duration. An attempt that
   * fails or hangs reports only some of them. Use a function to go on from `call.checkpoint`.
   */
  readonly progress?: Generated<
    readonly { readonly event?: AnyEventObject; readonly checkpoint?: unknown }[]
  >;
}

/** One call of an activity. The machine ignores its outcome if the call is aborted first. */
export interface ActivityAttempt extends Omit<ActivityCall<any>, 'signal'> {
  readonly activity: string;
  readonly machine: string;
  readonly key: string;
  readonly group: string;
  /** The worker that ran the attempt. Absent if the leader did. */
  readonly worker?: string;
  /** The checkpoint that the attempt received, if any. */
  readonly checkpoint?: any;
  /** When the attempt began, in virtual ms. */
  readonly at: number;
  /** Undefined if the attempt never ends. */
  readonly outcome: { readonly output: any } | { readonly error: any } | undefined;
}

export interface ActivitySimulatorOptions {
  readonly models: Readonly<Record<string, ActivityModel>>;
  readonly faults: readonly ActivityFault[];
  readonly seed: number;
  /** An attempt hangs only if its activity has a `timeoutMs` of at most this. */
  readonly timeoutMsMax: number;
  readonly nowMs: () => number;
}

const defaultDelayMs = fc.oneof(fc.nat(20), fc.nat(100), fc.nat(500));
/** An attempt that never ends reports its progress within this time, in virtual ms. */
const hangingProgressMs = 500;
const defaultError = fc.constant(null).map(() => new Error('a simulated failure'));

export class ActivitySimulator {
  readonly attempts: ActivityAttempt[] = [];
  /** The name of an async activity that has started, although it has no model. */
  unmodelled: string | undefined;
  /** Returns the idle time of the run so far, in ms. */
  idleMs = (): number => 0;
  /** The time at which the last attempt ends or times out, in virtual ms. */
  busyUntilMs = 0;
  /** The timeline of the run, once that has started. */
  timeline: Timeline | undefined;
  readonly #options: ActivitySimulatorOptions;
  readonly #attemptCounts = new Map<string, number>();

  constructor(options: ActivitySimulatorOptions) {
    this.#options = options;
  }

  /** Runs an attempt. Returns false for a callback or an observable that has no model. */
  run(offered: OfferedAttempt, group: string, versionCode: VersionCode): boolean {
    const { models, nowMs } = this.#options;
    const { call, logic, clock, done, pending } = offered;
    const activity = activityNameOf(offered);
    if (!Object.hasOwn(models, activity)) {
      // A search need not model the activities that only its idle hours reach.
      if (isPromiseLogic(logic) && this.idleMs() === 0) this.unmodelled ??= activity;
      return isPromiseLogic(logic);
    }
    const { output = fc.constant(undefined), error = defaultError, delayMs } = models[activity]!;
    const generate = this.#generatorFor(`${pending.instance.address} ${activity}`, call);
    const { timeoutMs = Number.POSITIVE_INFINITY } = activityDefinitionOf(logic) ?? {};
    const hangs = timeoutMs <= this.#options.timeoutMsMax && this.#isActive('timeout', activity);
    const durationMs = hangs ? Number.POSITIVE_INFINITY : generate(delayMs ?? defaultDelayMs);
    const generateOutcome = () =>
      error !== false && this.#isActive('error', activity)
        ? { error: generate(error) }
        : { output: generate(output) };
    const outcome = Number.isFinite(durationMs) ? generateOutcome() : undefined;
    const { input, id, attempt, token } = call;
    const { worker, term } = pending.activity.claim!;
    const caller = {
      ...(worker && { worker }),
      ...(call.checkpoint !== undefined && { checkpoint: call.checkpoint }),
      activity,
      ...publicAddressOf(versionCode, pending.instance.address),
      group,
    };
    const at = nowMs() + this.idleMs();
    this.attempts.push({ at, ...caller, input, id, attempt, token, outcome });
    const succeeds = outcome !== undefined && 'output' in outcome && durationMs < timeoutMs;
    this.timeline?.forGroup(group).record('attempt', {
      id,
      number: attempt,
      key: caller.key,
      shard: shardOf(caller.machine, caller.key),
      worker,
      term,
      durationMs: succeeds ? durationMs : Number.POSITIVE_INFINITY,
    });
    const { progress } = models[activity]!;
    const steps = progress === undefined ? [] : generate(progress);
    const count = succeeds || steps.length === 0 ? steps.length : generate(fc.nat(steps.length));
    const spanMs = outcome === undefined ? hangingProgressMs : durationMs;
    for (const [index, { event, ...saved }] of steps.slice(0, count).entries()) {
      clock.schedule(Math.floor((spanMs * (index + 1)) / (count + 1)), () => {
        void (event ? call.sendBack(event, saved) : call.saveCheckpoint(saved.checkpoint));
      });
    }
    if (outcome !== undefined) clock.schedule(durationMs, () => done(outcome));
    const endMs = nowMs() + Math.min(durationMs, timeoutMs);
    if (Number.isFinite(endMs)) this.busyUntilMs = Math.max(this.busyUntilMs, endMs);
    return true;
  }

  #isActive(kind: ActivityFault['kind'], activity: string): boolean {
    const nowMs = this.#options.nowMs();
    return this.#options.faults.some(
      (fault) =>
        fault.kind === kind &&
        fault.activity === activity &&
        fault.at <= nowMs &&
        nowMs < fault.at + fault.dur,
    );
  }

  /** The values of one instance do not depend on those of others, so that shrinking keeps them. */
  #generatorFor(name: string, call: ProgressCall): <T>(generated: Generated<T>) => T {
    const count = (this.#attemptCounts.get(name) ?? 0) + 1;
    this.#attemptCounts.set(name, count);
    let valueCount = 0;
    return (generated) => {
      const arbitrary = typeof generated === 'function' ? generated(call) : generated;
      const seed = draw(this.#options.seed, purposes.activity, textHash(name), count, valueCount++);
      // fast-check biases a first sample toward small and extreme values. Keep that in a third.
      const source = seed % 3 === 0 ? arbitrary : fc.noBias(arbitrary);
      return sample(source, { seed, numRuns: 1 })[0]!;
    };
  }
}
