import { describe, expect, it } from 'vitest';
import { type MemberRound, memberLine, membersSummary, verifyMemberGaps } from './memberRounds.js';

/** Returns a change that lasts from 0 to 1,000 ms. */
function round(change: Partial<MemberRound>): MemberRound {
  const defaults = {
    command: 'member remove s1',
    memberCount: 2,
    removedLeader: false,
    withKills: false,
  };
  return { ...defaults, beganMs: 0, endedMs: 1_000, errors: [], stallMs: 0, ...change };
}

function acknowledgedWithGap(gapMs: number): number[] {
  const times = Array.from({ length: 101 }, (_, i) => i * 10);
  return times.filter((ms) => ms <= 300 || ms >= 300 + gapMs);
}

describe('a change of members', () => {
  it('may cause a longer gap if it removes the leader', () => {
    const rounds = [round({}), round({ removedLeader: true, command: 'member remove s2' })];
    expect(verifyMemberGaps(rounds, acknowledgedWithGap(90), 0)).toEqual([]);
    expect(verifyMemberGaps(rounds, acknowledgedWithGap(100), 0)).toEqual([
      '"member remove s1": a gap of 100 ms beyond 0 ms of machine noise; it must be below 100',
    ]);
    expect(verifyMemberGaps(rounds, acknowledgedWithGap(500), 0)).toHaveLength(2);
  });

  it('is not blamed for machine noise or stalls of the load', () => {
    expect(verifyMemberGaps([round({ stallMs: 40 })], acknowledgedWithGap(130), 0)).toEqual([]);
    expect(verifyMemberGaps([round({})], acknowledgedWithGap(130), 20)).toEqual([]);
  });

  it('has no gap limit while servers are killed', () => {
    expect(verifyMemberGaps([round({ withKills: true })], acknowledgedWithGap(600), 0)).toEqual([]);
  });

  it('is reported with its retries', () => {
    const errors = ['s4 does not answer', 's4 does not answer'];
    expect(memberLine(round({ errors, removedLeader: true }), acknowledgedWithGap(120))).toMatch(
      /^member remove s1 \(leader\) +2 members +1\.00 s +gap +120 ms .* retried 2 times$/u,
    );
    expect(membersSummary([round({ errors })], acknowledgedWithGap(120))).toContain(
      '  2 times: s4 does not answer',
    );
  });
});
