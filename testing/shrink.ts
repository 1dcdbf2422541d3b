/** Removes the steps that a failure does not need, by replaying shorter paths on fresh systems. */
import type { EventObject } from 'xstate';
import type { TestCase } from './budget.js';
import {
  type ExploreModelOptions,
  eventMove,
  type ModelPath,
  type PathStep,
  possibleMoves,
  tryMove,
} from './explore.js';
import { jsonText } from './formatState.js';
import { actorEndedBy, clockBeforeNextTimer, type ModelState } from './model.js';
import { PathFailed } from './pathFailedError.js';
import { lateStep } from './replay.js';
import { waitEvent } from './systemUnderTest.js';
import { hasTimers } from './timedPaths.js';

/** The most systems that shrinking one failure starts. */
const replaysMax = 200;
/** The most steps of the model that shrinking one failure takes. */
const modelStepsMax = 200_000;

export interface ShrinkOptions {
  readonly search: ExploreModelOptions;
  /** Whether waits may replace the steps that only let time pass. */
  readonly mayWait: boolean;
  run(this: void, testCase: TestCase): Promise<void>;
}

/** Returns the failure of the shortest part of `path` that was found to fail. */
export async function shrinkFailure(
  path: ModelPath,
  failure: PathFailed,
  { search, mayWait, run }: ShrinkOptions,
): Promise<PathFailed> {
  let shortest = { path, failure };
  let [replays, modelSteps] = [0, 0];
  const tried = new Set<string>();
  const shrinkOnce = async (): Promise<boolean> => {
    for (const isKept of removals(shortest.path.steps.length)) {
      modelSteps += shortest.path.steps.length;
      if (modelSteps > modelStepsMax) return false;
      const candidate = retake(search, shortest.path, isKept);
      const { initial, steps } = candidate;
      const key = jsonText(steps.map(({ event, clock }) => [event, clock.nowMs]));
      if (tried.has(key)) continue;
      tried.add(key);
      const canBeSlow =
        mayWait && hasTimers([initial, ...steps]) && !steps.some(({ isLate }) => isLate);
      for (const kind of canBeSlow ? (['shortest', 'slow'] as const) : (['shortest'] as const)) {
        if (replays++ >= replaysMax) return false;
        try {
          await run({ path: candidate, kind });
        } catch (error) {
          if (!(error instanceof PathFailed)) throw error;
          // A slow path fires timers after its last step, so its failure can be the longer one.
          if (kind === 'slow' && eventCount(error) > eventCount(shortest.failure)) continue;
          shortest = { path: candidate, failure: error };
          return true;
        }
      }
    }
    return false;
  };
  while (await shrinkOnce());
  return shortest.failure;
}

const eventCount = ({ replay }: PathFailed): number =>
  replay.filter(({ type }) => type !== waitEvent.type).length;

/** Yields a filter of positions for each run of consecutive steps to remove, longest run first. */
function* removals(count: number): Generator<(index: number) => boolean> {
  for (let length = count; length >= 1; length = length > 4 ? length >> 1 : length - 1) {
    const stride = length > 4 ? length : 1;
    for (let start = count - length; start > -stride; start -= stride)
      yield (index) => index < start || index >= start + length;
  }
}

/** Steps the model through the kept events of a path, except those that the test cannot send. */
function retake(
  search: ExploreModelOptions,
  path: ModelPath,
  isKept: (index: number) => boolean,
): ModelPath {
  const { model, events } = search;
  const { initial } = path;
  const steps: PathStep[] = [];
  for (const [index, original] of path.steps.entries()) {
    if (!isKept(index)) continue;
    const { event, between } = original;
    const state = steps.at(-1) ?? initial;
    if (original.isLate === true) {
      const isAsSafe = state.snapshot.can(event) === original.snapshot.can(event);
      if (isAsSafe && isCancelled(search, { initial, steps }, event))
        steps.push(lateStep(state, event));
      continue;
    }
    const moves = possibleMoves(model, state, events);
    const moveOf = (wanted: EventObject) =>
      moves.find((move) => jsonText(move.eventAt(state)) === jsonText(wanted));
    const move = between?.every(moveOf) === true ? eventMove(model, event) : moveOf(event);
    const hasWaited = original.clock.nowMs > (path.steps[index - 1] ?? initial).clock.nowMs;
    const before = hasWaited ? { ...state, clock: clockBeforeNextTimer(state.clock) } : state;
    const step = move && tryMove(before, move);
    if (step !== undefined) steps.push({ ...step, between });
  }
  return { initial, steps };
}

/** Whether the actor that `result` belongs to has run, and was stopped before it ended. */
function isCancelled(
  { model }: ExploreModelOptions,
  { initial, steps }: ModelPath,
  result: EventObject,
): boolean {
  const isRunning = (state: ModelState) =>
    state.snapshot.status === 'active' && model.canReceive(state, result);
  const stopping = steps[[initial, ...steps].findLastIndex(isRunning)];
  return stopping !== undefined && actorEndedBy(stopping.event) !== actorEndedBy(result);
}
