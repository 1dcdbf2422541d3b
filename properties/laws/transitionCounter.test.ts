/** Tests of transition coverage. */
import { describe, expect, it } from 'vitest';
import { createActor, setup } from 'xstate';
import { server } from '../../machines/server.js';
import { initialProgress, progressMachine } from '../../machines/state/progress.js';
import { ScriptedDiskRun } from '../../testSupport/runs/scriptedDiskRun.js';
import { slow } from '../../testSupport/sampling.js';
import { assertCovered, NotCovered } from '../evidence/searches/raft/coverage.js';
import { play, search } from '../search/assertLaws.js';
import { subchartCoverage } from '../search/subchartCoverage.js';
import { mergeCoverage, TransitionCounter } from './transitionCounter.js';
import { unreachable } from './unreachableTransitions.js';

const door = setup({
  types: { events: {} as { type: 'push' } | { type: 'lock' } },
  guards: { isStuck: () => false },
}).createMachine({
  id: 'door',
  initial: 'closed',
  on: { lock: { actions: [] } },
  states: {
    closed: { on: { push: [{ guard: 'isStuck' }, { target: 'moving' }] } },
    moving: { always: 'open' },
    open: { on: { push: 'closed' } },
  },
});

const lines = [
  'door: lock line 1',
  'closed: push line 1',
  'closed: push line 2',
  'moving: always line 1',
  'open: push line 1',
];

describe('a transition counter', () => {
  it('reports the transitions that were not taken', () => {
    const counter = new TransitionCounter();
    const actor = createActor(counter.instrument(door)).start();
    expect(counter.result.untaken.toSorted()).toEqual(lines.toSorted());
    actor.send({ type: 'push' });
    expect(actor.getSnapshot().value).toBe('open');
    expect(counter.result).toEqual({
      taken: 2,
      total: 5,
      untaken: expect.arrayContaining([lines[0], lines[1], lines[4]]),
    });
    actor.send({ type: 'push' });
    expect(counter.result.taken).toBe(3);
  });

  it('keeps counting after provide()', () => {
    const counter = new TransitionCounter();
    const stuck = counter.instrument(door).provide({ guards: { isStuck: () => true } });
    createActor(stuck).start().send({ type: 'push' });
    expect(counter.result.untaken).not.toContain('closed: push line 1');
    expect(counter.result.taken).toBe(1);
  });

  it('does not affect the original machine', () => {
    const counter = new TransitionCounter();
    counter.instrument(door);
    createActor(door).start().send({ type: 'push' });
    expect(counter.result.taken).toBe(0);
  });

  it('merges campaigns: a transition is taken if any of them took it', () => {
    const one = { taken: 1, total: 3, untaken: ['b', 'c'] };
    const other = { taken: 2, total: 3, untaken: ['b'] };
    expect(mergeCoverage([one, other])).toEqual({ taken: 2, total: 3, untaken: ['b'] });
  });
});

describe('coverage', () => {
  const [impossible, another] = Object.keys(unreachable);
  const all = Object.keys(unreachable);

  it('is complete if only unreachable and rare transitions are untaken', () => {
    expect(() => assertCovered({ untaken: all })).not.toThrow();
    expect(() =>
      assertCovered({ untaken: [...all, 'a: b line 1'] }, ['a: b line 1']),
    ).not.toThrow();
    expect(() => assertCovered({ untaken: [...all, 'a: b line 1'] })).toThrow(/never taken: a: b/u);
  });

  it('fails if an unreachable transition was taken', () => {
    const untaken = all.filter((line) => line !== impossible);
    expect(() => assertCovered({ untaken })).toThrow(`listed as unreachable: ${impossible}`);
    expect(() => assertCovered({ untaken })).toThrow(NotCovered);
    expect(() => assertCovered({ untaken })).not.toThrow(another);
  });

  it('lists only existing transitions as unreachable', () => {
    const counter = new TransitionCounter();
    counter.register(server);
    subchartCoverage(counter);
    for (const line of all) expect(counter.result.untaken).toContain(line);
  });
});

describe('an instrumented server', () => {
  it('behaves exactly like a plain one', slow, () => {
    const load = [600, 700].map((at) => ({ at, client: 0, command: 1 }));
    const schedule = { servers: 3, forMs: 1_000, windows: [], load, deviations: [] };
    const counter = new TransitionCounter();
    const { digest } = play({ schedule, seed: 1 }, { machine: counter.instrument(server) });
    expect(digest).toBe(play({ schedule, seed: 1 }).digest);
    expect(counter.result.untaken).toContain('leader: TimeoutNowRequest line 1');
    expect(counter.result.untaken).not.toContain('leader: ClientRequest line 1');
    expect(counter.result.untaken).not.toContain('preCandidate: always line 1');
  });

  it('reports its coverage to a search', slow, () => {
    const { transitions } = search({
      runs: 3,
      servers: [3],
      shrinkRunsMax: 0,
      countsTransitions: true,
    });
    expect(transitions!.total).toBe(transitions!.taken + transitions!.untaken.length);
    expect(transitions!.taken).toBeGreaterThan(20);
    expect(search({ runs: 1, shrinkRunsMax: 0 }).transitions).toBeUndefined();
  });
});

describe('the subcharts of a server', () => {
  it('are counted by comparing the context before and after a step', () => {
    const counter = new TransitionCounter();
    const run = new ScriptedDiskRun(subchartCoverage(counter));
    const probing = initialProgress(2, 0);
    const leading = (progress: object) => ({ leadership: { progress } as never });
    run.steps('a', leading({ b: probing }));
    run.steps('a', leading({ b: { ...probing, isProbed: true } }));
    run.steps('a', leading({ b: { ...probing, state: 'replicating', matchIndex: 1 } }));
    const expected = new TransitionCounter();
    expected.register(progressMachine);
    const taken = expected.result.untaken.filter((line) => !counter.result.untaken.includes(line));
    expect(taken).toEqual(['probing: sent line 1', 'probing: accepted line 1']);
  });
});
