/**
 * Overlapping timers, as in a timed automaton (Bengtsson and Yi, "Timed Automata: Semantics,
 * Algorithms and Tools"). An event may arrive at any moment, so a state has no single time. It has
 * a zone: bounds on the differences between the present and the deadlines of its timers.
 *
 * For example, a pause of 1 s that starts within a deadline of 30 s ends at most 29 s before that
 * deadline, and at most 1 s after it. Either timer can therefore be the next.
 *
 * Times are whole milliseconds, a step takes no time, and the older timer wins a tie.
 */
import type { EventObject } from 'xstate';
import type { Edge, ExploredPaths, SearchPath } from '../explore.js';
import type { Model, ModelState } from '../model/model.js';
import { waitOf } from '../systemUnderTest.js';

/** `zone[i][j]` is the greatest `t[i] - t[j]`. `t[0]` is the present, and the deadlines follow. */
export type Zone = readonly (readonly number[])[];

/** Says that `t[i] - t[j] <= max`. */
type Bound = readonly [i: number, j: number, max: number];

/** Stands for a delay of any length. No real delay has this value: it overflows `setTimeout`. */
export const anyDelayMs = 2 ** 31 + 0.5;

/**
 * Gives each state of a model a zone, and keeps its timers in the order in which they started.
 * Calls `onOverlap` when the delays alone do not decide which of a state's timers expires first.
 */
export function withZones(model: Model, onOverlap?: () => void): Model {
  const advance = (before: ModelState | undefined, state: ModelState, fired = -1): ModelState => {
    if (state.clock === before?.clock) return Object.assign(state, { zone: before.zone, fired });
    const kept = before?.clock.timers.filter((timer) => state.clock.timers.includes(timer)) ?? [];
    const added = state.clock.timers.filter((timer) => !kept.includes(timer));
    const timers = [...kept, ...added];
    const startsBesideOlder = added.length > 0 && kept.length > 0;
    const hasUnknownDelay = added.some(({ delayMs }) => delayMs === anyDelayMs);
    if (startsBesideOlder || (hasUnknownDelay && timers.length > 1)) onOverlap?.();
    Object.assign(state, { clock: { ...state.clock, timers }, fired });
    const { bounds, to } = relationOf(before, state);
    return Object.assign(state, { zone: solve([...bounds, ...boundsOf(before?.zone ?? [])], to) });
  };
  return {
    get lines() {
      return model.lines;
    },
    initialState: () => advance(undefined, model.initialState()),
    canReceive: (state, event) => model.canReceive(state, event),
    step: (state, event) => advance(state, model.step(state, event)),
    fireNextTimer(state, index = 0) {
      // The inner model always fires its first timer.
      const { clock } = state;
      const timers = [clock.timers[index]!, ...clock.timers.toSpliced(index, 1)];
      return advance(state, model.fireNextTimer({ ...state, clock: { ...clock, timers } }), index);
    },
  };
}

/** Returns a function that extends a state's key by the first known zone that contains its own. */
export function zoneKeys(): (key: string, state: ModelState) => string {
  const zonesByKey = new Map<string, Float64Array[]>();
  return (key, { zone = [] }) => {
    const known = zonesByKey.get(key) ?? zonesByKey.set(key, []).get(key)!;
    const own = Float64Array.from(zone.flat());
    // A state can have thousands of zones, so these loops avoid callbacks.
    for (let index = 0; index < known.length; index++) {
      let cell = 0;
      while (cell < own.length && own[cell]! <= known[index]![cell]!) cell++;
      if (cell === own.length) return `${key} ${index}`;
    }
    return `${key} ${known.push(own) - 1}`;
  };
}

/**
 * Returns the bounds that a step puts on its times, of which there are `size`. They are numbered in
 * this order: the times of the zone before the step, the `moment` of the step, the present after
 * the step, and the deadlines of its new timers. `to` lists the times of the zone after the step.
 */
function relationOf(before: ModelState | undefined, { clock, fired = -1 }: ModelState) {
  const older = before?.clock.timers ?? [];
  const moment = older.length + 1;
  const present = moment + 1;
  const to = [present];
  let size = present + 1;
  const bounds: Bound[] = [
    [0, moment, 0],
    [moment, present, 0],
    // No timer is overdue. A timer that is older than the fired one would have won a tie.
    ...older.map((_, index): Bound => [moment, index + 1, index < fired ? -1 : 0]),
  ];
  // A timer fires exactly at its deadline.
  if (fired >= 0) bounds.push([fired + 1, moment, 0]);
  for (const timer of clock.timers) {
    const isNew = !older.includes(timer);
    const due = isNew ? size++ : older.indexOf(timer) + 1;
    // The upper limit keeps sums of delays exact, even if a delay is `Infinity`.
    const ms = Math.min(Math.max(Math.trunc(timer.delayMs) || 0, 0), 2 ** 40);
    to.push(due);
    bounds.push([present, due, 0]);
    if (isNew && timer.delayMs !== anyDelayMs) bounds.push([due, moment, ms], [moment, due, -ms]);
  }
  return { bounds, moment, size, to };
}

/** Returns the bounds of a zone whose times are at the positions `at`. */
function boundsOf(zone: Zone, at = [...zone.keys()]): Bound[] {
  return zone.flatMap((row, i) => row.map((max, j): Bound => [at[i]!, at[j]!, max]));
}

/** Returns the zone of the times `at` (Floyd-Warshall), or undefined if the bounds conflict. */
function solve(bounds: readonly Bound[], at: readonly number[]): Zone | undefined {
  const times = [...Array(bounds.reduce((size, [i, j]) => Math.max(size, i + 1, j + 1), 0)).keys()];
  const rows = times.map((i) => times.map((j) => (i === j ? 0 : Infinity)));
  for (const [i, j, max] of bounds) rows[i]![j] = Math.min(rows[i]![j]!, max);
  for (const k of times)
    for (const row of rows)
      for (const j of times) row[j] = Math.min(row[j]!, row[k]! + rows[k]![j]!);
  return times.some((i) => rows[i]![i]! < 0)
    ? undefined
    : at.map((i) => at.map((j) => rows[i]![j]!));
}

/** Returns the parts of `zone` that are outside `other`, or undefined if the two are disjoint. */
function subtract(zone: Zone, other: Zone): Zone[] | undefined {
  const [own, at] = [boundsOf(zone), [...zone.keys()]];
  const cuts = boundsOf(other).filter(([i, j, max]) => max < zone[i]![j]!);
  if (solve([...own, ...cuts], at) === undefined) return undefined;
  return cuts
    .map(([i, j, max], index) => solve([...own, ...cuts.slice(0, index), [j, i, -max - 1]], at))
    .filter((part) => part !== undefined);
}

/** The most zones that `timesThatMiss` follows backwards, besides one for each state. */
const backwardZonesMax = 50_000;

/**
 * Finds the states in which it can be too early or too late to reach any of `goals`, and returns
 * each with a zone of such times. The graph alone does not show them, because it has an edge even
 * if the step is possible at only one time. Returns undefined after `backwardZonesMax` zones.
 *
 * The search goes backwards from the goals. `missing` holds each state's times that are not known
 * to reach a goal, and `reaching` is the queue of the zones that are known to reach one.
 */
export function timesThatMiss(
  { graph, shortestPaths }: ExploredPaths,
  goals: readonly string[],
): { path: SearchPath; times: Zone }[] | undefined {
  const missing = new Map([...shortestPaths].map(([key, { state }]) => [key, [state.zone!]]));
  const incoming = new Map<string, (readonly [string, Edge])[]>();
  const reaching: (readonly [string, Zone])[] = [];
  for (const key of goals) missing.delete(key);
  /** Removes from `missing` the times of `source` at which its edge can lead into `zone`. */
  const follow = (source: string, { path }: Edge, zone: Zone): void => {
    if (!missing.has(source)) return;
    const own = path.previous!.state;
    const { bounds, to } = relationOf(own, path.state);
    const good = solve(
      [...bounds, ...boundsOf(own.zone!), ...boundsOf(zone, to)],
      [...own.zone!.keys()],
    );
    const rests = missing.get(source)!.map((part) => good && subtract(part, good));
    if (rests.every((rest) => rest === undefined)) return;
    const parts = missing.get(source)!.flatMap((part, index) => rests[index] ?? [part]);
    if (parts.length > 0) missing.set(source, parts);
    else missing.delete(source);
    reaching.push([source, parts.length > 0 ? good! : own.zone!]);
  };
  const goalKeys = new Set(goals);
  for (const [source, edges] of graph)
    for (const edge of edges) {
      const { target } = edge;
      if (goalKeys.has(target)) follow(source, edge, []);
      else if (incoming.has(target)) incoming.get(target)!.push([source, edge]);
      else incoming.set(target, [[source, edge]]);
    }
  for (const [key, zone] of reaching) {
    if (reaching.length > graph.size + backwardZonesMax) return undefined;
    for (const [source, edge] of incoming.get(key) ?? []) follow(source, edge, zone);
  }
  return [...missing].map(([key, [times]]) => ({ path: shortestPaths.get(key)!, times: times! }));
}

/** Returns the events of a path for `testEvents`, with the earliest waits that end in `times`. */
export function scheduleOf({ initial, steps }: SearchPath, times: Zone = []): EventObject[] {
  const all: Bound[] = [];
  const moments: number[] = [];
  let at = [0];
  let count = 1;
  const states = [initial, ...steps];
  // Number the times of all steps in one series. `at` lists the times of the latest zone in it.
  for (const [index, state] of states.entries()) {
    const { bounds, moment, size, to } = relationOf(states[index - 1], state);
    const offset = count - moment;
    count = size + offset;
    const positionOf = (time: number): number => at[time] ?? time + offset;
    for (const [i, j, max] of bounds) all.push([positionOf(i), positionOf(j), max]);
    moments.push(positionOf(moment));
    at = to.map(positionOf);
  }
  for (const bound of boundsOf(times, at)) all.push(bound);
  moments.push(at[0]!);
  const ms = Array<number>(count).fill(0);
  // This is the Bellman-Ford algorithm. It ends because the path's zones are not empty.
  while (all.some(([i, j, max]) => ms[i]! - ms[j]! > max))
    for (const [i, j, max] of all) ms[j] = Math.max(ms[j]!, ms[i]! - max);
  return [...steps, undefined].flatMap((step, index) => {
    const waitMs = step?.isTimer === true ? 0 : ms[moments[index + 1]!]! - ms[moments[index]!]!;
    return [...(waitMs > 0 ? [waitOf(waitMs)] : []), ...(step ? [step.event] : [])];
  });
}
