/**
 * The part of a deploy's plan that an adapted instance does not show: the states that it enters
 * or loses, the actions and work that it skips, the deadlines that stay although their delays have
 * changed, and whether the old charts have its new states.
 */
import type { AnyStateNode } from 'xstate';
import { statesIn } from '../../../machines/xstate/stateNodes.js';
import { isInline, parseBuiltInEvent } from '../../../machines/xstate/xstateInternals.js';
import type { PackedActor, PackedState } from '../model/packing/packedState.js';
import type { Timer } from '../model/state/instance.js';
import type { ActionLabels, ChartSkeleton, StoredChart } from '../model/state/storedCharts.js';
import {
  actionLabelsOf,
  delayKey,
  labelsWithout,
  nameInLabel,
} from '../step/adapting/actionLabels.js';
import type { ActorChange } from '../step/adapting/actorChange.js';
import { tryTemplate } from '../step/adapting/adaptActor.js';
import { stateAt } from '../step/adapting/matchStates.js';

type Finding = readonly [kind: 'enter' | 'skip' | 'lose' | 'block' | 'keep', subject: string];

export interface ChartComparison {
  readonly changes: readonly ActorChange[];
  /** The chart that the instance follows, if the log has recorded it. */
  readonly oldChart: StoredChart | undefined;
}

export const nameOf = ({ id, src }: PackedActor): string => `the actor ${isInline(src) ? id : src}`;

export function timerText(eventType: string): string {
  const { kind, about = '' } = parseBuiltInEvent(eventType) ?? {};
  const after = `after ${about.replace(/\.(\(machine\)\.)?/u, ' in ')}`;
  return `the timer ${kind === 'after' ? after : eventType}`;
}

const pathOf = ({ path }: AnyStateNode): string => path.join('.') || 'the root';

/**
 * `rolledBack` is the state that a rollback would find. Omit it if the version rules one out.
 * `timers` are those that are pending after the deploy.
 */
export function* chartFindingsOf(
  { changes, oldChart }: ChartComparison,
  rolledBack: PackedState | undefined,
  timers: readonly Timer[],
): Iterable<Finding> {
  const { actors = [] }: Partial<PackedState> = changes[0]?.before.state ?? {};
  for (const change of changes) {
    const isOwn = ({ number }: PackedActor): boolean => number === change.number;
    const actor = actors.find(isOwn);
    const key = oldChart && enclosingChartsOf(actor, actors, oldChart.skeleton).at(-1)?.key;
    const oldLabels = key === undefined ? undefined : oldChart?.actions?.[key];
    const owner = actor === undefined ? '' : ` of ${nameOf(actor)}`;
    for (const [kind, subject] of actionFindingsOf(change, oldLabels))
      yield [kind, subject + owner];
    for (const type of outdatedTimersOf(change, oldLabels, timers))
      yield ['keep', `the deadline of ${timerText(type)}${owner}`];
    for (const node of removedStatesOf(change)) yield ['lose', `the state ${pathOf(node)}${owner}`];
    const state = actor
      ? rolledBack?.actors?.find((it) => isOwn(it) && !it.hasEnded)?.state
      : rolledBack;
    // A rollback adapts the ids in the history, so only the value counts.
    if (state && !tryTemplate(change.before.chart, { ...state, history: {} }))
      yield ['block', `a plain rollback with a new state${owner}`];
  }
}

/** Returns the stored charts from the root to that of an actor. A chart may invoke an outer one. */
function enclosingChartsOf(
  actor: PackedActor | undefined,
  actors: readonly PackedActor[],
  root: ChartSkeleton,
): readonly { readonly key: string; readonly skeleton: ChartSkeleton }[] {
  if (actor === undefined) return [{ key: '', skeleton: root }];
  const parent = actors.find(({ number }) => number === actor.parent);
  const outer = enclosingChartsOf(parent, actors, root);
  const skeleton = outer.at(-1)?.skeleton.actors[actor.src];
  if (typeof skeleton === 'number') return outer.slice(0, skeleton + 1);
  if (typeof skeleton !== 'object') return [];
  return [...outer, { key: `${outer.at(-1)!.key}/${actor.src}`, skeleton }];
}

/** Without `oldLabels`, no action of a state or of work that continues counts as new. */
function* actionFindingsOf(
  { after, matches, entered, past }: ActorChange,
  oldLabels: ActionLabels | undefined,
): Iterable<Finding> {
  const labels = actionLabelsOf(after.chart.original)!;
  const newActionsOf = (
    [node, trigger]: readonly [AnyStateNode, string],
    [old, oldTrigger]: readonly [AnyStateNode | undefined, string],
  ): string => {
    if (old !== undefined && oldLabels === undefined) return '';
    const oldNames = old && oldLabels![old.id]?.[oldTrigger]?.map(nameInLabel);
    return labelsWithout(labels[node.id]?.[trigger]?.map(nameInLabel), oldNames).join(', ');
  };
  for (const node of after.nodes) {
    const actions = newActionsOf([node, 'entry'], [matches.get(node), 'entry']);
    if (actions === '') continue;
    if (entered.includes(node)) yield ['enter', `${pathOf(node)} with ${actions}`];
    else yield ['skip', `${actions} on entry into ${pathOf(node)}`];
  }
  for (const { name, handler, oldHandler } of past) {
    const subject = `${name}, which counts as finished, in ${pathOf(handler[0])}`;
    const actions = oldHandler && newActionsOf(handler, oldHandler);
    if (actions !== '') yield ['skip', actions ? `${actions} for ${subject}` : subject];
  }
}

/** Yields the events whose delays give another deadline. If that is unknown, their text decides. */
function* outdatedTimersOf(
  { before, after, keptTimers }: ActorChange,
  oldLabels: ActionLabels | undefined,
  timers: readonly Timer[],
): Iterable<string> {
  const labels = actionLabelsOf(after.chart.original)!;
  for (const [number, { types, differs }] of keptTimers) {
    const old = oldLabels?.[before.chart.machine.root.id]?.[delayKey(types[0])];
    const next = labels[after.chart.machine.root.id]?.[delayKey(types[1])];
    const isPending = timers.some((it) => it.number === number);
    if (isPending && (differs?.() ?? labelsWithout(old, next).length > 0)) yield types[1];
  }
}

/** Returns the outermost states of the old chart that the new one lacks. */
function removedStatesOf({ before, after, matches }: ActorChange): AnyStateNode[] {
  if (before.chart === after.chart) return [];
  const heirs = new Map([...matches].map(([node, old]) => [old, node]));
  const heirOf = (old: AnyStateNode): AnyStateNode | undefined =>
    heirs.get(old) ?? (old.parent ? stateAt(heirOf(old.parent), [old.key]) : after.nodes[0]);
  return statesIn(before.chart.machine.root).filter((it) => !heirOf(it) && heirOf(it.parent!));
}
