/**
 * Decides whether a search depends on the clock or on random numbers, which it holds fixed. A chart
 * that only stores or logs them, as in a timestamp or an id, takes the same steps with any values.
 */

import type { AnyStateMachine, AnyStateNode, EventObject } from 'xstate';
import { activeStateNodes } from '../../../machines/xstate/xstateInternals.js';
import { isDescribed } from '../../../properties/search/eventDescriptors.js';
import { type Edge, possibleMoves, type SearchPath } from '../explore.js';
import { createModel } from '../model/createModel.js';
import type { Model, ModelState } from '../model/model.js';
import { ModelPlatform, type PlatformOptions } from '../model/modelPlatform.js';
import type { ModelSearch, SearchOptions } from '../modelSearch.js';
import { stepOf } from '../replay.js';
import { type AuditedModel, tokenPattern } from './auditedModel.js';
import { guardResults } from './guardResults.js';
import { scheduleOf, withZones } from './zones.js';

export type Condition = (snapshot: any) => unknown;

/** A machine, and the options of its search. */
interface Subject {
  readonly machine: AnyStateMachine;
  readonly options: SearchOptions<AnyStateMachine>;
}

/** The least budgets: in visits for other counts, and in steps for other timestamps. */
const budgetMin = 40;

const seeds = Array.from({ length: 32 }, (_, index) => index + 1);

/** Whether a guard of a machine, given the states and events of a search, reads either source. */
export function guardsReadChance({ graph, shortestPaths }: ModelSearch): boolean {
  let hasRead = false;
  new ModelPlatform({ onRead: () => (hasRead = true) }).runStep(0, () => {
    for (const [key, { state }] of shortestPaths)
      guardResults(state, graph.get(key)?.map(({ path }) => path.last!.event) ?? []);
  });
  return hasRead;
}

/**
 * Whether each step takes the same transitions with extreme values, and the conditions agree.
 *
 * Fixed values merge states that others tell apart, as with a counter of late answers. So a twin
 * with extreme values follows the search, and visits a state again with other counts or other
 * timestamps. Each kind has its own budget, so that many timestamps cannot hide a counter.
 */
export function agreesAtExtremes(
  subject: Subject,
  { graph, shortestPaths, search }: ModelSearch,
  conditions: readonly Condition[],
  { sources, untriedTypes }: AuditedModel,
  keyOf: (state: ModelState) => string,
): boolean {
  const agrees = (model: Model): boolean => {
    let spareVisits = budgetMin + graph.size / 8;
    let spareSteps = budgetMin + graph.size / 2;
    const visits: (readonly [string, ModelState])[] = [];
    const shapes = new Map<string, { constants: Set<string>; known: Shape[] }>();
    const arrive = ({ target, path }: Edge, twin: ModelState): boolean => {
      const edges = graph.get(target);
      if (!shapes.has(target))
        shapes.set(target, { constants: new Set(target.match(tokenPattern)), known: [] });
      const { constants, known } = shapes.get(target)!;
      const shape = shapeOf(keyOf(twin), constants);
      const alike = known.filter(({ counts }) => counts === shape.counts);
      const mayVisit = known.length === 0 || (alike.length === 0 ? spareVisits : spareSteps) > 0;
      if (edges && mayVisit && !alike.some(({ stamps }) => stamps === shape.stamps)) {
        if (alike.length > 0) spareSteps -= edges.filter(takesTransition).length;
        else if (known.length > 0) spareVisits--;
        // A later arrival may have a smaller zone than the state that stands for it.
        const { zone } = known.length === 0 ? twin : shortestPaths.get(target)!.state;
        known.push(shape);
        visits.push([target, { ...twin, zone }]);
      }
      const { lines, snapshot } = path.state;
      return (
        lines.join() === twin.lines.join() &&
        conditions.every((condition) => condition(snapshot) === condition(twin.snapshot))
      );
    };
    const [target, path] = shortestPaths.entries().next().value!;
    if (!arrive({ target, path }, model.initialState())) return false;
    for (const [key, twin] of visits) {
      const edges = graph.get(key)!;
      const { state } = shortestPaths.get(key)!;
      const moves = possibleMoves(model, twin, search.events).filter(
        (move) => untriedTypes.get(state)?.includes(move.eventAt(twin).type) !== true,
      );
      if (edges.length !== moves.length) return false;
      for (const [index, edge] of edges.entries()) {
        const move = moves[index]!;
        const wasIgnored = edge.target === key && !takesTransition(edge);
        if (wasIgnored && move.isTimer !== true && !mayHandle(twin, move.eventAt(twin))) continue;
        const next = move.step(twin);
        if ((!wasIgnored || next.lines.length > 0) && !arrive(edge, next)) return false;
      }
    }
    return true;
  };
  const agreesAt = (extreme: 'low' | 'high'): boolean =>
    holdsOn(subject, { extreme }, (model) => agrees(withZones(model)));
  // The clock of the search, which stands still, is the low extreme. A UUID has no extremes.
  return agreesAt('high') && (!sources.has('a random number') || agreesAt('low'));
}

function takesTransition({ path }: Edge): boolean {
  return path.state.lines.length > 0;
}

/** Whether an event may reach a child or a transition. An `always` guard sees every event. */
function mayHandle({ snapshot }: ModelState, { type }: EventObject): boolean {
  const handles = ({ always, transitions }: AnyStateNode): boolean =>
    always !== undefined || isDescribed(type, [...transitions.keys()]);
  return /^(?:xstate|raftchart)\./u.test(type) || activeStateNodes(snapshot).some(handles);
}

/** A twin's key without the values of its stamps: its timestamps, durations and random ids. */
interface Shape {
  /** The key, with 0 for each stamp. */
  readonly counts: string;
  /** Where the stamps are, and which is the greatest, because a guard may compare them. */
  readonly stamps: string;
}

/** A stamp is a long token with digits that is not among the `constants` of the search's key. */
function shapeOf(key: string, constants: ReadonlySet<string>): Shape {
  const offsets: number[] = [];
  let [removed, position, greatest] = [0, 0, ''];
  const counts = key.replace(tokenPattern, (token, offset: number) => {
    if (token.length < 7 || !/\d/u.test(token) || constants.has(token)) return token;
    offsets.push(offset - removed);
    removed += token.length - 1;
    if (token.length === greatest.length ? token > greatest : token.length > greatest.length)
      [position, greatest] = [offsets.length, token];
    return '0';
  });
  return { counts, stamps: `${offsets.join()} ${position}` };
}

/** Whether a failure also happens with other random numbers, and with a clock that advances. */
export function recursWithOtherSeeds(
  subject: Subject,
  path: SearchPath,
  condition: Condition,
): boolean {
  return seeds.every((seed) =>
    holdsOn(subject, { seed }, (model) => {
      let state = model.initialState();
      for (const event of scheduleOf(path)) state = stepOf(model, state, event);
      return state.snapshot.matches(path.state.snapshot.value) && !condition(state.snapshot);
    }),
  );
}

function holdsOn(
  { machine, options }: Subject,
  settings: PlatformOptions,
  test: (model: Model) => boolean,
): boolean {
  const platform = new ModelPlatform(settings);
  const hooks = { platform, allowsCrash: true, sendOutside() {} };
  try {
    return platform.runStep(0, () => test(createModel(machine, options, hooks)));
  } catch {
    options.signal?.throwIfAborted();
    return false; // The machine has left the path, so one of its events cannot happen.
  }
}
