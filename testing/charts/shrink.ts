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
import { eventsText, keyText, messageOf } from './formatState.js';
import { actorEndedBy } from './model/childActors.js';
import { clockBeforeNextTimer, type ModelState } from './model/model.js';
import { PathFailed } from './pathFailedError.js';
import { lateStep } from './replay.js';
import { isStale, runsOf } from './staleResults.js';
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
  readonly signal: AbortSignal | undefined;
  run(this: void, testCase: TestCase): Promise<void>;
}

/** Yields each test to replay, and receives its failure. Returns the shortest failure. */
type Shrinking<Test> = Generator<Test, PathFailed, PathFailed | undefined>;

interface Shrinkable {
  readonly path: { readonly steps: readonly unknown[] };
}

/** Returns the tests that take only the kept steps of `test`, and a key that identifies them. */
type Shorten<Test> = (
  test: Test,
  isKept: (index: number) => boolean,
) => { readonly key: string; readonly tests: readonly Test[] };

/** Delta debugging. It is a generator, so that replays may be synchronous or asynchronous. */
export function* shrinking<Test extends Shrinkable>(
  test: Test,
  failure: PathFailed,
  shorten: Shorten<Test>,
): Shrinking<Test> {
  let shortest = { test, failure };
  let [replays, modelSteps] = [0, 0];
  const result = (): PathFailed => withOriginal(shortest.failure, failure);
  const tried = new Set<string>();
  for (let before: unknown; before !== shortest && failure.events.length > 0;) {
    before = shortest;
    const { length } = shortest.test.path.steps;
    for (const isKept of removals(length)) {
      if ((modelSteps += length) > modelStepsMax) return result();
      const { key, tests } = shorten(shortest.test, isKept);
      for (const candidate of tried.has(key) ? [] : tests) {
        if (replays++ >= replaysMax) return result();
        const error = yield candidate;
        // The first system passed the check of the initial state, so this one is not fresh.
        if (error?.events.length === 0) return withShrinkingHint(failure);
        // A slow path fires timers after its last step, so its failure can be the longer one.
        if (error === undefined || eventCount(error) > eventCount(shortest.failure)) continue;
        shortest = { test: candidate, failure: error };
        break;
      }
      tried.add(key);
      if (before !== shortest) break;
    }
  }
  return result();
}

/** Adds the original failure to a shorter one with another message, which may be another bug. */
export function withOriginal(shrunk: PathFailed, original: PathFailed): PathFailed {
  const reason = messageOf(original.cause);
  if (messageOf(shrunk.cause) === reason) return shrunk;
  return withNote(
    shrunk,
    `Before shrinking, it failed after ${eventsText(original.events)}: ${reason}`,
  );
}

function withNote(failure: PathFailed, note: string): PathFailed {
  const { message, stack } = failure;
  // The list for `testEvents` stays at the end.
  failure.message = message.replace(/(?=\nReplay with testEvents)|$/u, () => `\n${note}`);
  if (stack !== undefined) failure.stack = stack.replace(message, () => failure.message);
  return failure;
}

/** Adds to a failure that could not be replayed how to get it shrunk. */
export function withShrinkingHint(failure: PathFailed): PathFailed {
  if (failure.events.length <= 1) return failure;
  return withNote(
    failure,
    'This failure is not shrunk, because each replay needs a fresh system. Pass a function ' +
      'that creates or resets it, such as () => { reset(); return system; }',
  );
}

/** Returns the failure of the shortest part of a test that was found to fail. */
export async function shrinkFailure(
  testCase: TestCase,
  failure: PathFailed,
  { search, mayWait, run, signal }: ShrinkOptions,
): Promise<PathFailed> {
  const shorten: Shorten<TestCase> = (test, isKept) => {
    const path = retake(search, test.path, isKept);
    const { initial, steps } = path;
    const canBeSlow =
      mayWait && hasTimers([initial, ...steps]) && !steps.some(({ isLate }) => isLate);
    const kinds = canBeSlow ? (['shortest', 'slow'] as const) : (['shortest'] as const);
    return {
      key: keyText(steps.map(({ event, clock }) => [event, clock.nowMs])),
      tests: kinds.map((kind) => ({ path, kind })),
    };
  };
  // A system that cannot start or stop says nothing about the failure, and must not hide it.
  const asPathFailed = (error: unknown): PathFailed | undefined => {
    signal?.throwIfAborted();
    return error instanceof PathFailed ? error : undefined;
  };
  const replays = shrinking(testCase, failure, shorten);
  let next = replays.next();
  while (next.done !== true)
    next = replays.next(await run(next.value).then(() => undefined, asPathFailed));
  return next.value;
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
      const canArrive = isStale(event)
        ? runsOf({ initial, steps }, actorEndedBy(event)!).owesStaleResult
        : isCancelled(search, { initial, steps }, event);
      if (canArrive) steps.push(lateStep(state, event));
      continue;
    }
    const moves = possibleMoves(model, state, events);
    const moveOf = (wanted: EventObject) =>
      moves.find((move) => keyText(move.eventAt(state)) === keyText(wanted));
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
