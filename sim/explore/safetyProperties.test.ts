import { describe, expect, it } from 'vitest';
import type { ServerContext } from '../../machines/state/context.js';
import { Log } from '../../machines/state/log.js';
import { logOfTerms } from '../../testSupport/charts/script.js';
import { type HistoryVariables, noHistory } from './history.js';
import { type ClusterView, figureThreeInvariants } from './safetyProperties.js';

function server(id: string, terms: readonly number[], currentTerm = 9): ServerContext {
  const log = Log.empty().append(logOfTerms(terms));
  return { id, log, currentTerm } as ServerContext;
}

/** Returns the violated invariants with their details. */
function violations(
  state: Partial<Omit<ClusterView, 'history'>> & { history?: Partial<HistoryVariables> },
): string[] {
  const { servers = [], leaders = [], history } = state;
  const view = { servers, leaders, history: { ...noHistory, ...history } };
  return figureThreeInvariants.flatMap((law) => {
    const detail = law.broken(view);
    return detail === undefined ? [] : `${law.name}: ${detail}`;
  });
}

describe('Figure 3', () => {
  it('allows at most one leader in a term', () => {
    const election = (term: number, id: string) => ({ term, server: id });
    expect(violations({ history: { elections: [election(2, 'S1'), election(3, 'S2')] } })).toEqual(
      [],
    );
    expect(violations({ history: { elections: [election(2, 'S1'), election(2, 'S2')] } })).toEqual([
      'Election Safety: S1 and S2 were both elected in term 2',
    ]);
  });

  it('allows logs to differ only after the last index at which they agree', () => {
    const longer = server('S1', [1, 2, 2]);
    expect(violations({ servers: [longer, server('S2', [1, 3])] })).toEqual([]);
    expect(violations({ servers: [longer, server('S2', [1, 2])] })).toEqual([]);
    expect(violations({ servers: [longer, server('S2', [1, 3, 2])] })).toEqual([
      'Log Matching: S1 and S2 differ at 2, and agree after',
    ]);
  });

  it('requires committed entries in the logs of the leaders of later terms', () => {
    const commits = [{ index: 2, term: 2, inTerm: 3 }];
    expect(violations({ leaders: [server('S1', [1, 2], 4)], history: { commits } })).toEqual([]);
    expect(violations({ leaders: [server('S1', [1], 3)], history: { commits } })).toEqual([]);
    expect(violations({ leaders: [server('S1', [1], 4)], history: { commits } })).toEqual([
      'Leader Completeness: S1 leads term 4 without entry 2 of term 2',
    ]);
  });

  it('allows only one committed entry at an index', () => {
    const commit = (index: number, term: number) => ({ index, term, inTerm: term });
    expect(violations({ history: { commits: [commit(2, 2), commit(3, 2)] } })).toEqual([]);
    expect(violations({ history: { commits: [commit(2, 2), commit(2, 3)] } })).toEqual([
      'State Machine Safety: entry 2 was committed with term 2 and with term 3',
    ]);
  });
});
