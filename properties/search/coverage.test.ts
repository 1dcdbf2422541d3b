/**
 * Each targeted schedule takes its transition. Together with 200 random runs, they take every
 * reachable transition.
 */
import { describe, expect, it } from 'vitest';
import { aimedSchedules, aimedSeeds } from './aimedSchedules.js';
import { search } from './assertLaws.js';
import { drawn } from './campaign.js';
import { type Aimed, aimAt, assertCampaignCovered, rareLines, runsToCover } from './coverage.js';
import { countedBy, play } from './play.js';
import { forMsDefault } from './scenes.js';
import { schedules } from './schedules.js';
import { TransitionCounter, together } from './transitionCounter.js';
import { assertCovered, unreachable } from './unreachable.js';

const aims = new Map<string, Aimed>();
/** No invariants: other tests check them on such runs. */
const ordinary = { runs: 200, seed: 4, laws: [], countsTransitions: true, shrinkRunsMax: 0 };

describe('a targeted schedule takes its transition', () => {
  for (const line of Object.keys(aimedSchedules)) {
    it(`for ${line}`, () => {
      const aimed = aimAt(line);
      aims.set(line, aimed);
      expect(aimed.seed).toBeLessThanOrEqual(aimedSeeds);
    });
  }
});

describe('the charts', () => {
  it('are fully covered by targeted and random runs together', () => {
    const { transitions: taken } = search(ordinary);
    const aimed = [...aims.values()].map(({ transitions }) => transitions);
    expect(() => assertCovered(together([...aimed, taken!]))).not.toThrow();
  });
});

describe('a search', () => {
  it('delivers snapshots to candidates, and chunks while another is being stored', () => {
    const lines = [
      ...[1, 2, 3].map((line) => `candidate: InstallSnapshotRequest line ${line}`),
      ...[1, 2].map((line) => `candidate: InstallSnapshotResponse line ${line}`),
      ...[1, 2].map((line) => `storing: chunk line ${line}`),
    ];
    const counter = new TransitionCounter();
    const counting = countedBy(counter, { laws: [] });
    const untaken = () => lines.filter((line) => counter.result.untaken.includes(line));
    const from = schedules();
    for (let number = 0; number < runsToCover; number++) {
      const one = drawn(from, 6, number);
      // The targeted schedules are the only short ones.
      if (one.schedule.forMs < forMsDefault) play(one, counting);
      if (number % 100 === 99 && untaken().length === 0) break;
    }
    expect(untaken()).toEqual([]);
  });
});

describe('a rare transition', () => {
  it('has a targeted schedule', () => {
    expect(rareLines.filter((line) => !(line in aimedSchedules))).toEqual([]);
  });
});

describe('a campaign', () => {
  const untaken = [...Object.keys(unreachable), ...rareLines];
  const covered = { runs: runsToCover, transitions: { untaken } };

  it('of many runs must take every transition except rare and unreachable ones', () => {
    expect(() => assertCampaignCovered(covered)).not.toThrow();
    const transitions = { untaken: [...untaken, 'a: b line 1'] };
    expect(() => assertCampaignCovered({ ...covered, transitions })).toThrow(/never taken: a: b/u);
  });

  it('of few runs may miss transitions, but must not take an unreachable one', () => {
    const few = { runs: runsToCover - 1, transitions: { untaken: [...untaken, 'a: b line 1'] } };
    expect(() => assertCampaignCovered(few)).not.toThrow();
    expect(() => assertCampaignCovered({ ...few, transitions: { untaken: rareLines } })).toThrow(
      /listed as unreachable/u,
    );
  });
});
