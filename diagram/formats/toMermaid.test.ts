import { describe, expect, it } from 'vitest';
import { createMachine } from 'xstate';
import { server } from '../../machines/server.js';
import { progressMachine } from '../../machines/state/progress.js';
import { chartOf, statesOf } from '../chart.js';
import { toMermaid } from './toMermaid.js';

describe('the Mermaid text of a chart', () => {
  it('is a readable state diagram', () => {
    expect(toMermaid(chartOf(progressMachine))).toBe(`stateDiagram-v2
  state "progress" as progress {
    [*] --> progress_probing
    state "in progress" as progress_border
    state "probing" as progress_probing
    progress_probing : sent / sent
    progress_probing : refused [isCurrentRefusal] / refused
    state "replicating" as progress_replicating
    progress_replicating : sent / sent
    progress_replicating : accepted / accepted
    state "snapshotting" as progress_snapshotting
    progress_snapshotting : chunkSent / chunkSent
    progress_snapshotting : accepted [else] / accepted
  }
  progress_border --> progress_snapshotting : compacted / compacted
  progress_probing --> progress_replicating : accepted / accepted
  progress_replicating --> progress_probing : refused [isCurrentRefusal] / refused
  progress_snapshotting --> progress_replicating : accepted [coversSnapshot] / accepted
`);
  });

  it('lists the transitions of the root in a note', () => {
    const text = toMermaid(chartOf(server));
    const begin = text.indexOf('note right of raft\n');
    const note = text.slice(begin, text.indexOf('end note', begin));
    for (const { event } of chartOf(server).transitions) expect(note).toContain(event);
  });

  it('names every event, guard and rule of the server', () => {
    const text = toMermaid(chartOf(server));
    for (const state of statesOf(chartOf(server))) {
      for (const name of [...state.entry, ...state.exit]) expect(text).toContain(name);
      for (const { event, guard, rules } of state.transitions) {
        for (const name of [event, guard ?? '', ...rules]) expect(text).toContain(name);
      }
    }
  });

  it('merges transitions that differ only in their event', () => {
    expect(toMermaid(chartOf(server))).toContain(
      'RequestVoteResponse, AppendEntriesRequest, InstallSnapshotRequest, RequestVoteRequest, ' +
        'PreVoteResponse, AppendEntriesResponse, InstallSnapshotResponse, TimeoutNowRequest ' +
        '[isNewerTerm] / updateTerm, readAgain',
    );
  });

  it('labels a parallel state, and has no divider, on which Mermaid can throw', () => {
    const region = { initial: 'a', states: { a: {} } };
    const states = { left: region, right: region };
    const text = toMermaid(chartOf(createMachine({ id: 'm', type: 'parallel', states })));
    expect(text).toContain('state "m (parallel)" as m {');
    expect(text).not.toMatch(/^ *--$/mu);
  });

  it('uses unique ids that are not Mermaid keywords', () => {
    const states = { a: { id: 'end' }, b: { id: 'x.y' }, c: { id: 'x_y' } };
    const text = toMermaid(chartOf(createMachine({ id: 'm', initial: 'a', states })));
    expect(text).toContain('state "a" as end_\n');
    expect(text).toContain('state "b" as x_y\n');
    expect(text).toContain('state "c" as x_y_\n');
  });

  it('escapes quotes and line breaks in names', () => {
    const states = { 'a"\n--> b': { on: { 'x:y;': { actions: 'act' } } } };
    const machine = createMachine({ id: 'm', initial: 'a"\n--> b', states } as never);
    const lines = toMermaid(chartOf(machine)).trimEnd().split('\n');
    expect(lines).toEqual([
      'stateDiagram-v2',
      '  [*] --> m_a______b',
      '  state "a#34; --#62; b" as m_a______b',
      '  m_a______b : x#58;y#59; / act',
    ]);
  });
});
