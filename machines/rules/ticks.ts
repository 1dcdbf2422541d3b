/**
 * Leader rules for `tick` entries, which advance log time when a timer of the state machine is due
 * and the log is idle. A leader that cannot append remembers the tick until it can. A new leader
 * needs no such memory: its actor looks at the timers again.
 */
import type { RuleResult, ServerContext } from '../state/context.js';
import { patchLeadership } from '../state/leadership.js';

export function proposeTick({ leadership }: ServerContext): RuleResult {
  return {
    patch: { leadership: patchLeadership(leadership!, { isTickPostponed: false }) },
    effects: [{ type: 'proposeTick' }],
  };
}

export function postponeTick({ leadership }: ServerContext): RuleResult {
  const postponed = patchLeadership(leadership!, { isTickPostponed: true });
  return { patch: { leadership: postponed }, effects: [] };
}

export function mayResumeTick({ leadership, disk }: ServerContext): boolean {
  return leadership!.isTickPostponed && disk !== 'full';
}
