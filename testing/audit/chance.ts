/**
 * Decides whether a search depends on the clock or on random numbers, which it holds fixed. A chart
 * that only stores or logs them, as in a timestamp or an id, takes the same steps with any values.
 */
import type { AnyStateMachine } from 'xstate';
import { evaluateGuard } from '../../machines/xstateInternals.js';
import { possibleMoves, type SearchPath } from '../explore.js';
import { createModel } from '../model/createModel.js';
import { type Model, statesIn, transitionsOf } from '../model/model.js';
import { ModelPlatform, type PlatformOptions } from '../model/modelPlatform.js';
import type { ModelSearch, SearchOptions } from '../modelSearch.js';
import { replayOf, stepOf } from '../replay.js';

export type Condition = (snapshot: any) => unknown;

/** A machine, and the options of its search. */
interface Subject {
  readonly machine: AnyStateMachine;
  readonly options: SearchOptions<AnyStateMachine>;
}

const seeds = Array.from({ length: 32 }, (_, index) => index + 1);

/** Whether a guard of a machine, given the states and events of a search, reads either source. */
export function guardsReadChance({ graph, shortestPaths }: ModelSearch): boolean {
  let hasRead = false;
  const guarded = new Map<AnyStateMachine, ReturnType<typeof transitionsOf>>();
  new ModelPlatform({ onRead: () => (hasRead = true) }).runStep(0, () => {
    for (const [key, { state }] of shortestPaths)
      for (const snapshot of [state.snapshot, ...(state.children ?? [])]) {
        const { machine } = snapshot;
        if (!guarded.has(machine))
          guarded.set(
            machine,
            statesIn(machine.root)
              .flatMap(transitionsOf)
              .filter(({ guard }) => guard !== undefined),
          );
        const events = graph.get(key)!.map(({ path }) => path.last!.event);
        for (const { guard, eventType } of guarded.get(machine)!) {
          const own = events.filter(({ type }) => type === eventType);
          for (const event of own.length > 0 ? own : [{ type: eventType }])
            try {
              evaluateGuard(guard, snapshot, event);
            } catch {
              // The guard belongs to another state, and needs data that this one lacks.
            }
        }
      }
  });
  return hasRead;
}

/** Whether each step takes the same transitions with extreme values, and the conditions agree. */
export function agreesAtExtremes(
  subject: Subject,
  { graph, shortestPaths, search }: ModelSearch,
  conditions: readonly Condition[],
  sources: ReadonlySet<string>,
): boolean {
  const agrees = (model: Model): boolean => {
    const [start] = shortestPaths.values();
    const twins = new Map([[start!, model.initialState()]]);
    for (const [key, path] of shortestPaths) {
      const twin = twins.get(path);
      if (twin === undefined) return false;
      const [edges, moves] = [graph.get(key)!, possibleMoves(model, twin, search.events)];
      if (edges.length !== moves.length) return false;
      for (const [index, edge] of edges.entries()) twins.set(edge.path, moves[index]!.step(twin));
    }
    return [...twins].every(
      ([{ state }, twin]) =>
        state.lines.join() === twin.lines.join() &&
        conditions.every((condition) => condition(state.snapshot) === condition(twin.snapshot)),
    );
  };
  // The clock of the search, which stands still, is the low extreme.
  const low = sources.has('a random number') ? [{ extreme: 'low' } as const] : [];
  return holdsOn(subject, [{ extreme: 'high' }, ...low], agrees);
}

/** Whether a failure also happens with other random numbers, and with a clock that advances. */
export function recursWithOtherSeeds(
  subject: Subject,
  path: SearchPath,
  condition: Condition,
): boolean {
  return holdsOn(
    subject,
    seeds.map((seed) => ({ seed })),
    (model) => {
      let state = model.initialState();
      for (const event of replayOf(path)) state = stepOf(model, state, event);
      return state.snapshot.matches(path.state.snapshot.value) && !condition(state.snapshot);
    },
  );
}

function holdsOn(
  { machine, options }: Subject,
  platforms: readonly PlatformOptions[],
  test: (model: Model) => boolean,
): boolean {
  try {
    return platforms.every((settings) => {
      const platform = new ModelPlatform(settings);
      const hooks = { platform, allowsCrash: true, sendOutside() {} };
      return platform.runStep(0, () => test(createModel(machine, options, hooks)));
    });
  } catch {
    options.signal?.throwIfAborted();
    return false; // The machine has left the path, so one of its events cannot happen.
  }
}
