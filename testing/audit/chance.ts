/**
 * Decides whether a search depends on the clock or on random numbers, which it holds fixed. A chart
 * that only stores or logs them, as in a timestamp or an id, takes the same steps with any values.
 */
import type { AnyStateMachine } from 'xstate';
import { evaluateGuard } from '../../machines/xstateInternals.js';
import { type Edge, possibleMoves, type SearchPath } from '../explore.js';
import { createModel } from '../model/createModel.js';
import { type Model, type ModelState, statesIn, transitionsOf } from '../model/model.js';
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

/**
 * Whether each step takes the same transitions with extreme values, and the conditions agree.
 *
 * Fixed values merge states that others tell apart, as with a counter of late answers. So two twins
 * with different extreme values follow the search, and visit a state again for each new shape.
 * A sum of durations has ever new shapes, so the number of such visits is limited.
 */
export function agreesAtExtremes(
  subject: Subject,
  { graph, shortestPaths, search }: ModelSearch,
  conditions: readonly Condition[],
  sources: ReadonlySet<string>,
  keyOf: (state: ModelState) => string,
): boolean {
  const revisitsMax = 200 + graph.size / 2;
  const agrees = (models: Model[]): boolean => {
    const [model, otherModel] = models as [Model, Model];
    const visits = new Map<string, readonly [string, ModelState, ModelState]>();
    const arrivals = new Set<string>();
    const visited = new Set<string>();
    const arrive = ({ target, path }: Edge, twin: ModelState, step: () => ModelState): boolean => {
      const mayVisit = !visited.has(target) || visits.size < visited.size + revisitsMax;
      const text = mayVisit && graph.has(target) && keyOf(twin);
      if (text !== false && !arrivals.has(target + text)) {
        arrivals.add(target + text);
        visited.add(target);
        const other = step();
        const id = target + shapeOf([text, keyOf(other)]);
        if (!visits.has(id)) visits.set(id, [target, twin, other]);
      }
      const { lines, snapshot } = path.state;
      return (
        lines.join() === twin.lines.join() &&
        conditions.every((condition) => condition(snapshot) === condition(twin.snapshot))
      );
    };
    const [target, path] = shortestPaths.entries().next().value!;
    if (!arrive({ target, path }, model.initialState(), () => otherModel.initialState()))
      return false;
    for (const [key, twin, other] of visits.values()) {
      const edges = graph.get(key)!;
      const moves = possibleMoves(model, twin, search.events);
      const otherMoves = possibleMoves(otherModel, other, search.events);
      if (edges.length !== moves.length) return false;
      for (const [index, edge] of edges.entries())
        if (!arrive(edge, moves[index]!.step(twin), () => otherMoves[index]!.step(other)))
          return false;
    }
    return true;
  };
  const agreesAt = (extreme: 'low' | 'high'): boolean =>
    holdsOn(subject, [{ extreme }, { extreme, seed: 1 }], agrees);
  // The clock of the search, which stands still, is the low extreme.
  return agreesAt('high') && (!sources.has('a random number') || agreesAt('low'));
}

/** Matches a string, a number, a word or any other character of a state's key. */
const tokenPattern = /"(?:\\.|[^"\\])*"|[\w.+-]+|./gu;

/**
 * Returns what the keys of two twins share. The values that differ are timestamps and random ids.
 * Of those it keeps only which is the greatest, because a guard may compare them.
 */
function shapeOf(keys: readonly string[]): string {
  const [own = [], other = []] = keys.map((key): string[] => key.match(tokenPattern) ?? []);
  if (own.length !== other.length) return keys.join();
  const stamps = own.filter((token, index) => token !== other[index]);
  const greatest = stamps.sort().at(-1);
  return own
    .map((token, index) => (token === other[index] ? token : `?${token === greatest}`))
    .join();
}

/** Whether a failure also happens with other random numbers, and with a clock that advances. */
export function recursWithOtherSeeds(
  subject: Subject,
  path: SearchPath,
  condition: Condition,
): boolean {
  return seeds.every((seed) =>
    holdsOn(subject, [{ seed }], ([model]) => {
      let state = model!.initialState();
      for (const event of replayOf(path)) state = stepOf(model!, state, event);
      return state.snapshot.matches(path.state.snapshot.value) && !condition(state.snapshot);
    }),
  );
}

function holdsOn(
  { machine, options }: Subject,
  settings: readonly PlatformOptions[],
  test: (models: Model[]) => boolean,
): boolean {
  const platforms = settings.map((item) => new ModelPlatform(item));
  const modelOn = (platform: ModelPlatform): Model =>
    createModel(machine, options, { platform, allowsCrash: true, sendOutside() {} });
  try {
    return platforms[0]!.runStep(0, () => test(platforms.map(modelOn)));
  } catch {
    options.signal?.throwIfAborted();
    return false; // The machine has left the path, so one of its events cannot happen.
  }
}
