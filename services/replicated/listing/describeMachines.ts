/** Describes each machine's chart, with the number of this server's instances in each state. */
import type { AnyStateNode } from 'xstate';
import { transitionsByEvent } from '../../../machines/xstateInternals.js';
import type {
  ChartOutline,
  MachineOverview,
  OutlineState,
  OutlineTransition,
} from '../../operations/monitoring/machineOverview.js';
import type { InstanceViews } from '../instanceViews.js';
import { publicNameOf } from '../machineVersions.js';
import { summarize } from './listInstances.js';
import { scanInstances } from './scanInstances.js';

/**
 * Returns each machine's chart and instance counts. The counts are partial if a single bounded scan
 * cannot cover all instances.
 */
export function describeMachines(source: InstanceViews): MachineOverview[] {
  const release = source.release();
  const { counts, next } = scanInstances(source, { scan: 'count' });
  return [...release.machines].map(([name, hosted]) => {
    const { total, byState, byStatus } = summarize(counts.filter((it) => it.machine === name));
    const chart = outlineOf(hosted.chart.original.root);
    return {
      name: publicNameOf(release, name),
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
  const visit = (node: AnyStateNode): OutlineState => {
    const from = node.path.join('.');
    const nodeTransitions = [...transitionsByEvent(node).values(), node.always ?? []].flat();
    for (const { eventType, guard, target = [] } of nodeTransitions) {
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
  return { states: visit(root).states, transitions };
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
