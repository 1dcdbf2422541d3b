/** Generates paths with events that the test does not list: boundary values and late results. */

import type { EventObject } from 'xstate';
import {
  type Edge,
  type ExploredPaths,
  type ExploreModelOptions,
  eventMove,
  type ModelPath,
  type PathStep,
  possibleMoves,
  tryMove,
} from './explore.js';
import { keyText } from './formatState.js';
import { actorEndedBy } from './model/childActors.js';
import type { ModelState } from './model/model.js';
import { type LateResultOptions, lateStep } from './replay.js';
import { startsActor, untilRestart } from './staleResults.js';

const stateBefore = ({ initial, steps }: ModelPath): ModelState => steps.at(-2) ?? initial;

/**
 * Boundary value analysis. If two listed events differ only in one integer and take different
 * transitions, bisection finds the neighbouring values at which a guard changes, and both are sent.
 * They lie between the listed values, so the system gets no input outside the test's range.
 */
export function boundaryPaths(
  { model }: ExploreModelOptions,
  graph: ExploredPaths['graph'],
  selected: ReadonlySet<Edge>,
): readonly ModelPath[] {
  return [...graph.values()].flatMap((edges) => {
    if (!edges.some((edge) => selected.has(edge))) return [];
    const { path } = edges[0]!;
    const listed = edges.map((edge) => edge.path.steps.at(-1)!);
    const found = new Map<string, PathStep>();
    for (const low of listed) {
      for (const high of listed) {
        if (low.event.type !== high.event.type || takeSameTransitions(low, high)) continue;
        const field = onlyRisingField(low.event, high.event);
        if (field === undefined) continue;
        const stepWith = (value: number) =>
          tryMove(stateBefore(path), eventMove(model, { ...low.event, [field]: value }));
        for (const step of bisect(low, high, field, stepWith))
          if (!listed.includes(step))
            found.set(keyText(step.event), { ...step, between: [low.event, high.event] });
      }
    }
    const prefix = path.steps.slice(0, -1);
    return [...found.values()].map((step) => ({ initial: path.initial, steps: [...prefix, step] }));
  });
}

function takeSameTransitions(a: PathStep, b: PathStep): boolean {
  return a.lines.join() === b.lines.join();
}

const numberIn = (event: EventObject, field: string) => Reflect.get(event, field) as number;

/** Returns the integer field that is greater in `high`, if the events differ in nothing else. */
function onlyRisingField(low: EventObject, high: EventObject): string | undefined {
  return Object.keys(low).find((field) => {
    const [from, to] = [numberIn(low, field), numberIn(high, field)];
    const isRising = Number.isSafeInteger(from) && Number.isSafeInteger(to) && from < to;
    return isRising && keyText({ ...low, [field]: to }) === keyText(high);
  });
}

/** Returns the steps on both sides of each boundary between two steps with different outcomes. */
function bisect(
  low: PathStep,
  high: PathStep,
  field: string,
  stepWith: (value: number) => PathStep | undefined,
): readonly PathStep[] {
  if (takeSameTransitions(low, high)) return [];
  const [from, to] = [numberIn(low.event, field), numberIn(high.event, field)];
  if (to - from === 1) return [low, high];
  const middle = stepWith(from + Math.floor((to - from) / 2));
  if (middle === undefined) return [];
  const lower = bisect(low, middle, field, stepWith);
  // A guard such as `n % 2 === 0` has a boundary at every value, so their number is bounded.
  return lower.length >= 8 ? lower : [...lower, ...bisect(middle, high, field, stepWith)];
}

/**
 * For each step that cancels an actor, sends the actor's listed results afterwards: at once, and
 * after each transition that can follow. They are also sent as stale results, before and after
 * the result of the next actor with that id.
 */
export function lateResultPaths(
  search: ExploreModelOptions,
  edges: readonly Edge[],
  { lateResults }: LateResultOptions,
): readonly ModelPath[] {
  if (lateResults === false) return [];
  const { model, events } = search;
  const isRunning = (state: ModelState, result: EventObject) =>
    state.snapshot.status === 'active' && model.canReceive(state, result);
  return edges.flatMap(({ path }) => {
    const [before, last] = [stateBefore(path), path.steps.at(-1)!];
    if (last.lines.length === 0) return [];
    const cancelled = events(before.snapshot).filter((result) => {
      const id = actorEndedBy(result);
      if (id === undefined || id === actorEndedBy(last.event)) return false;
      return (
        isRunning(before, result) && (!isRunning(last, result) || startsActor(before, last, id))
      );
    });
    if (cancelled.length === 0) return [];
    const following = possibleMoves(model, last, events)
      .flatMap((move) => tryMove(last, move) ?? [])
      .filter(({ lines }) => lines.length > 0);
    const late = [path.steps, ...following.map((step) => [...path.steps, step])].flatMap(
      (steps) => {
        const state = steps.at(-1)!;
        return cancelled
          .filter((result) => !isRunning(last, result) && !isRunning(state, result))
          .map((result) => ({ initial: path.initial, steps: [...steps, lateStep(state, result)] }));
      },
    );
    const stale = cancelled.flatMap((result) => stalePaths(search, path, result));
    return [...late, ...stale];
  });
}

function stalePaths(
  search: ExploreModelOptions,
  path: ModelPath,
  result: EventObject,
): ModelPath[] {
  const id = actorEndedBy(result)!;
  const restarted = untilRestart(search, path, id);
  if (restarted === undefined) return [];
  const state = restarted.at(-1)!;
  const overtaken = possibleMoves(search.model, state, search.events)
    .filter((move) => actorEndedBy(move.eventAt(state)) === id)
    .flatMap((move) => tryMove(state, move) ?? [])
    .filter((step) => !startsActor(state, step, id))
    .map((step) => [...restarted, step]);
  const event = { ...result, isStale: true };
  return [restarted, ...overtaken].map((steps) => ({
    initial: path.initial,
    steps: [...steps, lateStep(steps.at(-1)!, event)],
  }));
}
