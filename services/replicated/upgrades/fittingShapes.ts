/**
 * Spares the check of a deploy most instances. Without a migration, whether an instance fits
 * usually depends only on its shape: its chart, its state, and the kinds of its timers and
 * activities. Then one instance of each shape is tried, and no other instance's text is read.
 *
 * The charts tell when more matters: the context for a new invocation or a new computed delay, the
 * history for a removed state, and the children's states for an edit of their logic. Each instance
 * is tried in those cases, and so is each one that does not fit, so that all of them are named.
 */
import type { StateValue } from 'xstate';
import { statusAndValueOf } from '../listing/instanceSummary.js';
import { inlineSitesIn } from '../state/codeIdentity.js';
import type { Instance } from '../state/instance.js';
import { labelOfInstance } from '../state/instanceIndex.js';
import type { InstanceStore } from '../state/instanceStore.js';
import type { ChartSet, ChartSkeleton, StoredChart } from '../state/storedCharts.js';

/** A state in the `config` of a skeleton. */
interface State {
  readonly id: string;
  readonly type: string;
  readonly after?: object;
  readonly invoke?: readonly { readonly src: string }[];
  readonly states?: Readonly<Record<string, State>>;
}

/** The skeleton that instances follow, and the one that they must fit. */
type Edit = readonly [old: ChartSkeleton, next: ChartSkeleton];

/** For each shape that has been tried and fits, the result if it holds for all its instances. */
type Shapes<T> = Map<string, { readonly result: T } | false>;

const shapesMax = 10_000;

/** Wraps `tryInstance`, which throws if an instance does not fit. A skipped one gives false. */
export function oncePerShape<T>(
  store: Pick<InstanceStore, 'charts'>,
  target: ChartSet,
  tryInstance: (instance: Instance) => T,
  onSkipped?: (resultOfShape: T) => void,
): (instance: Instance) => T | false {
  const shapesByChart = new Map<StoredChart, Shapes<T> | 'all'>();
  const targetOf = ({ name }: StoredChart) => target.charts.find((chart) => chart.name === name);
  return (instance) => {
    const isPlain = instance.release === target.version && instance.failure === undefined;
    const stored = isPlain ? store.charts?.chartOf(instance) : undefined;
    const own = stored && targetOf(stored);
    if (stored === undefined || own === undefined) return tryInstance(instance);
    const edit: Edit = [stored.skeleton, own.skeleton];
    if (!shapesByChart.has(stored))
      shapesByChart.set(stored, stored.layout === own.layout && keepsAll(edit) ? 'all' : new Map());
    const shapes = shapesByChart.get(stored)!;
    if (shapes === 'all') return false;
    const shape = shapeOf(instance, stored);
    const known = shapes.get(shape);
    if (known) {
      onSkipped?.(known.result);
      return false;
    }
    const result = tryInstance(instance);
    if (!shapes.has(shape) && shapes.size < shapesMax)
      shapes.set(
        shape,
        isDecidedByShape(edit, statusAndValueOf(instance).value as StateValue) && { result },
      );
    return result;
  };
}

function shapeOf(instance: Instance, { skeleton }: StoredChart): string {
  let shape = labelOfInstance(instance);
  for (const { event, to } of instance.timers)
    shape += `\n${to ? 'child ' : ''}${Object(event).type}`;
  // Only inline logic is recognized by its id. Other ids may differ in each instance.
  for (const { source, id } of instance.activities)
    shape += `\n${source} ${inlineSitesIn(skeleton).get(source)?.id === undefined ? '' : id}`;
  return shape;
}

const isSame = (a: unknown, b: unknown): boolean => JSON.stringify(a) === JSON.stringify(b);

function statesIn(state: State): State[] {
  return [state, ...Object.values(state.states ?? {}).flatMap(statesIn)];
}

function isDecidedByShape(edit: Edit, value: StateValue): boolean {
  const [old, next] = edit.map(({ config }) => statesIn(config as State)) as [State[], State[]];
  const ids = new Set(next.map(({ id }) => id));
  if (old.some(({ type }) => type === 'history') && old.some(({ id }) => !ids.has(id)))
    return false;
  // The shape names the activities, but no other children.
  const hidden = Object.keys(edit[0].actors).filter((src) => edit[0].actors[src] !== 'activity');
  return hidden.every((src) => keepsLogic(edit, src)) && keepsState(edit, old[0]!, next[0], value);
}

/** Whether the new chart has all states, events and logic of the old one. */
function keepsAll(edit: Edit): boolean {
  const [old, next] = edit;
  return (
    (old.events ?? []).every((type) => next.events?.includes(type)) &&
    Object.keys(old.actors).every((src) => keepsLogic(edit, src)) &&
    keepsState(edit, old.config as State, next.config as State, undefined)
  );
}

function keepsLogic(edit: Edit, src: string): boolean {
  const [old, next] = edit.map(({ actors }) => actors[src]);
  const [oldSite, site] = edit.map((skeleton) => inlineSitesIn(skeleton).get(src));
  const [wasLink, isLink] = edit.map(({ links = [] }) => links.includes(src));
  if (wasLink !== isLink) return false;
  // A number stands for an enclosing chart, in any of its states.
  if (!isSame(oldSite, site) || typeof old === 'number') return false;
  return typeof old === 'object' && typeof next === 'object' ? keepsAll([old, next]) : old === next;
}

/** Whether the states in `value`, or else all states, are adapted without running any code. */
function keepsState(
  edit: Edit,
  old: State,
  next: State | undefined,
  value: StateValue | undefined,
): boolean {
  if (old.id !== next?.id || old.type !== next.type || !isSame(old.invoke, next.invoke))
    return false;
  const { invoke = [], after = {}, states = {} } = next;
  if (invoke.length > 1 && !invoke.every(({ src }) => keepsLogic(edit, src))) return false;
  const isNumber = (delay: string, { delays = {} }: ChartSkeleton) =>
    Number.isFinite(Number(delay)) || Object.hasOwn(delays, delay);
  const needsNoCode = (delay: string) =>
    isNumber(delay, edit[1]) ||
    (Object.hasOwn(old.after ?? {}, delay) && !isNumber(delay, edit[0]));
  if (!Object.keys(after).every(needsNoCode)) return false;
  const children = Object.entries(old.states ?? {});
  if (old.type === 'parallel' && children.length !== Object.keys(states).length) return false;
  const active = typeof value === 'string' ? { [value]: {} } : value;
  return children
    .filter(([key]) => active === undefined || Object.hasOwn(active, key))
    .every(([key, child]) => keepsState(edit, child, states[key], active?.[key]));
}
