/**
 * Describes how a chart reacts without an event from outside: by `always`, `after`, `onDone` and
 * `onError`. A deploy compares two charts by this, to find new reactions to what is already past.
 */

import type { AnyStateMachine, AnyStateNode } from 'xstate';
import { matchesEvent, statesIn } from '../../../../machines/xstate/stateNodes.js';
import {
  parseBuiltInEvent,
  type TransitionDefinition,
  transitionsByEvent,
} from '../../../../machines/xstate/xstateInternals.js';
import { inlineUsesOf } from '../../model/packing/childLogic.js';
import { type Reactions, reach } from '../../model/state/storedCharts.js';
import { contains } from '../evaluation/finishedWork.js';
import type { HostedChart } from '../evaluation/hostedLogic.js';
import { hashOfConfig, hashOfUse, inlineSitesOf } from './inlineLogic.js';

/** A machine from a skeleton has its stored reactions, or else the reach that is assumed. */
export const reactionsByMachine = new WeakMap<AnyStateMachine, Reactions | number>();

export function reactionsOf(machine: AnyStateMachine): Reactions {
  const known = reactionsByMachine.get(machine);
  if (typeof known === 'object') return known;
  const entries = statesIn(machine.root).map((node) => {
    const byType: Record<string, readonly [number, string?]> = {};
    for (const [type, list] of transitionsByEvent(node)) {
      const { delay } = list[0] ?? {};
      const text = delay === undefined ? [] : [hashOfConfig(Object(node.config.after)[delay])];
      if (parseBuiltInEvent(type)) byType[type] = [reachOf(node, type, list), ...(text as [])];
    }
    for (const it of node.invoke.length > 1 ? node.invoke : []) {
      byType[`logic ${it.id}`] = [
        reach.none,
        inlineSitesOf(machine).get(it.src as string)?.code ?? '',
      ];
      byType[`use ${it.id}`] = [reach.none, hashOfUse(it)];
    }
    for (const [src, { state, trigger }] of inlineSitesOf(machine))
      if (state === node.id && trigger !== 'invoke')
        byType[`use ${src}`] = [reach.none, hashOfConfig(inlineUsesOf(machine).get(src))];
    const targets = node.always?.map(({ target }) => target?.map(({ id }) => id));
    if (targets) byType[`always ${JSON.stringify(targets)}`] = [reach.mayMove];
    return [node.id, byType] as const;
  });
  return Object.fromEntries(entries.filter(([, byType]) => Object.keys(byType).length > 0));
}

export function reactionTo(
  { original: machine }: HostedChart,
  { id }: { id: string },
  type: string,
) {
  if (!reactionsByMachine.has(machine)) reactionsByMachine.set(machine, reactionsOf(machine));
  const known = reactionsByMachine.get(machine)!;
  const [level = reach.none, code] =
    typeof known === 'number' ? [known] : (known[id]?.[type] ?? []);
  return { reach: level, code, isAssumed: typeof known === 'number' };
}

/** Returns the sites of a chart's inline logic. That of a spawn also has the hash of its input. */
export function sitesWithUses(chart: HostedChart): ReturnType<typeof inlineSitesOf> {
  const useOf = (src: string, id: string) => reactionTo(chart, { id }, `use ${src}`).code;
  const sites = [...inlineSitesOf(chart.original)];
  return new Map(sites.map(([src, it]) => [src, { ...it, use: useOf(src, it.state) }]));
}

function reachOf(node: AnyStateNode, type: string, list: readonly TransitionDefinition[]): number {
  const stays = ({ target, reenter }: TransitionDefinition): boolean =>
    !target || (!reenter && node.type === 'atomic' && target.every((it) => it === node));
  if (list.every(stays)) return reach.stays;
  const isShadowed = Object.values(node.states).some((child) => handlesEvent(child, type));
  return alwaysExits(node, list) && !isShadowed ? reach.exits : reach.mayMove;
}

/** Whether one of these transitions is always taken, and each of them exits or re-enters `node`. */
export function alwaysExits(node: AnyStateNode, list: readonly TransitionDefinition[]): boolean {
  const exits = ({ target, reenter }: TransitionDefinition): boolean =>
    target !== undefined && (reenter || !target.some((it) => contains(node, it)));
  return list.some(({ guard }) => guard === undefined) && list.every(exits);
}

/** Whether a state or one of its descendants has a transition for this event type. */
export function handlesEvent(node: AnyStateNode, type: string): boolean {
  if ([...transitionsByEvent(node).keys()].some((it) => matchesEvent(it, type))) return true;
  return Object.values(node.states).some((child) => handlesEvent(child, type));
}
