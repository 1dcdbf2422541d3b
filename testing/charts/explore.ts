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
import { withVirtualGlobals } from '../../properties/protocols/virtualGlobals.js';
import { eventsText, messageOf } from './formatState.js';
import { canBeNext, clockBeforeNextTimer, type Model, type ModelState } from './model/model.js';

/** An event and the state that it leads to. */
export interface PathStep extends ModelState {
  readonly event: EventObject;
  /** Whether a timer sent the event. */
  readonly isTimer?: boolean;
  /** Whether the event is the result of a cancelled actor, which must change nothing. */
  readonly isLate?: boolean;
  /** For a boundary value, the two listed events between which it lies. */
  readonly between?: readonly EventObject[] | undefined;
}

/** A sequence of steps from the initial state. */
export interface ModelPath {
  readonly initial: ModelState;
  readonly steps: readonly PathStep[];
}

/** A path that shares its prefix with others, so that a deep search needs little memory. */
export class SearchPath implements ModelPath {
  readonly initial: ModelState;
  readonly previous: SearchPath | undefined;
  readonly last: PathStep | undefined;
  readonly length: number;
  #steps: readonly PathStep[] | undefined;

  constructor(initial: ModelState, previous?: SearchPath, last?: PathStep) {
    this.initial = initial;
    this.previous = previous;
    this.last = last;
    this.length = previous === undefined ? 0 : previous.length + 1;
  }

  get state(): ModelState {
    return this.last ?? this.initial;
  }

  get steps(): readonly PathStep[] {
    return (this.#steps ??= stepsOf(this));
  }

  /** Appends a move, taken from the state `before`. An error of the machine names the path. */
  extendedBy(move: Move, before = this.state): SearchPath {
    try {
      return new SearchPath(this.initial, this, takeMove(before, move));
    } catch (cause) {
      const events = eventsText([...this.steps.map((step) => step.event), move.eventAt(before)]);
      throw new Error(`the machine threw after ${events}: ${messageOf(cause)}`, { cause });
    }
  }
}

function stepsOf(end: SearchPath): PathStep[] {
  const steps: PathStep[] = [];
  for (let path = end; path.last !== undefined; path = path.previous!) steps.push(path.last);
  return steps.toReversed();
}

/** One move from an explored state. */
export interface Edge {
  /** The shortest path that ends with the move. */
  readonly path: SearchPath;
  /** The key of the state that the move leads to. */
  readonly target: string;
}

export interface ExploredPaths {
  /** The edges of each explored state, by its key, in the order of `possibleMoves`. */
  readonly graph: ReadonlyMap<string, readonly Edge[]>;
  /** The shortest path to each state, by its key. A truncated `graph` may lack some of them. */
  readonly shortestPaths: ReadonlyMap<string, SearchPath>;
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
  /** Tells apart states with the same key. They count as one for `limit`. */
  readonly variantOf?: ((state: ModelState) => string) | undefined;
  /** Extends the key of a state by its zone. */
  readonly withZone?: ((key: string, state: ModelState) => string) | undefined;
  readonly limit: number;
  /** Estimates the memory that a step occupies. With it, the search also bounds its memory. */
  readonly bytesOf?: ((step: PathStep, key: string) => number) | undefined;
}

/** Returns the key that identifies a state in the search. */
export function searchKey(state: ModelState, { keyOf }: ExploreModelOptions): string {
  return state.clock.timers.reduce((key, { event }) => `${key} ${event.type}`, keyOf(state));
}

/** The most variants that a search explores for each state of its limit. */
const variantsMax = 10;

/** The memory of a search with `bytesOf`, for each state of its limit, and at least. */
const bytesPerState = 40_000;
const bytesMin = 10_000 * bytesPerState;
/** A search that has reached its limit goes on only while it has used less than this share. */
const truncatedShare = 0.25;

/** `onState` is called for each state, before the search asks for its events. */
export function exploreModel(
  options: ExploreModelOptions,
  onState?: (state: ModelState) => void,
): ExploredPaths {
  const { model, events, limit, withZone = (key) => key } = options;
  const stateKey = (state: ModelState) =>
    withZone(searchKey(state, options) + (options.variantOf?.(state) ?? ''), state);
  const countsVariants = options.variantOf === undefined || options.withZone !== undefined;
  const graph = new Map<string, Edge[]>();
  const start = new SearchPath(model.initialState());
  // The map is also the queue, because iteration visits the entries that are added meanwhile.
  const shortestPaths = new Map([[stateKey(start.state), start]]);
  const counted = new Set([
    countsVariants ? stateKey(start.state) : searchKey(start.state, options),
  ]);
  const isKnown = (last: PathStep) => shortestPaths.has(stateKey(last));
  const paths: ModelPath[] = [];
  let isTruncated = false;
  const bytesMax = Math.max(bytesMin, limit * bytesPerState);
  let bytes = 0;
  const visit = (prefix: SearchPath, key: string): void => {
    if (bytes > bytesMax * (isTruncated ? truncatedShare : 1)) {
      isTruncated = true;
      return;
    }
    onState?.(prefix.state);
    const moves = possibleMoves(model, prefix.state, events);
    const edges: Edge[] = [];
    graph.set(key, edges);
    for (const move of moves) {
      const extendedPath = prefix.extendedBy(move);
      const target = stateKey(extendedPath.state);
      edges.push({ path: extendedPath, target });
      bytes += options.bytesOf?.(extendedPath.last!, target) ?? 0;
      const repeated =
        shortestPaths.has(target) && prefix.state.zone === undefined
          ? repeatUntilNewState(model, extendedPath, move, isKnown)
          : undefined;
      const path = repeated ?? extendedPath;
      const pathEndKey = repeated === undefined ? target : stateKey(repeated.state);
      const isNew = !shortestPaths.has(pathEndKey);
      const countedKey = isNew && !countsVariants ? searchKey(path.state, options) : pathEndKey;
      const hasRoom = counted.size < limit || (counted.has(countedKey) && !isTruncated);
      if (isNew && hasRoom && shortestPaths.size < limit * variantsMax) {
        counted.add(countedKey);
        shortestPaths.set(pathEndKey, path);
        continue;
      }
      if (isNew) isTruncated = true;
      paths.push(path);
    }
    // Add a path only for a state without successors. The path to any other state is a prefix of
    // the paths to its successors.
    if (moves.length === 0) paths.push(prefix);
  };
  withVirtualGlobals(undefined, () => shortestPaths.forEach(visit));
  return { graph, shortestPaths, states: counted.size, paths, isTruncated };
}

/** A possible next step: sending an event, or firing the next timer. */
export interface Move {
  readonly isTimer?: boolean;
  readonly eventAt: (before: ModelState) => EventObject;
  readonly step: (before: ModelState) => ModelState;
}

/** Returns the moves that are possible in a state: each event, and each timer that can be next. */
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
  for (const index of clock.timers.keys())
    if (canBeNext(state, index))
      moves.push({
        isTimer: true,
        eventAt: (before) => before.clock.timers[index]!.event,
        step: (before) => model.fireNextTimer(before, index),
      });
  return moves;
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
  model: Model,
  path: SearchPath,
  move: Move,
  isKnown: (last: PathStep) => boolean,
): SearchPath | undefined {
  let extendedPath = path;
  for (let repeat = 0; repeat < repeatsMax; repeat++) {
    const last = extendedPath.state;
    const [first, ...laterTimers] = last.clock.timers;
    if (first === undefined || laterTimers.length === 0 || last.snapshot.status !== 'active') {
      return undefined;
    }
    if (move.isTimer !== true && !model.canReceive(last, move.eventAt(last))) return undefined;
    const stateAfterWait = { ...last, clock: clockBeforeNextTimer(last.clock) };
    extendedPath = extendedPath.extendedBy(move, stateAfterWait);
    const next = extendedPath.last!;
    if (next.clock.nowMs <= last.clock.nowMs) return undefined;
    if (!laterTimers.some((timer) => next.clock.timers.includes(timer))) return undefined;
    if (!isKnown(next)) return extendedPath;
  }
  return undefined;
}

/** Takes a move that the search did not take. Returns undefined if the machine refuses it. */
export function tryMove(before: ModelState, move: Move): PathStep | undefined {
  try {
    return takeMove(before, move);
  } catch {
    return undefined;
  }
}

export function eventMove(model: Model, event: EventObject): Move {
  return { eventAt: () => event, step: (before) => model.step(before, event) };
}

function takeMove(before: ModelState, move: Move): PathStep {
  // In V8, a spread that adds fields is several times slower.
  return Object.assign({}, move.step(before), {
    event: move.eventAt(before),
    isTimer: move.isTimer === true,
  });
}
