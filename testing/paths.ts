/**
 * Generates test paths that send every event in every reachable state of a machine. Each path is
 * replayed on a fresh system, which is compared with the machine after each event.
 */
import type {
  AnyMachineSnapshot,
  AnyStateMachine,
  EventFromLogic,
  EventObject,
  InputFrom,
  SnapshotFrom,
} from 'xstate';
import { type ChildrenOptions, createModel } from './createModel.js';
import { type ExploredPaths, exploreModel, type ModelPath } from './explore.js';
import { eventsText, historyText, stateText } from './formatState.js';
import type { Model, ModelState } from './model.js';
import { PathFailed } from './pathFailedError.js';
import type { Sut } from './systemUnderTest.js';
import { hasTimers, movesWithWaits, replayTimed, type TimingOptions } from './timedPaths.js';

export interface PathOptions<
  M extends AnyStateMachine,
  E extends readonly EventFromLogic<M>[] = readonly EventFromLogic<M>[],
> extends TimingOptions,
    ChildrenOptions {
  /** Returns the events to try in a state. The state's timers are tried automatically. */
  events(snapshot: SnapshotFrom<M>): E;
  /**
   * Maps a state to a key (default: its value and context as JSON). States with the same key count
   * as one. Use this to make the number of states finite if the context has an unbounded counter.
   */
  abstract?(snapshot: SnapshotFrom<M>): string;
  /**
   * Selects which paths are generated. With `events` (the default), every event is sent in every
   * state. With `lines`, only enough paths are kept to take each transition once. Use `lines` for
   * machines with many states.
   */
  readonly cover?: 'events' | 'lines';
  /** Maximum number of states to visit (default 500). */
  readonly limit?: number;
  /** The machine's input. */
  readonly input?: InputFrom<M>;
  /** The state in which the machine and the system start, if not the machine's initial state. */
  readonly from?: SnapshotFrom<M>;
}

export interface Path<M extends AnyStateMachine> {
  /** The path's events and final state, as in `coin → push: locked`. */
  readonly description: string;
  /** Replays the path on `sut`. Rejects with {@link PathFailed}. */
  readonly test: (sut: Sut<M>) => Promise<void>;
}

const defaultStateLimit = 500;

/** Returns the paths of a machine, in a form that `it.each` accepts. */
export function paths<M extends AnyStateMachine, const E extends readonly EventFromLogic<M>[]>(
  machine: M,
  options: PathOptions<NoInfer<M>, E>,
): readonly Path<M>[] {
  const model = createModel(machine, options);
  const selected = selectPaths(model, options).paths;
  const untimedPaths = selected.map(
    (path): Path<M> => ({
      description: describePath(path),
      test: (sut) => replayPath(path, sut as unknown as Sut<AnyStateMachine>),
    }),
  );
  return [...untimedPaths, ...pathsWithWaits(model, selected, options)];
}

/** Explores the model and selects the paths that `options.cover` asks for. */
export function selectPaths<M extends AnyStateMachine>(
  model: Model,
  options: PathOptions<M>,
): ExploredPaths {
  const { limit = defaultStateLimit, cover = 'events' } = options;
  if (!(Number.isSafeInteger(limit) && limit >= 1)) {
    throw new RangeError(`limit: ${limit} is not a positive integer`);
  }
  const events = (snapshot: AnyMachineSnapshot) => options.events(snapshot as never);
  const explored = exploreModel({ model, events, keyOf: stateKeyFunction(options), limit });
  return cover === 'events'
    ? explored
    : { ...explored, paths: pathsCoveringTransitions(explored.paths) };
}

/** Returns the function that decides which states count as one. */
function stateKeyFunction<M extends AnyStateMachine>(
  options: PathOptions<M>,
): (state: ModelState) => string {
  const childText = (child: AnyMachineSnapshot) =>
    options.abstract === undefined ? stateText(child) : JSON.stringify(child.value);
  return ({ snapshot, children = [] }) =>
    [
      options.abstract?.(snapshot as never) ?? stateText(snapshot),
      historyText(snapshot),
      ...children.map((child) => childText(child) + historyText(child)),
    ].join(' ');
}

/** For each path that involves a timer, returns a variant in which time passes between events. */
export function pathsWithWaits<M extends AnyStateMachine>(
  model: Model,
  untimedPaths: readonly ModelPath[],
  options: PathOptions<M>,
): readonly Path<M>[] {
  if (options.timing === false) return [];
  const pathsWithTimers = untimedPaths.filter(({ initial, steps }) =>
    hasTimers([initial, ...steps]),
  );
  return pathsWithTimers.map((path) => ({
    description: `${describePath(path)}, slowly`,
    async test(sut) {
      const moves = movesWithWaits(path.steps, stateKeyFunction(options));
      await replayTimed(model, moves, sut as unknown as Sut<AnyStateMachine>, options);
    },
  }));
}

/** Keeps a path only if it takes a transition that no earlier path takes. */
function pathsCoveringTransitions(candidates: readonly ModelPath[]): readonly ModelPath[] {
  const takenTransitions = new Set<string>();
  return candidates.filter(({ initial, steps }) => {
    const countBefore = takenTransitions.size;
    for (const { lines } of [initial, ...steps])
      for (const transition of lines) takenTransitions.add(transition);
    return takenTransitions.size > countBefore;
  });
}

/** Replays a path on a system, and compares the system with the machine after each step. */
export async function replayPath(path: ModelPath, sut: Sut<AnyStateMachine>): Promise<void> {
  const sentEvents: EventObject[] = [];
  try {
    await sut.check(path.initial.snapshot);
    let { nowMs } = path.initial.clock;
    for (const { event, snapshot, clock } of path.steps) {
      sentEvents.push(event);
      await sut.send(event as never, { afterMs: clock.nowMs - nowMs });
      nowMs = clock.nowMs;
      await sut.check(snapshot);
    }
  } catch (cause) {
    throw new PathFailed(sentEvents, cause);
  } finally {
    await sut.stop?.();
  }
}

function describePath({ initial, steps }: ModelPath): string {
  const { value } = (steps.at(-1) ?? initial).snapshot;
  const finalState = typeof value === 'string' ? value : JSON.stringify(value);
  return steps.length === 0
    ? finalState
    : `${eventsText(steps.map(({ event }) => event))}: ${finalState}`;
}
