/**
 * Each targeted schedule takes its transition. Together with 200 random runs, they take every
 * reachable transition.
 */
import { describe, expect, it } from 'vitest';
import { mergeCoverage, TransitionCounter } from '../../../laws/transitionCounter.js';
import { unreachable } from '../../../laws/unreachableTransitions.js';
import { search } from '../../../search/assertLaws.js';
import { drawn } from '../../../search/campaign.js';
import { forMsDefault } from '../../../search/faultTemplates.js';
import { play, withTransitionCounter } from '../../../search/play.js';
import { schedules } from '../../../search/schedules.js';
import { targetedSchedules, targetedSeedCount } from '../../../search/targetedSchedules.js';
import {
  assertCampaignCovered,
  assertCovered,
  playTargeted,
  rareTransitions,
  runsToCover,
  type TargetedResult,
} from './coverage.js';

const targetedResults = new Map<string, TargetedResult>();
/** No invariants: other tests check them on such runs. */
const randomSearch = { runs: 200, seed: 4, laws: [], countsTransitions: true, shrinkRunsMax: 0 };

describe('a targeted schedule takes its transition', () => {
  for (const line of Object.keys(targetedSchedules)) {
    it(`for ${line}`, () => {
      const targeted = playTargeted(line);
      targetedResults.set(line, targeted);
      expect(targeted.seed).toBeLessThanOrEqual(targetedSeedCount);
    });
  }
});

describe('the charts', () => {
  it('are fully covered by targeted and random runs together', () => {
    const { transitions: taken } = search({ ...randomSearch, waive: ['unchecked:laws'] });
    const targeted = [...targetedResults.values()].map(({ transitions }) => transitions);
    expect(() => assertCovered(mergeCoverage([...targeted, taken!]))).not.toThrow();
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
    const playOptions = withTransitionCounter(counter, { laws: [] });
    const untaken = () => lines.filter((line) => counter.result.untaken.includes(line));
    const arbitrary = schedules();
    for (let number = 0; number < runsToCover; number++) {
      const testCase = drawn(arbitrary, 6, number);
      // The targeted schedules are the only short ones.
      if (testCase.schedule.forMs < forMsDefault) play(testCase, playOptions);
      if (number % 100 === 99 && untaken().length === 0) break;
    }
    expect(untaken()).toEqual([]);
  });
});

describe('a rare transition', () => {
  it('has a targeted schedule', () => {
    expect(rareTransitions.filter((line) => !(line in targetedSchedules))).toEqual([]);
  });
});

describe('a campaign', () => {
  const untaken = [...Object.keys(unreachable), ...rareTransitions];
  const covered = { runs: runsToCover, transitions: { untaken } };

  it('of many runs must take every transition except rare and unreachable ones', () => {
    expect(() => assertCampaignCovered(covered)).not.toThrow();
    const transitions = { untaken: [...untaken, 'a: b line 1'] };
    expect(() => assertCampaignCovered({ ...covered, transitions })).toThrow(/never taken: a: b/u);
  });

  it('of few runs may miss transitions, but must not take an unreachable one', () => {
    const few = { runs: runsToCover - 1, transitions: { untaken: [...untaken, 'a: b line 1'] } };
    expect(() => assertCampaignCovered(few)).not.toThrow();
    expect(() =>
      assertCampaignCovered({ ...few, transitions: { untaken: rareTransitions } }),
    ).toThrow(/listed as unreachable/u);
  });
});
