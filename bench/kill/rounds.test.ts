import { describe, expect, it } from 'vitest';
import {
  gapMsMax,
  gapsOfRounds,
  medianGapMs,
  type ProcessFault,
  plannedRounds,
  type Round,
  verifyGaps,
} from './rounds.js';

describe('the plan', () => {
  it('has the leader kills first, then the rounds of each other fault', () => {
    const planned = plannedRounds({ rounds: 2, repeats: 1, seed: 1 });
    expect(planned.map(({ fault, number }) => `${fault} ${number}`)).toEqual([
      'kill leader 1',
      'kill leader 2',
      'stop leader 1',
      'stop follower 1',
      'kill followers 1',
      'overrule leader 1',
      'kill majority 1',
      'kill all 1',
    ]);
  });

  it('depends only on the seed', () => {
    const plan = (seed: number) => plannedRounds({ rounds: 20, repeats: 3, seed });
    expect(plan(1)).toEqual(plan(1));
    expect(plan(1)).not.toEqual(plan(2));
  });

  it('targets both followers, each time after a fault-free period', () => {
    const planned = plannedRounds({ rounds: 20, repeats: 3, seed: 1 });
    expect(new Set(planned.map(({ follower }) => follower))).toEqual(new Set([0, 1]));
    for (const { quietMs } of planned) expect(quietMs).toBeGreaterThanOrEqual(1_000);
  });
});

function round(fault: ProcessFault, beganMs: number, endedMs: number): Round {
  const plan = { fault, number: 1, quietMs: 0, follower: 0 };
  const observations = { leaderBefore: 's1', leaderAfter: 's2', recoveredMs: endedMs, stallMs: 12 };
  return { ...plan, ...observations, beganMs, endedMs };
}

/** Returns one acknowledgement every 10 ms, except during the gaps. */
function acknowledgements(toMs: number, ...gaps: readonly (readonly [number, number])[]): number[] {
  const times = Array.from({ length: toMs / 10 + 1 }, (_, i) => i * 10);
  return times.filter((ms) => gaps.every(([from, to]) => ms <= from || ms >= to));
}

describe('the gaps of the rounds', () => {
  it('belong to the round of the preceding fault', () => {
    const rounds = [round('kill leader', 1_000, 3_000), round('stop follower', 3_000, 5_000)];
    const acknowledged = acknowledgements(5_000, [1_000, 1_300], [2_000, 2_150], [3_500, 3_560]);
    const [first, second] = gapsOfRounds(rounds, acknowledged);
    expect(first!.longestGap).toEqual({ fromMs: 1_000, toMs: 1_300 });
    expect(first!.reportedGaps).toEqual([first!.longestGap, { fromMs: 2_000, toMs: 2_150 }]);
    expect(second!.longestGap).toEqual({ fromMs: 3_500, toMs: 3_560 });
    expect(second!.reportedGaps).toEqual([]);
  });

  it('pass within the limits', () => {
    const acknowledged = acknowledgements(5_000, [1_000, 1_490]);
    const gaps = gapsOfRounds([round('kill leader', 1_000, 5_000)], acknowledged);
    expect(medianGapMs(gaps)).toBe(490);
    expect(verifyGaps(gaps)).toEqual([]);
  });

  it('fail if their median is too long', () => {
    const acknowledged = acknowledgements(5_000, [1_000, 1_500]);
    const gaps = gapsOfRounds([round('stop leader', 1_000, 5_000)], acknowledged);
    expect(verifyGaps(gaps)).toEqual([
      'the median gap without a leader is 500 ms; it must be below 500',
    ]);
  });

  it('fail if one is too long, and the message includes the stall of the load', () => {
    const acknowledged = acknowledgements(9_000, [1_000, 1_000 + gapMsMax + 10]);
    const gaps = gapsOfRounds([round('stop follower', 1_000, 9_000)], acknowledged);
    expect(verifyGaps(gaps)).toEqual([
      'stop follower 1: a gap of 1010 ms; 1000 are allowed (the load itself stalled for 12)',
    ]);
  });

  it('may be long while no majority is up', () => {
    const acknowledged = acknowledgements(9_000, [1_000, 6_000]);
    for (const fault of ['kill followers', 'kill all'] as const) {
      const gaps = gapsOfRounds([round(fault, 1_000, 9_000)], acknowledged);
      expect(verifyGaps(gaps)).toEqual([]);
      expect(medianGapMs(gaps)).toBeUndefined();
    }
  });
});
