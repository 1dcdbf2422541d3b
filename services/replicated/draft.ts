/** The uncommitted next state of an instance. It is discarded if a step throws. */
import type { EventObject } from 'xstate';
import type { Activity, Timer } from './instance.js';
import { limits } from './limits.js';
import type { PackedState } from './packing/packedState.js';
import type { StepResult, TimerCommand } from './stepped.js';

/** The tentative next state of an instance. It is discarded if a step throws. */
export interface Draft {
  readonly state: PackedState;
  readonly timers: readonly Timer[];
  readonly activities: readonly Activity[];
  readonly emitted: readonly EventObject[];
  /** The highest timer or activity number assigned so far, across all instances. */
  readonly lastNumber: number;
}

/** The log time of a step, and how long a final instance is retained, both in ms. */
export interface DraftOptions {
  readonly at: number;
  readonly finalKeptMs: number;
  /** The version of the step semantics; see `rules.ts`. */
  readonly rules: number;
}

/**
 * Applies the result of a step to a draft. Throws if the instance exceeds its timer or activity
 * limit.
 */
export function applyStep(draft: Draft, result: StepResult, options: DraftOptions): Draft {
  const { state } = result;
  const emitted = [...draft.emitted, ...result.emitted];
  if (state.status !== 'active') {
    const number = draft.lastNumber + 1;
    const dueMs = options.at + options.finalKeptMs;
    const removal: Timer = { id: undefined, dueMs, number, event: undefined };
    return { state, emitted, timers: [removal], activities: [], lastNumber: number };
  }
  const { timers, lastNumber } = applyTimerCommands(draft, result.timers, options);
  if (timers.length > limits.timersPerInstanceMax) {
    throw new Error(
      `an instance has ${timers.length} timers; the limit is ${limits.timersPerInstanceMax}`,
    );
  }
  return { state, emitted, timers, ...nextActivities(draft.activities, result, lastNumber) };
}

/** Keeps the activities whose states are still active, and numbers the newly started ones. */
function nextActivities(
  before: readonly Activity[],
  { invocations, started: begun }: StepResult,
  previousNumber: number,
): Pick<Draft, 'activities' | 'lastNumber'> {
  if (invocations.length === 0) return { activities: [], lastNumber: previousNumber };
  let lastNumber = previousNumber;
  const activities = before.filter(
    ({ id }) => invocations.includes(id) && !begun.some((activity) => activity.id === id),
  );
  for (const started of begun) activities.push({ ...started, number: ++lastNumber });
  if (activities.length > limits.activitiesPerInstanceMax) {
    const { activitiesPerInstanceMax: max } = limits;
    throw new Error(`an instance has ${activities.length} activities; the limit is ${max}`);
  }
  return { activities, lastNumber };
}

function applyTimerCommands(
  { timers: before, lastNumber: previousNumber }: Draft,
  commands: readonly TimerCommand[],
  { at, rules }: DraftOptions,
): Pick<Draft, 'timers' | 'lastNumber'> {
  let timers = before;
  let lastNumber = previousNumber;
  for (const command of commands) {
    const { id } = command;
    if (command.type === 'cancel' || rules === 1) timers = cancelTimer(timers, id);
    if (command.type === 'cancel') continue;
    const dueMs = at + command.delayMs;
    timers = [...timers, { id, dueMs, number: ++lastNumber, event: command.event }];
  }
  return { timers, lastNumber };
}

/** Cancels the most recently armed timer with this id. */
function cancelTimer(timers: readonly Timer[], id: string | undefined): readonly Timer[] {
  const previousNumber = timers.findLast((timer) => id !== undefined && timer.id === id);
  return previousNumber === undefined ? timers : removeTimer(timers, previousNumber);
}

/**
 * Removes a timer. As in XState this frees its id: other timers armed under that id still fire, but
 * cannot be cancelled.
 */
export function removeTimer(timers: readonly Timer[], removed: Timer): readonly Timer[] {
  return timers
    .filter((timer) => timer !== removed)
    .map((timer) =>
      timer.id === undefined || timer.id !== removed.id ? timer : { ...timer, id: undefined },
    );
}
