/**
 * Stale results: an actor is cancelled, another starts with its id, and then the first one ends.
 *
 * The event's type could mean either actor, so it has `isStale: true`, which means the one before
 * the latest. requests.ts settles that request.
 */
import type { EventObject } from 'xstate';
import {
  type ExploreModelOptions,
  type ModelPath,
  type PathStep,
  possibleMoves,
  searchKey,
  tryMove,
} from './explore.js';
import { actorEndedBy } from './model/childActors.js';
import type { ModelState } from './model/model.js';

/** The most states that are searched for the next start of a cancelled actor. */
const restartStatesMax = 50;

export function isStale(event: EventObject): boolean {
  return actorEndedBy(event) !== undefined && Reflect.get(event, 'isStale') === true;
}

/** Identifies the running child `id`. With `children`, only the numbers of the actors stay. */
function runningAs({ pending, actors }: ModelState, id: string): unknown {
  const child = pending.find((item) => item.id === id);
  return child && (actors?.indexOf(child.actor!) ?? child.actor ?? id);
}

export function startsActor(before: ModelState, step: PathStep, id: string): boolean {
  const actor = runningAs(step, id);
  if (actor === undefined || step.lines.length === 0) return false;
  // An actor without an implementation has no identity.
  return actor !== runningAs(before, id) || step.started?.includes(id) === true;
}

/** What a path has done with the actors that have one id. */
export interface ActorRuns {
  readonly startCount: number;
  /** Whether the latest actor has given no result. It may be running or cancelled. */
  readonly owesResult: boolean;
  /** Whether the actor before the latest one was cancelled, and has given no result. */
  readonly owesStaleResult: boolean;
}

export function runsOf({ initial, steps }: ModelPath, id: string): ActorRuns {
  let owesResult = runningAs(initial, id) !== undefined;
  let [startCount, owesStaleResult] = [Number(owesResult), false];
  for (const [index, step] of steps.entries()) {
    if (actorEndedBy(step.event) === id) {
      if (isStale(step.event)) owesStaleResult = false;
      else owesResult = false;
    }
    if (!startsActor(steps[index - 1] ?? initial, step, id)) continue;
    [owesStaleResult, owesResult] = [owesResult, true];
    startCount++;
  }
  return { startCount, owesResult, owesStaleResult };
}

/** Returns the steps of a path, extended by the fewest that start the cancelled actor `id`. */
export function untilRestart(
  search: ExploreModelOptions,
  { steps }: ModelPath,
  id: string,
): readonly PathStep[] | undefined {
  const queue = new Map([['', steps]]);
  for (const path of queue.values()) {
    const state = path.at(-1)!;
    if (runningAs(state, id) !== undefined) return path;
    for (const move of queue.size < restartStatesMax
      ? possibleMoves(search.model, state, search.events)
      : []) {
      const step = tryMove(state, move);
      if (step === undefined) continue;
      const key = searchKey(step, search);
      if (!queue.has(key)) queue.set(key, [...path, step]);
    }
  }
  return undefined;
}
