/**
 * What stored charts say about the meaning of work in flight. Servers, groups and workers compare
 * these values, and need no code for that. `docs/internals/replicated-actors.md` has the rules.
 */
import { matchesEvent } from '../../../../machines/xstate/stateNodes.js';
import { defaultInvokeId, isInline } from '../../../../machines/xstate/xstateInternals.js';
import { digestOf, formatDigest } from './instance.js';
import type { ChartSkeleton, InlineSite, StateConfig, StoredChart } from './storedCharts.js';

const sitesBySkeleton = new WeakMap<ChartSkeleton, ReadonlyMap<string, InlineSite>>();

/** Returns the places of a chart's inline logic, by the `src` that their position gives them. */
export function inlineSitesIn(skeleton: ChartSkeleton): ReadonlyMap<string, InlineSite> {
  if (sitesBySkeleton.has(skeleton)) return sitesBySkeleton.get(skeleton)!;
  const sites = new Map(Object.entries(skeleton.inline ?? {}));
  const visit = ({ id: state, invoke = [], states = {} }: StateConfig): void => {
    for (const [index, { id, src }] of invoke.entries()) {
      if (!isInline(src) || sites.has(src)) continue;
      sites.set(src, {
        state,
        trigger: 'invoke',
        ...(id !== defaultInvokeId(state, index) && { id }),
      });
    }
    for (const child of Object.values(states)) visit(child);
  };
  visit(skeleton.config as StateConfig);
  sitesBySkeleton.set(skeleton, sites);
  return sites;
}

const namesBySkeleton = new WeakMap<ChartSkeleton, ReadonlyMap<string, string>>();

/** Returns, for each `src` of a chart, a name that stays the same if other logic is inserted. */
function stableNamesIn(skeleton: ChartSkeleton): ReadonlyMap<string, string> {
  if (namesBySkeleton.has(skeleton)) return namesBySkeleton.get(skeleton)!;
  const names = new Map(Object.keys(skeleton.actors).map((src) => [src, src]));
  const alike = new Map<string, string[]>();
  const sites = [...inlineSitesIn(skeleton)];
  const nameOf = ({ state, trigger, id, code }: InlineSite): string => {
    // Without an id or a text, logic is known only as the one that its neighbours are not.
    const neighbours = sites.filter(([, it]) => it.state === state && it.trigger === trigger);
    const others = (id ?? code) === undefined ? neighbours.flatMap(([, it]) => it.id ?? []) : [];
    return JSON.stringify([state, trigger, id, code, ...others.sort()]);
  };
  for (const [src, { storedAs = src }] of sites) {
    // A child of shared logic may come from any of its places.
    const places = sites.filter(([other, it]) => (it.storedAs ?? other) === storedAs);
    const name = places
      .map(([, it]) => nameOf(it))
      .sort()
      .join();
    alike.set(name, [...(alike.get(name) ?? []), src]);
  }
  // Only their order tells closures of one function apart, and only while their number is the same.
  for (const [name, sources] of alike)
    for (const [n, src] of sources.entries()) names.set(src, `${name} ${n}/${sources.length}`);
  namesBySkeleton.set(skeleton, names);
  return names;
}

const keysByChart = new WeakMap<StoredChart, ReadonlyMap<string, string>>();

/**
 * Returns the keys of a machine's activities, by the JSON of the shortest path of `src` to each.
 */
export function activityKeysOf(chart: StoredChart): ReadonlyMap<string, string> {
  if (keysByChart.has(chart)) return keysByChart.get(chart)!;
  const keys = new Map<string, string>();
  const visit = (skeleton: ChartSkeleton, path: readonly string[], parentKey: string): void => {
    for (const [src, logic] of Object.entries(skeleton.actors)) {
      const key = formatDigest(digestOf(`${parentKey}/`, stableNamesIn(skeleton).get(src)!));
      if (logic === 'activity') keys.set(JSON.stringify([...path, src]), key);
      else if (typeof logic === 'object') visit(logic, [...path, src], key);
    }
  };
  visit(chart.skeleton, [], chart.name);
  keysByChart.set(chart, keys);
  return keys;
}

/** Identifies the function that an activity of an instance of this chart and version must run. */
export function activityKeyOf(
  chart: StoredChart,
  version: number,
  source: string,
): string | undefined {
  const isPath = source.startsWith('["') && !Object.hasOwn(chart.skeleton.actors, source);
  const [path, skeletons] = [[] as string[], [chart.skeleton]];
  for (const src of isPath ? (JSON.parse(source) as string[]) : [source]) {
    const logic = skeletons.at(-1)!.actors[src];
    path.push(src);
    if (typeof logic === 'object') skeletons.push(logic);
    // A machine invokes itself or an ancestor.
    else if (typeof logic === 'number') [path.length, skeletons.length] = [logic, logic + 1];
  }
  const key = activityKeysOf(chart).get(JSON.stringify(path));
  return key && `${version} ${key}`;
}

const textlessCharts = new WeakMap<StoredChart, StoredChart>();

/**
 * Extends a key that depends on a function's text by the function's place among its siblings,
 * because another build may give that text to a sibling. Any other key stays as it is.
 */
export function placedKeyOf(chart: StoredChart, key: string, source: string): string {
  if (!textlessCharts.has(chart))
    textlessCharts.set(chart, { ...chart, skeleton: withoutTexts(chart.skeleton) });
  const place = activityKeyOf(textlessCharts.get(chart)!, 0, source)!.slice(2);
  return key.endsWith(place) ? key : `${key}@${place}`;
}

function withoutTexts(skeleton: ChartSkeleton): ChartSkeleton {
  const inline = Object.entries(skeleton.inline ?? {}).map(([src, it]) => [
    src,
    { ...it, code: it.code && 'any' },
  ]);
  const actors = Object.entries(skeleton.actors).map(([src, it]) => [
    src,
    typeof it === 'object' ? withoutTexts(it) : it,
  ]);
  return { ...skeleton, inline: Object.fromEntries(inline), actors: Object.fromEntries(actors) };
}

/**
 * Returns a hash of the transitions that a chart has for an event, or undefined if it has none. The
 * hash is empty for a chart that release 0.5.0 has recorded.
 */
export function handlersOf(chart: StoredChart | undefined, type: string): string | undefined {
  const descriptors = chart?.skeleton.events?.filter((it) => matchesEvent(it, type)) ?? [];
  if (descriptors.length === 0) return undefined;
  return descriptors
    .sort()
    .map((descriptor) => chart!.handlers?.[descriptor] ?? '')
    .join('');
}

/** Whether any actor of a machine has a transition for exactly this event, in any state. */
export function namesEvent({ events, actors }: ChartSkeleton, type: string): boolean {
  if (events?.includes(type) ?? true) return true;
  return Object.values(actors).some((it) => typeof it === 'object' && namesEvent(it, type));
}
