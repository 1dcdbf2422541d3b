/** Removes the steps that a failure does not need, by replaying shorter paths on fresh systems. */
import {
  type ExploreModelOptions,
  type ModelPath,
  type PathStep,
  possibleMoves,
  tryMove,
} from './explore.js';
import { jsonText } from './formatState.js';
import { PathFailed } from './pathFailedError.js';

/** The most systems that shrinking one failure starts. */
const replaysMax = 200;

/** Returns the failure of the shortest part of `path` that was found to fail. */
export async function shrinkFailure(
  search: ExploreModelOptions,
  path: ModelPath,
  failure: PathFailed,
  run: (path: ModelPath) => Promise<void>,
): Promise<PathFailed> {
  let shortest = { path, failure };
  let replays = 0;
  const shrinkOnce = async (): Promise<boolean> => {
    for (const candidate of shorterPaths(search, shortest.path)) {
      if (replays++ >= replaysMax) return false;
      try {
        await run(candidate);
      } catch (error) {
        if (!(error instanceof PathFailed)) throw error;
        shortest = { path: candidate, failure: error };
        return true;
      }
    }
    return false;
  };
  while (await shrinkOnce());
  return shortest.failure;
}

/** Yields `path` without each run of consecutive steps, longest run first. */
function* shorterPaths(search: ExploreModelOptions, { initial, steps }: ModelPath) {
  for (let length = steps.length - 1; length >= 1; length = length > 4 ? length >> 1 : length - 1) {
    for (let start = steps.length - length; start >= 0; start--) {
      const kept = retake(search, { initial, steps: steps.toSpliced(start, length) });
      if (kept !== undefined) yield kept;
    }
  }
}

/** Steps the model through a path's events. Returns undefined if the test does not offer one. */
function retake({ model, events }: ExploreModelOptions, path: ModelPath): ModelPath | undefined {
  const steps: PathStep[] = [];
  for (const { event } of path.steps) {
    const state = steps.at(-1) ?? path.initial;
    const text = jsonText(event);
    const move = possibleMoves(model, state, events).find(
      (m) => jsonText(m.eventAt(state)) === text,
    );
    const step = move && tryMove(state, move);
    if (step === undefined) return undefined;
    steps.push(step);
  }
  return { ...path, steps };
}
