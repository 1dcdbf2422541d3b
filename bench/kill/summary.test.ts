import { describe, expect, it } from 'vitest';
import { AppendHistory } from './history.js';
import type { ProcessFault, RoundGaps } from './rounds.js';
import { roundLine, summaryLines } from './summary.js';

function gaps(
  fault: ProcessFault,
  number: number,
  ms: number,
  extraGapsMs: readonly number[] = [],
): RoundGaps {
  const plan = { fault, number, quietMs: 0, follower: 0 };
  const observations = {
    leaderBefore: 's1 in 2',
    leaderAfter: 's2 in 3',
    recoveredMs: 1_700,
    stallMs: 12,
  };
  const longest = { fromMs: 1_000, toMs: 1_000 + ms };
  const others = extraGapsMs.map((otherMs) => ({ fromMs: 2_000, toMs: 2_000 + otherMs }));
  return {
    round: { ...plan, ...observations, beganMs: 1_000, endedMs: 3_000 },
    longestGap: longest,
    reportedGaps: [longest, ...others],
  };
}

describe('the summary', () => {
  it('has a line for each round', () => {
    expect(roundLine(gaps('kill leader', 3, 251), 4_000)).toBe(
      'kill leader 3      s1 in 2 -> s2 in 3    gap   251 ms  recovered after 0.70 s  ' +
        'stall  12 ms  2,000 per second',
    );
  });

  it('has the median and the longest gap of each fault, and the round of the longest', () => {
    const kills = [300, 200, 250].map((ms, i) => gaps('kill leader', i + 1, ms));
    const lines = summaryLines(new AppendHistory(() => 0), [...kills, gaps('kill all', 1, 1_800)]);
    expect(lines).toContainEqual(expect.stringMatching(/^kill leader +3 +250 +300 +1$/u));
    expect(lines).toContainEqual(expect.stringMatching(/^kill all +1 +1800 +1800 +1$/u));
    expect(lines).toContainEqual(
      expect.stringMatching(/^Median after the loss of a leader: 250 /u),
    );
    expect(lines).toContain('Longest stall of the load itself: 12 ms');
  });

  it('lists the gaps of a round that has several', () => {
    const lines = summaryLines(new AppendHistory(() => 0), [gaps('kill leader', 1, 300, [150])]);
    expect(lines.at(-1)).toBe('  kill leader 1: 300 ms (from 0 ms on), 150 ms (from 1000 ms on)');
  });

  it('counts outcomes, and names those that never occurred', () => {
    const history = new AppendHistory(() => 0);
    history.recordOutcome(history.recordSend('r1', 'k'), { type: 'done' });
    const [redis, clerk, untested] = summaryLines(history, []);
    expect(redis).toBe('ioredis: 1 acknowledged, 0 not done, 0 unknown');
    expect(clerk).toBe('Clerk: 0 acknowledged, 0 not done, 0 unknown');
    expect(untested).toMatch(/no append was rejected, no outcome was unknown/u);
  });
});
