import { describe, expect, it } from 'vitest';
import type { Round } from '../rounds.js';
import { interruptionLines, interruptionsOf, verifyInterruptions } from './runCase.js';

/**
 * Returns a trial with one leader kill and an acknowledgement every 10 ms, except during the gaps.
 */
function trial(...gaps: readonly (readonly [number, number])[]) {
  const times = Array.from({ length: 500 }, (_, i) => i * 10);
  const acknowledgedMs = times.filter((ms) => gaps.every(([from, to]) => ms <= from || ms >= to));
  const plan = { fault: 'kill leader', number: 1, quietMs: 0, follower: 0 } as const;
  const observations = { leaderBefore: 's1', leaderAfter: 's2', stallMs: 0 };
  const round: Round = {
    ...plan,
    ...observations,
    beganMs: 1_000,
    recoveredMs: 2_000,
    endedMs: 4_000,
  };
  const longest = { fromMs: 0, toMs: 0 };
  return { history: { acknowledgedMs }, gaps: [{ round, longestGap: longest, reportedGaps: [] }] };
}

describe('the interruptions of a trial', () => {
  it('are the longest gap between a kill and recovery, and the longest overall', () => {
    expect(interruptionsOf(trial([1_010, 1_300]))).toEqual({ afterKillMs: 290, overallMs: 290 });
    const withOthers = trial([500, 900], [1_010, 1_300], [3_000, 3_800]);
    expect(interruptionsOf(withOthers)).toEqual({ afterKillMs: 290, overallMs: 800 });
  });

  it('may end long after the servers had caught up', () => {
    expect(interruptionsOf(trial([1_500, 3_500]))).toEqual({
      afterKillMs: 2_000,
      overallMs: 2_000,
    });
  });
});

describe('the comparison with etcd', () => {
  const raftchart = { afterKillMs: 300, overallMs: 900 };

  it('shows both systems, or a dash if etcd did not run', () => {
    expect(interruptionLines(raftchart, { afterKillMs: 1_400, overallMs: 1_500 }).at(-1)).toMatch(
      /^overall +900 +1500$/u,
    );
    expect(interruptionLines(raftchart, undefined).at(-1)).toMatch(/^overall +900 +-$/u);
  });

  it('fails if raftchart takes more than twice as long', () => {
    expect(verifyInterruptions(raftchart, { afterKillMs: 150, overallMs: 450 })).toEqual([]);
    expect(verifyInterruptions(raftchart, { afterKillMs: 1_400, overallMs: 449 })).toEqual([
      expect.stringMatching(/violated overall: 900 ms, and 449 ms in etcd$/u),
    ]);
  });
});
