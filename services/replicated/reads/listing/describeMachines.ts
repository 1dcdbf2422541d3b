/** Describes each machine's chart, with the number of this server's instances in each state. */
import type { AnyStateNode } from 'xstate';
import { transitionsByEvent } from '../../../../machines/xstate/xstateInternals.js';
import type {
  ChartOutline,
  MachineOverview,
  OutlineState,
  OutlineTransition,
} from '../../../platform/operations/monitoring/machineOverview.js';
import { publicNameOf } from '../../step/machineVersions.js';
import type { InstanceViews } from '../instanceViews.js';
import { followUpEventsOf } from './followUpEvents.js';
import { scanInstances, summarize } from './scanInstances.js';

/**
 * Returns each machine's chart and instance counts. The counts are partial if a single bounded scan
 * cannot cover all instances.
 */
export function describeMachines(source: InstanceViews): MachineOverview[] {
  const versionCode = source.versionCode();
  const { counts, next } = scanInstances(source, { scan: 'count' });
  return [...versionCode.machines].map(([name, hosted]) => {
    const { total, byState, byStatus } = summarize(counts.filter((it) => it.machine === name));
    const chart = outlineOf(hosted.chart.original.root);
    return {
      name: publicNameOf(versionCode, name),
      chart,
      total,
      byState,
      byStatus,
      isPartial: next !== undefined,
    };
  });
}

export function outlineOf(root: AnyStateNode): ChartOutline {
  const transitions: OutlineTransition[] = [];
  const rules: NonNullable<ChartOutline['rules']>[number][] = [];
  const initial: string[] = [];
  const canFollow = followUpEventsOf(root);
  const visit = (node: AnyStateNode): OutlineState => {
    const from = node.path.join('.');
    const nodeTransitions = [...transitionsByEvent(node).values(), node.always ?? []].flat();
    const [first] = node.type === 'compound' ? node.initial.target : [];
    if (first !== undefined && first.type !== 'history') initial.push(first.path.join('.'));
    for (const { eventType, guard, reenter, target = [] } of nodeTransitions) {
      rules.push({
        from,
        type: eventType,
        arrows: target.map((_, i) => transitions.length + i),
        domain: domainOf(node, target, reenter).path.join('.'),
        isGuarded: guard !== undefined,
        restoresHistory: target.some(({ type }) => type === 'history'),
        canFollow: canFollow(eventType),
      });
      const delay = node.after.find((it) => it.eventType === eventType)?.delay as
        | number
        | string
        | undefined;
      const details = {
        ...(delay !== undefined && { delay }),
        ...(guard !== undefined && { guard: guardName(guard!) }),
      };
      for (const state of target) {
        const to = (state.type === 'history' ? state.parent! : state).path.join('.');
        transitions.push({ from, to, event: eventLabel(eventType), ...details });
      }
    }
    const children = Object.values<AnyStateNode>(node.states);
    return { path: from, states: children.filter(({ type }) => type !== 'history').map(visit) };
  };
  return { states: visit(root).states, transitions, initial, rules };
}

/** Returns the innermost state that a transition neither exits nor enters, or else the root. */
function domainOf(
  source: AnyStateNode,
  targets: readonly AnyStateNode[],
  reenters: boolean,
): AnyStateNode {
  const contains = (outer: AnyStateNode, { path }: AnyStateNode) =>
    outer.path.every((key, i) => key === path[i]);
  if (!reenters && targets.every((target) => contains(source, target))) return source;
  let domain = source.parent ?? source;
  while (domain.parent && !targets.every((it) => it !== domain && contains(domain, it)))
    domain = domain.parent;
  return domain;
}

function guardName(guard: string | object): string {
  if (typeof guard === 'string') return guard;
  const {
    type,
    name = '',
    guards,
  } = guard as { type?: string; name?: string; guards?: (string | object)[] };
  // XState's `and`, `or` and `not` have operands. An inline function has the name of its property.
  if (guards === undefined) return type ?? (name === 'guard' ? '' : name);
  const operands = guards.map((operand) => guardName(operand) || '…');
  return `${name}(${operands.join(', ')})`;
}

/** Shortens XState's own event types to their kind, such as `after`, `done` or `error`. */
function eventLabel(eventType: string): string {
  return /^xstate\.(\w+)\./u.exec(eventType)?.[1] ?? (eventType || 'always');
}
