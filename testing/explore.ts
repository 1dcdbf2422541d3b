/**
 * Breadth-first exploration of a machine's states, with the shortest path to each. States that the
 * `abstract` option maps to the same key count as one, represented by the first that is found.
 * Every path can be replayed: its snapshots come from stepping the machine along exactly that path.
 *
 * `xstate/graph` has a similar search, but when states share a key, its paths splice states from
 * different histories and cannot be replayed. It also skips eventless transitions and does not
 * report which transitions a step took.
 */
import type { AnyMachineSnapshot, EventObject } from 'xstate';
import { eventsText, messageOf } from './formatState.js';
import { clockBeforeNextTimer, type Model, type ModelState } from './model.js';

/** An event and the state that it leads to. */
export interface PathStep extends ModelState {
  readonly event: EventObject;
  /** Whether a timer sent the event. */
  readonly isTimer?: boolean;
  /** Whether the event is the result of a cancelled actor, which must change nothing. */
  readonly isLate?: boolean;
}

/** A sequence of steps from the initial state. */
export interface ModelPath {
  readonly initial: ModelState;
  readonly steps: readonly PathStep[];
}

/** One move from an explored state. */
export interface Edge {
  /** The shortest path that ends with the move. */
  readonly path: ModelPath;
  /** The key of the state that the move leads to. */
  readonly target: string;
}

export interface ExploredPaths {
  /** The edges of each explored state, by its key, in the order of `possibleMoves`. */
  readonly graph: ReadonlyMap<string, readonly Edge[]>;
  readonly states: number;
  /** The test paths. Together they send every event in every state. None is a prefix of another. */
  readonly paths: readonly ModelPath[];
  /** Whether some states were left unexplored because `limit` was reached. */
  readonly isTruncated: boolean;
}

export interface ExploreModelOptions {
  readonly model: Model;
  readonly events: (snapshot: AnyMachineSnapshot) => readonly EventObject[];
  /** Maps a state to a key. States with the same key and the same timers count as one state. */
  readonly keyOf: (state: ModelState) => string;
  readonly limit: number;
}

/** Returns the key that identifies a state in the search. */
export function searchKey(state: ModelState, { keyOf }: ExploreModelOptions): string {
  return [keyOf(state), ...state.clock.timers.map(({ event }) => event.type)].join(' ');
}

export function exploreModel(options: ExploreModelOptions): ExploredPaths {
  const { model, events, limit } = options;
  const stateKey = (state: ModelState) => searchKey(state, options);
  const graph = new Map<string, Edge[]>();
  const initial = model.initialState();
  const visited = new Set([stateKey(initial)]);
  const queue: (readonly PathStep[])[] = [[]];
  const paths: ModelPath[] = [];
  let isTruncated = false;
  for (let queueIndex = 0; queueIndex < queue.length; queueIndex++) {
    const steps = queue[queueIndex]!;
    const moves = possibleMoves(model, steps.at(-1) ?? initial, events);
    const edges: Edge[] = [];
    graph.set(stateKey(steps.at(-1) ?? initial), edges);
    for (const move of moves) {
      const extendedPath = appendStep(steps, initial, move);
      const isKnown = (last: PathStep) => visited.has(stateKey(last));
      const target = stateKey(extendedPath.at(-1)!);
      edges.push({ path: { initial, steps: extendedPath }, target });
      const repeated = visited.has(target)
        ? repeatUntilNewState(extendedPath, move, isKnown)
        : undefined;
      const path = repeated ?? extendedPath;
      const pathEndKey = repeated === undefined ? target : stateKey(repeated.at(-1)!);
      const isNew = !visited.has(pathEndKey);
      if (isNew && visited.size < limit) {
        visited.add(pathEndKey);
        queue.push(path);
        continue;
      }
      if (isNew) isTruncated = true;
      paths.push({ initial, steps: path });
    }
    // Add a path only for a state without successors. The path to any other state is a prefix of
    // the paths to its successors.
    if (moves.length === 0) paths.push({ initial, steps });
  }
  return { graph, states: visited.size, paths, isTruncated };
}

/** A possible next step: sending an event, or firing the next timer. */
export interface Move {
  readonly isTimer?: boolean;
  readonly eventAt: (before: ModelState) => EventObject;
  readonly step: (before: ModelState) => ModelState;
}

/** Returns the moves that are possible in a state: each event, and the next timer. */
export function possibleMoves(
  model: Model,
  state: ModelState,
  events: ExploreModelOptions['events'],
): readonly Move[] {
  const { snapshot, clock } = state;
  if (snapshot.status !== 'active') return [];
  const moves: Move[] = events(snapshot)
    .filter((event) => model.canReceive(state, event))
    .map((event) => eventMove(model, event));
  const fireTimerMove: Move = {
    isTimer: true,
    eventAt: (before) => before.clock.timers[0]!.event,
    step: (before) => model.fireNextTimer(before),
  };
  return clock.timers.length === 0 ? moves : [...moves, fireTimerMove];
}

/** The maximum number of times that `repeatUntilNewState` repeats a move. */
const repeatsMax = 10_000;

/**
 * Tries to reach a timer that the search would never fire. That happens if an event keeps
 * restarting an earlier timer, so that the search always returns to a known state. This function
 * repeats the event, each time as late as possible, until another timer is due next. Returns
 * undefined if that reaches no new state.
 */
function repeatUntilNewState(
  path: readonly PathStep[],
  move: Move,
  isKnown: (last: PathStep) => boolean,
): readonly PathStep[] | undefined {
  const extendedPath = [...path];
  for (let repeat = 0; repeat < repeatsMax; repeat++) {
    const last = extendedPath.at(-1)!;
    const [first, ...laterTimers] = last.clock.timers;
    if (first === undefined || laterTimers.length === 0 || last.snapshot.status !== 'active') {
      return undefined;
    }
    const stateAfterWait = { ...last, clock: clockBeforeNextTimer(last.clock) };
    const next = appendStep([], stateAfterWait, move)[0]!;
    if (next.clock.nowMs <= last.clock.nowMs) return undefined;
    if (!laterTimers.some((timer) => next.clock.timers.includes(timer))) return undefined;
    extendedPath.push(next);
    if (!isKnown(next)) return extendedPath;
  }
  return undefined;
}

/** Takes a move that the search did not take. Returns undefined if the machine refuses it. */
export function tryMove(before: ModelState, move: Move): PathStep | undefined {
  try {
    return appendStep([], before, move)[0];
  } catch {
    return undefined;
  }
}

export function eventMove(model: Model, event: EventObject): Move {
  return { eventAt: () => event, step: (before) => model.step(before, event) };
}

function appendStep(steps: readonly PathStep[], initial: ModelState, move: Move): PathStep[] {
  const before = steps.at(-1) ?? initial;
  const event = move.eventAt(before);
  try {
    return [...steps, { ...move.step(before), event, isTimer: move.isTimer === true }];
  } catch (cause) {
    const events = eventsText([...steps.map((step) => step.event), event]);
    throw new Error(`the machine threw after ${events}: ${messageOf(cause)}`, { cause });
  }
}
