/**
 * Computes the next state of one instance as a draft: its state, timers and activities, and the
 * effects to run. The functions are pure, and a step that throws has no effect.
 * `instanceSteps.ts` stores the drafts.
 */

import { limits } from '../../model/limits.js';
import { type PackedState, parseState, stringifyState } from '../../model/packing/packedState.js';
import { dataOf, withSharedPaths } from '../../model/packing/sharedObjects.js';
import { Rejection } from '../../model/rejection.js';
import { type Activity, emptyList, parseAddress, type Timer } from '../../model/state/instance.js';
import { patchedOf } from '../../model/state/patchedText.js';
import type {
  ComputedDraft,
  Delivery,
  Draft,
  DraftBase,
  StepBase,
  StepResult,
  TimerCommand,
} from '../../model/stepResult.js';
import type { StepContext } from '../../sandbox/stepContext.js';
import { inactiveInstanceError } from '../failure.js';
import { type VersionCode, versionedStateOf } from '../machineVersions.js';
import type { EncodedResult, LazySteps } from './lazySteps.js';
import type { StepSemantics } from './stepSemantics.js';

export interface DraftOptions {
  readonly stepContext: StepContext;
  readonly semantics: StepSemantics;
  /** How long an instance is retained after it reaches a final state, in ms of log time. */
  readonly finalKeptMs: (address: string) => number;
  /** The highest timer or activity number assigned so far, across all instances. */
  readonly lastNumber: number;
  readonly lazySteps?: LazySteps | undefined;
  /** Throws if the group cannot apply what a step has emitted or replied. */
  readonly assertSupported?: (result: StepResult) => void;
}

/**
 * Computes the initial state. Without `input`, the `input` option of `replicate` supplies it. Only
 * a child instance is given its `origin`.
 */
export function beginDraft(
  versionCode: VersionCode,
  address: string,
  input: { readonly value: unknown } | undefined,
  options: DraftOptions,
  origin?: string,
): ComputedDraft {
  const { machine, key } = parseAddress(address);
  const { countsInvocations, keepsValues } = options.semantics;
  const runner = options.semantics.runnerOf(versionCode.machines.get(machine)!);
  const creation = { countsInvocations, keepsValues, origin };
  const result = runner.begin(key, options.stepContext, input, creation);
  const base = { address, text: '', timers: [], activities: [], release: versionCode.version };
  return applyStep(base, result, versionCode, options);
}

/**
 * Computes an instance's state after an event, without storing it. If the event comes from a timer
 * or an activity, the caller must already have removed the timer or activity from `base`. Throws if
 * the event is rejected.
 */
export function stepDraft(
  versionCode: VersionCode,
  base: DraftBase,
  delivery: Delivery,
  options: DraftOptions,
): ComputedDraft {
  const { stepContext, semantics, lazySteps } = options;
  const { address, text, timers, activities } = base;
  const { machine, key } = parseAddress(address);
  const hosted = versionCode.machines.get(machine);
  // A finished instance may outlive its machine.
  const runner = (hosted && semantics.runnerOf(hosted))!;
  const from = (state: PackedState): StepBase => {
    if (state.status !== 'active') throw inactiveInstanceError(base);
    const { recordsWork, countsInvocations, keepsValues } = semantics;
    return { key, state, timers, activities, recordsWork, countsInvocations, keepsValues };
  };
  let result: EncodedResult | undefined;
  if (lazySteps?.isLong(text) && semantics.mayBeLazy && base.release === versionCode.version) {
    const kind = `${machine}/${Object(delivery.event).type}`;
    const run = (state: PackedState): StepResult =>
      runner.deliver(from(state), semantics.copy(delivery), stepContext);
    result = lazySteps.tryStep({ kind, text, knownEnds: patchedOf(base), semantics, run });
  }
  result ??= runner.deliver(
    from(semantics.migrateForStep(versionCode, versionedStateOf(base), stepContext)),
    semantics.copy(delivery),
    stepContext,
  );
  semantics.assertStorable(result.state);
  if (result.mayBeMutated === true) {
    const next = encode(result, semantics);
    if (next !== text && valuesOf(next) !== valuesOf(text))
      result = { ...result, isChanged: true, text: next };
  }
  return applyStep(base, result, versionCode, options);
}

/** The rest of a state's text may differ only because an earlier release has written it. */
function valuesOf(text: string): string {
  const state = parseState(text);
  return JSON.stringify([dataOf(state), state.shared]);
}

/** Joins two consecutive drafts, so that they are stored as one change. */
export function joinDrafts(first: Draft, second: Draft): Draft {
  return {
    initialState: first.state,
    ...second,
    isOnlyCreated: !second.isChanged,
    isChanged: first.isChanged || second.isChanged,
    emitted: [...first.emitted, ...second.emitted],
    effects: [...first.effects, ...second.effects],
    activityEvents: [...first.activityEvents, ...second.activityEvents],
  };
}

/** Builds a draft from an instance and a step's result. Throws if it would exceed a limit. */
export function applyStep(
  base: DraftBase,
  result: EncodedResult,
  versionCode: VersionCode,
  options: DraftOptions,
): ComputedDraft {
  const { state, isChanged, handled, emitted, effects, activityEvents } = result;
  options.assertSupported?.(result);
  const { timers, activities, lastNumber } = nextWork(base, result, options);
  return {
    address: base.address,
    text: isChanged ? stringifyState(state, encode(result, options.semantics)) : base.text,
    timers,
    activities,
    release: isChanged ? versionCode.version : base.release,
    state,
    lastNumber,
    isChanged,
    handled,
    replyJson: result.replyJson,
    outcomeCount: result.outcomeCount,
    emitted,
    effects,
    activityEvents,
    speculated: undefined,
  };
}

function encode({ state, text }: EncodedResult, { keepsValues, mark }: StepSemantics): string {
  return text ?? mark(JSON.stringify(keepsValues ? withSharedPaths(state) : state));
}

type PendingWork = Pick<Draft, 'timers' | 'activities' | 'lastNumber'>;

function nextWork(base: DraftBase, result: StepResult, options: DraftOptions): PendingWork {
  if (!result.isChanged) {
    return { timers: base.timers, activities: base.activities, lastNumber: options.lastNumber };
  }
  if (result.state.status !== 'active') {
    const number = options.lastNumber + 1;
    const dueMs = options.stepContext.at + options.finalKeptMs(base.address);
    const removalTimer: Timer = { id: undefined, dueMs, number, event: undefined };
    return { timers: [removalTimer], activities: emptyList, lastNumber: number };
  }
  let { lastNumber } = options;
  const nextNumber = () => ++lastNumber;
  const timers = applyTimerCommands(base.timers, result.timers, options, nextNumber);
  assertCount('timers', timers.length, limits.timersPerInstanceMax);
  const { keptActivities, started } = result;
  const activities =
    started.length === 0
      ? keptActivities
      : keptActivities.concat(
          started.map(
            (activity): Activity =>
              Object.assign(
                {},
                activity,
                options.semantics.identify(base.address, nextNumber(), options.stepContext.at),
                options.semantics.digestOf(activity.input),
              ),
          ),
        );
  assertCount('activities', activities.length, limits.activitiesPerInstanceMax);
  return {
    timers: timers.length === 0 ? emptyList : timers,
    activities: activities.length === 0 ? emptyList : activities,
    lastNumber,
  };
}

function assertCount(name: string, count: number, max: number): void {
  if (count > max)
    throw new Rejection('tooLarge', `an instance has ${count} ${name}; the limit is ${max}`);
}

function applyTimerCommands(
  oldTimers: readonly Timer[],
  commands: readonly TimerCommand[],
  { stepContext, semantics }: DraftOptions,
  nextNumber: () => number,
): readonly Timer[] {
  let timers = oldTimers;
  for (const command of commands) {
    if (command.type === 'cancelAll') {
      timers = cancelTimersOf(timers, command.actor);
      continue;
    }
    if (command.type === 'cancel') {
      timers = cancelTimer(timers, command);
      continue;
    }
    const { type: _, id, delayMs, ...fields } = command;
    timers = semantics.addTimer(timers, {
      id,
      dueMs: stepContext.at + delayMs,
      number: nextNumber(),
      ...fields,
      ...semantics.digestOf(fields.event),
    });
  }
  return timers;
}

type TimerName = Pick<Timer, 'id' | 'actor'>;

function hasSameName(timer: TimerName, other: TimerName): boolean {
  return timer.id !== undefined && timer.id === other.id && timer.actor === other.actor;
}

export function cancelTimer(timers: readonly Timer[], name: TimerName): readonly Timer[] {
  const latest = timers.findLast((timer) => hasSameName(timer, name));
  return latest === undefined ? timers : removeTimer(timers, latest);
}

/** Cancels a stopped child's timers. As in XState, a timer whose id was reused is not cancelled. */
function cancelTimersOf(timers: readonly Timer[], actor: number): readonly Timer[] {
  const isReplaced = (timer: Timer) =>
    timers.some((other) => other.number > timer.number && hasSameName(timer, other));
  return timers.flatMap((timer) => {
    if (timer.actor !== actor) return timer;
    return isReplaced(timer) ? { ...timer, id: undefined, actor: undefined } : [];
  });
}

/**
 * Removes a timer. As in XState, any other timers with the same id become uncancellable: they fire
 * even if that id is cancelled or their actor ends.
 */
export function removeTimer(timers: readonly Timer[], removed: Timer): readonly Timer[] {
  const otherTimers = timers.filter((timer) => timer !== removed);
  return otherTimers.map((timer) =>
    hasSameName(timer, removed) ? { ...timer, id: undefined, actor: undefined } : timer,
  );
}
