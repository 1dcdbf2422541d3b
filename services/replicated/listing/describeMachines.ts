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
    for (const { eventType, target = [] } of nodeTransitions) {
      for (const state of target) {
        const to = (state.type === 'history' ? state.parent! : state).path.join('.');
        transitions.push({ from, to, event: eventLabel(eventType) });
      }
    }
    const children = Object.values<AnyStateNode>(node.states);
    return { path: from, states: children.filter(({ type }) => type !== 'history').map(visit) };
  };
  return { states: visit(root).states, transitions };
}

/** Shortens XState's own event types to their kind, such as `after`, `done` or `error`. */
function eventLabel(eventType: string): string {
  return /^xstate\.(\w+)\./u.exec(eventType)?.[1] ?? (eventType || 'always');
}
