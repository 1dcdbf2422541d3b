import { describe, expect, it } from 'vitest';
import { initialMemberCount } from './changingCluster.js';
import { memberArgs, memberStep, stepsPerCycle } from './memberSteps.js';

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
