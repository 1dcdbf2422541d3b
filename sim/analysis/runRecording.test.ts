import { describe, expect, it } from 'vitest';
import { playForTrace } from '../../properties/search/play.js';
import { recordCase } from '../../properties/search/recordCase.js';
import { slow } from '../../testSupport/sampling.js';
import { brokenFilm, staleDiskSchedule } from '../../ui/testSupport/pageFilms.fixture.js';
import { stateName } from './stateChanges.js';

const broken = brokenFilm();

describe('a film', () => {
  it('records the same run and trace as a plain simulation', () => {
    const { run, trace, servers } = playForTrace({ schedule: staleDiskSchedule, seed: 1 });
    expect(broken.run).toEqual(run);
    expect(broken.trace).toEqual(trace);
    expect(broken.servers).toEqual(servers);
  });

  it('has the state and the changes of every step', () => {
    const steps = broken.trace.filter(({ type }) => type === 'step');
    for (const { number } of steps) expect(broken.frames.has(number), String(number)).toBe(true);
    expect(broken.frames.size).toBe(steps.length);
    const elected = broken.trace.find((event) => event.type === 'step' && event.role === 'leader')!;
    const { state, changes } = broken.frames.get(elected.number)!;
    expect(state).toMatch(/^leader\./u);
    expect(changes.find(([name]) => name === 'noOpIndex')).toEqual(['noOpIndex', '', '2']);
  });

  it('records when a process died', () => {
    const [end, ...others] = broken.ends;
    expect(others).toEqual([]);
    expect(end!.server).toBe('s2');
    expect(end!.at).toBeLessThanOrEqual(1_200);
    expect(end!.at).toBeGreaterThan(1_150);
  });

  it('stops at the time given by until', () => {
    const { run, trace } = recordCase({ schedule: staleDiskSchedule, seed: 1 }, { until: 300 });
    expect(run.virtualMs).toBe(300);
    expect(trace).toEqual(broken.trace.filter(({ at }) => at <= 300));
  });

  it('has the stuck operations, and linearization points for those before them', slow, () => {
    const load = [...staleDiskSchedule.load, { at: 1_400, client: 1 }];
    const { linearization, run } = recordCase(
      { schedule: { ...staleDiskSchedule, load }, seed: 1 },
      { laws: [] },
    );
    expect(linearization!.verdict).toBe('violated');
    expect(linearization!.stuckAt).toEqual([10]);
    for (const [index, at] of linearization!.moments) {
      const { called, returned = Number.POSITIVE_INFINITY } = run.history[index]!;
      expect(at).toBeGreaterThanOrEqual(called);
      expect(at).toBeLessThanOrEqual(returned);
    }
  });
});

describe('stateName', () => {
  it('joins the names of all enclosing states', () => {
    expect(stateName({ value: 'follower' } as never)).toBe('follower');
    expect(stateName({ value: { leader: { serving: 'well' } } } as never)).toBe(
      'leader.serving.well',
    );
  });
});
