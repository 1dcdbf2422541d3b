import { describe, expect, it } from 'vitest';
import { type AnyStateMachine, createMachine } from 'xstate';
import { server } from '../../machines/server.js';
import { type Chart, type ChartTransition, chartOf } from '../chart.js';
import { withCoverage } from '../withCoverage.js';
import { edgesOf, isNeverTaken, labelOf, mainEdges, topLevelEdgesOf } from './edges.js';

const ends = (edges: readonly { from: string; to: string }[]) =>
  edges.map(({ from, to }) => `${from} > ${to}`);

describe('the edges of a chart', () => {
  it('are one per pair of states, and omit internal transitions', () => {
    expect(ends(edgesOf(chartOf(server)))).toEqual([
      'raft.follower > raft.preCandidate',
      'raft.follower > raft.candidate',
      'raft.preCandidate > raft.candidate',
      'raft.preCandidate > raft.preCandidate',
      'raft.preCandidate > raft.follower',
      'raft.candidate > raft.preCandidate',
      'raft.candidate > raft.follower',
      'raft.candidate.campaigning > raft.leader',
      'raft.candidate.campaigning > raft.candidate.lost',
      'raft.leader > raft.follower',
      'raft.leader.establishing > raft.leader.serving',
      'raft.leader.serving > raft.leader.transferring',
      'raft.leader.serving > raft.follower',
      'raft.leader.transferring > raft.follower',
      'raft.leader.transferring > raft.leader.serving',
    ]);
  });

  it('start at the root for its own transitions, which a state may override', () => {
    const states = { a: { on: { stop: {} } }, b: {}, c: {} };
    const machine = createMachine({ id: 'm', initial: 'a', on: { stop: '.c' }, states });
    expect(ends(edgesOf(chartOf(machine)))).toEqual(['m > m.c']);
  });

  it('are marked as never taken only with coverage data', () => {
    const machine = createMachine({
      id: 'm',
      initial: 'a',
      states: { a: { on: { go: 'b' } }, b: {} },
    });
    const edgeOf = (chart: Chart) => edgesOf(chart)[0]!;
    expect(isNeverTaken(edgeOf(chartOf(machine)))).toBe(false);
    expect(isNeverTaken(edgeOf(withCoverage(chartOf(machine), {})))).toBe(true);
    const counts = { 'a: go line 1': 2 };
    expect(isNeverTaken(edgeOf(withCoverage(chartOf(machine), counts)))).toBe(false);
  });
});

describe('the main edges of a chart', () => {
  const mainOf = (machine: AnyStateMachine) => {
    const chart = chartOf(machine);
    return ends([...mainEdges(chart, edgesOf(chart))]);
  };

  it('lead from each state to its next sibling, at every level', () => {
    expect(mainOf(server)).toEqual([
      'raft.follower > raft.preCandidate',
      'raft.preCandidate > raft.candidate',
      'raft.candidate.campaigning > raft.leader',
      'raft.leader.establishing > raft.leader.serving',
      'raft.leader.serving > raft.leader.transferring',
    ]);
  });

  it('start at a descendant only if the state itself has no such edge', () => {
    const a = {
      initial: 'b',
      states: { b: { on: { go: 'c', skip: '#m.d' } }, c: { type: 'final' } },
      onDone: 'd',
    } as const;
    const machine = createMachine({ id: 'm', initial: 'a', states: { a, d: {} } });
    expect(mainOf(machine)).toEqual(['m.a > m.d', 'm.a.b > m.a.c']);
  });

  it('exclude edges into a child of the next state, and edges from the root', () => {
    const b = { initial: 'c', states: { c: {} } };
    const states = { a: { on: { go: 'b.c' } }, b };
    expect(mainOf(createMachine({ id: 'm', initial: 'a', on: { stop: '.b' }, states }))).toEqual(
      [],
    );
  });
});

describe('the outer edges of a chart', () => {
  it('connect only top-level states', () => {
    expect(ends(topLevelEdgesOf(chartOf(server)))).toEqual([
      'raft.follower > raft.preCandidate',
      'raft.follower > raft.candidate',
      'raft.preCandidate > raft.candidate',
      'raft.preCandidate > raft.preCandidate',
      'raft.preCandidate > raft.follower',
      'raft.candidate > raft.preCandidate',
      'raft.candidate > raft.follower',
      'raft.candidate > raft.leader',
      'raft.leader > raft.follower',
    ]);
  });
});

describe('the label of an edge', () => {
  const labelled = (...lines: readonly (readonly [string, string?])[]) => {
    const transitions = lines.map(
      ([event, guard]) => ({ event, guard }) as Pick<ChartTransition, 'event' | 'guard'>,
    ) as unknown as readonly ChartTransition[];
    return labelOf({ transitions }).map((line) => line.map(({ text }) => text).join(' '));
  };

  it('has a line for each event, with its guard', () => {
    expect(labelled(['go'], ['run', 'isFit'])).toEqual(['go', 'run [isFit]']);
  });

  it('counts the events of a guard that has more than two', () => {
    expect(labelled(['a', 'isNew'], ['b', 'isNew'])).toEqual(['a [isNew]', 'b [isNew]']);
    expect(labelled(['a', 'isNew'], ['b', 'isNew'], ['c', 'isNew'])).toEqual(['3 events [isNew]']);
  });

  it('is the guard alone where there is no event', () => {
    expect(labelled(['always', 'isDone'])).toEqual(['[isDone]']);
    expect(labelled(['always'])).toEqual(['always']);
  });
});
