import { describe, expect, it } from 'vitest';
import { initialMemberCount } from './changingCluster.js';
import {
  formatGapsAndRetries,
  type MemberRound,
  memberArgs,
  memberLine,
  memberStep,
  stepsPerCycle,
  verifyMemberGaps,
} from './memberRounds.js';

const commandFor = (joining: readonly number[], leaving?: number) =>
  memberArgs({ joining, leaving }, (server) => `h:${server}`).join(' ');

it('a membership change maps to the documented command', () => {
  expect(commandFor([3, 4])).toBe('member add s4=h:3,s5=h:4');
  expect(commandFor([], 0)).toBe('member remove s1');
  expect(commandFor([3], 0)).toBe('member replace s1 s4=h:3');
});

/** Returns the number of members after each step of the first cycle. */
function sizes(): number[] {
  let size = initialMemberCount;
  return Array.from({ length: stepsPerCycle }, (_, i) => {
    const { joining, leaving } = memberStep(i);
    size += joining - (leaving === undefined ? 0 : 1);
    return size;
  });
}

describe('the changes of members', () => {
  it('replace all three, and then go through 1, 3, 5 and 3 again', () => {
    expect(sizes()).toEqual([3, 3, 3, 2, 1, 3, 5, 4, 3]);
  });

  it('alternate between removing the leader and a follower, and swap in the next cycle', () => {
    const [first, second] = [0, stepsPerCycle].map((from) =>
      Array.from({ length: stepsPerCycle }, (_, i) => memberStep(from + i).leaving),
    );
    expect(first!.filter((leaving) => leaving !== undefined)).toEqual([
      'leader',
      'follower',
      'leader',
      'follower',
      'leader',
      'follower',
      'leader',
    ]);
    const opposite = { leader: 'follower', follower: 'leader' } as const;
    expect(second).toEqual(first!.map((leaving) => leaving && opposite[leaving]));
  });
});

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
    expect(formatGapsAndRetries([round({ errors })], acknowledgedWithGap(120))).toContain(
      '  2 times: s4 does not answer',
    );
  });
});
