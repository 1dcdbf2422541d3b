import { describe, expect, it } from 'vitest';
import type { Exploration } from '../../sim/explore/explore.js';
import { explorationDocument, explorationLines } from './explore.js';

const exhausted: Exploration = {
  end: 'exhausted',
  cuts: {},
  violation: undefined,
  states: 83_389,
  steps: 1_520_590,
  depth: 40,
  milliseconds: 1_250,
  statesPerSecond: 66_711,
  serverStates: 178,
  messages: 71,
  tableBytes: 83_389 * 28,
  frontierBytes: 1_000,
  sometimes: { 'a leader was elected': 1, 'an entry was committed': 3 },
};

describe('the report of an exploration', () => {
  it('says that the search is complete, and gives its size', () => {
    expect(explorationLines(exhausted)).toEqual([
      'No invariant was violated in 83,389 states: the search is complete within its bounds.',
      '83,389 cluster states from 178 server states and 71 messages, 1,520,590 actions, ' +
        'depth 40; 1.3 s, 66,711 states/s, 28 bytes per state, 3 MiB in total.',
    ]);
  });

  it('names the limit that ended it, the bounds that pruned states, and missed coverage', () => {
    const lines = explorationLines({
      ...exhausted,
      end: 'states',
      cuts: { newTerms: 1_200, messages: 7 },
      sometimes: { 'a leader was elected': 0, 'an entry was committed': 0 },
    });
    expect(lines[0]).toBe(
      'No invariant was violated in 83,389 states: stopped at the state limit.',
    );
    expect(lines[1]).toBe('Pruned by bounds: 1,200 by newTerms, 7 by messages.');
    expect(lines[3]).toBe('Never seen: a leader was elected; an entry was committed.');
  });

  it('shows a violation with its counterexample', () => {
    const trace = ['Timeout S1', 'Receive S1 -> S2 PreVoteRequest term 2, log to 1@1'];
    const violation = { law: 'Election Safety', detail: 'S1 and S2 were both elected', trace };
    const broken = { ...exhausted, end: 'broken', violation } as const;
    expect(explorationLines(broken).slice(0, 3)).toEqual([
      'Election Safety is violated: S1 and S2 were both elected.',
      '  1 Timeout S1',
      '  2 Receive S1 -> S2 PreVoteRequest term 2, log to 1@1',
    ]);
    expect(explorationDocument(broken)).toMatchObject({ ok: false, wallMs: 1_250, violation });
  });
});
