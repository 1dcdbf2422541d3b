/**
 * Spares the check of a deploy most instances. If adapting runs none of the machine's code, whether
 * an instance fits depends only on its shape: its chart, its state, and the kinds of its pending
 * and finished work. Then one instance of each shape is tried, and each one of a shape that does
 * not fit, so that all of those are named.
 */
import type { StateValue } from 'xstate';
import { parseBuiltInEvent } from '../../../../machines/xstate/xstateInternals.js';
import type { Instance } from '../../model/state/instance.js';
import { labelOfInstance } from '../../model/state/instanceIndex.js';
import type { InstanceStore } from '../../model/state/instanceStore.js';
import { statusAndValueOf } from '../../model/state/stateText.js';
import type {
  ChartSet,
  ChartSkeleton,
  StateConfig,
  StoredChart,
} from '../../model/state/storedCharts.js';

const shapesMax = 10_000;

/** Wraps `tryInstance`, which throws if an instance does not fit. A skipped one gives false. */
export function oncePerShape<T>(
  store: Pick<InstanceStore, 'charts'>,
  target: ChartSet,
  tryInstance: (instance: Instance) => T,
  onSkipped?: (resultOfShape: T) => void,
): (instance: Instance) => T | false {
  /** For each shape that has been tried and fits, the result if it holds for all its instances. */
  const shapesByChart = new Map<StoredChart, Map<string, { result: T } | false> | 'all'>();
  return (instance) => {
    const old = instance.release === target.version ? store.charts?.chartOf(instance) : undefined;
    const next = target.charts.find(({ name }) => name === old?.name);
    if (old === undefined || next === undefined) return tryInstance(instance);
    if (!shapesByChart.has(old)) {
      const keepsAll = old.layout === next.layout && keepsEvents(old.skeleton, next.skeleton);
      shapesByChart.set(old, keepsAll ? 'all' : new Map());
    }
    const shapes = shapesByChart.get(old)!;
    if (shapes === 'all') return false;
    if (instance.failure !== undefined) return tryInstance(instance);
    // Only a pending event can depend on the transitions for events.
    if (old.layout === next.layout && instance.timers.length === 0) return false;
    const shape = shapeOf(instance);
    const known = shapes.get(shape);
    if (known) onSkipped?.(known.result);
    if (known) return false;
    const result = tryInstance(instance);
    if (!shapes.has(shape) && shapes.size < shapesMax)
      shapes.set(shape, isDecidedByShape(old, next, instance) && { result });
    return result;
  };
}

function shapeOf(instance: Instance): string {
  let shape = labelOfInstance(instance);
  for (const { event, to } of instance.timers) shape += `\n${!to} ${Object(event).type}`;
  for (const { source } of instance.activities) shape += `\n${source}`;
  return shape + (instance.text.match(/"finishedWork":.*?\]\]/gu)?.join() ?? '');
}

const isSame = (a: unknown, b: unknown): boolean => JSON.stringify(a) === JSON.stringify(b);

function keepsEvents({ events = [], actors }: ChartSkeleton, next: ChartSkeleton): boolean {
  const isKept = ([src, it]: [string, unknown]): boolean =>
    typeof it !== 'object' || keepsEvents(it as ChartSkeleton, next.actors[src] as ChartSkeleton);
  return events.every((it) => next.events?.includes(it)) && Object.entries(actors).every(isKept);
}

/** Returns the states in `value`, or else all states. */
function statesIn(state: StateConfig, value?: StateValue): StateConfig[] {
  const active = typeof value === 'string' ? { [value]: {} } : value;
  const children = Object.entries(state.states ?? {}).filter(([key]) => !active || active[key]);
  return [state, ...children.flatMap(([key, child]) => statesIn(child, active?.[key]))];
}

/** Whether the edit keeps the active states, history, children and fields, but for delays. */
function isDecidedByShape(old: StoredChart, next: StoredChart, instance: Instance): boolean {
  const [a, b] = [old.skeleton, next.skeleton];
  const value = statusAndValueOf(instance).value as StateValue;
  const [before, after] = [statesIn(a.config as never, value), statesIn(b.config as never, value)];
  const outlineOf = ({ id, type, invoke, states = {} }: StateConfig): string =>
    JSON.stringify([id, type, invoke, type === 'parallel' && Object.keys(states)]);
  const isNumber = (delay: string, { delays = {} }: ChartSkeleton): boolean =>
    Number.isFinite(Number(delay)) || Object.hasOwn(delays, delay);
  const computedOf = (states: StateConfig[], chart: ChartSkeleton): string[][] =>
    states.map((it) => Object.keys(it.after ?? {}).filter((delay) => !isNumber(delay, chart)));
  const mayReact = (key: string, id: string): boolean =>
    Object.entries(next.reactions![key]![id] ?? {}).some(([type, [reach]]) => {
      const { kind, isOfActor } = parseBuiltInEvent(type) ?? {};
      const isEdited = reach !== old.reactions?.[key]?.[id]?.[type]?.[0];
      return kind === 'after' ? isEdited && key !== '' : isEdited || (reach > 0 && !isOfActor);
    });
  // The shape names the activities, but no other children. A number stands for an enclosing chart.
  const isKept = (it: unknown, other: unknown): boolean =>
    it === 'activity' ||
    (typeof it !== 'number' &&
      isSame(it, other) &&
      Object.values(Object(it).actors ?? {}).every((child) => isKept(child, child)));
  const hasHistory = statesIn(a.config as never).some(({ type }) => type === 'history');
  return (
    (old.fields === undefined || isSame(old.fields, next.fields)) &&
    (!hasHistory || keepsStates(a.config as never, b.config as never)) &&
    isSame([a.inline, a.links, before.map(outlineOf)], [b.inline, b.links, after.map(outlineOf)]) &&
    isSame(computedOf(before, a), computedOf(after, b)) &&
    isSame(a.deadlines, b.deadlines) &&
    Object.entries(a.actors).every(([src, it]) => isKept(it, b.actors[src])) &&
    !after.some(({ id }) => mayReact('', id)) &&
    !Object.entries(next.reactions!).some(
      ([key, it]) => key && Object.keys(it).some((id) => mayReact(key, id)),
    )
  );
}

function keepsStates({ id, states = {} }: StateConfig, next: StateConfig | undefined): boolean {
  return (
    id === next?.id &&
    Object.keys(states).every((key) => keepsStates(states[key]!, next.states![key]))
  );
}
