/**
 * The safety properties of Figure 3 of the Raft paper, as state invariants. Leader Append-Only is a
 * property of steps, so it is not checked directly. A violation of Leader Append-Only leads to a
 * violation of one of the other four properties.
 */
import type { ServerContext } from '../../machines/state/context.js';
import type { HistoryVariables } from './history.js';

export interface ClusterView {
  readonly servers: readonly ServerContext[];
  readonly leaders: readonly ServerContext[];
  readonly history: HistoryVariables;
}

export interface StateInvariant {
  readonly name: string;
  readonly sentence: string;
  /** Returns a description of the violation, or undefined if the invariant holds. */
  broken(view: ClusterView): string | undefined;
}

export const figureThreeInvariants: readonly StateInvariant[] = [
  {
    name: 'Election Safety',
    sentence: 'At most one leader is elected in a term.',
    broken({ history: { elections } }) {
      for (let i = 1; i < elections.length; i++) {
        const [a, b] = [elections[i - 1]!, elections[i]!];
        if (a.term !== b.term) continue;
        return `${a.server} and ${b.server} were both elected in term ${a.term}`;
      }
      return undefined;
    },
  },
  {
    name: 'Log Matching',
    sentence: 'If two logs hold an entry of the same index and term, they are identical up to it.',
    broken({ servers }) {
      for (const [i, a] of servers.entries()) {
        for (const b of servers.slice(i + 1)) {
          const index = firstMismatch(a, b);
          if (index !== undefined) return `${a.id} and ${b.id} differ at ${index}, and agree after`;
        }
      }
      return undefined;
    },
  },
  {
    name: 'Leader Completeness',
    sentence: 'What is committed in a term is in the log of every leader of a later term.',
    broken({ leaders, history: { commits } }) {
      for (const { id, currentTerm, log } of leaders) {
        for (const { index, term, inTerm } of commits) {
          if (inTerm >= currentTerm || index < log.base.index) continue;
          if (log.termAt(index) === term) continue;
          return `${id} leads term ${currentTerm} without entry ${index} of term ${term}`;
        }
      }
      return undefined;
    },
  },
  {
    name: 'State Machine Safety',
    sentence: 'No two servers apply different entries at the same index.',
    broken({ history: { commits } }) {
      for (let i = 1; i < commits.length; i++) {
        const [a, b] = [commits[i - 1]!, commits[i]!];
        if (a.index !== b.index) continue;
        return `entry ${a.index} was committed with term ${a.term} and with term ${b.term}`;
      }
      return undefined;
    },
  },
];

/** Returns an index at which two logs differ although they agree at a later one. */
function firstMismatch({ log: a }: ServerContext, { log: b }: ServerContext): number | undefined {
  if (a === b) return undefined;
  let lastAgreeing = Math.min(a.lastIndex, b.lastIndex);
  const first = Math.max(a.base.index, b.base.index);
  while (lastAgreeing > first && a.termAt(lastAgreeing) !== b.termAt(lastAgreeing)) lastAgreeing--;
  for (let index = lastAgreeing - 1; index > first; index--) {
    if (a.termAt(index) !== b.termAt(index)) return index;
  }
  return undefined;
}
