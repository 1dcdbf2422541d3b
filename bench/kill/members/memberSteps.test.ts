import { describe, expect, it } from 'vitest';
import { initialMemberCount, memberStep, stepsPerCycle } from './memberSteps.js';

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
