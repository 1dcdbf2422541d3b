import { describe, expect, it } from 'vitest';
import { nearestName } from './nearestName.js';

describe('the nearest name', () => {
  it('has the smallest edit distance, ignoring case', () => {
    const names = ['follower', 'leader', 'leader.serving'];
    expect(nearestName('ledaer', names)).toBe('leader');
    expect(nearestName('Leader.Servin', names)).toBe('leader.serving');
  });

  it('is undefined if no name is similar', () => {
    expect(nearestName('queue', ['follower', 'leader'])).toBeUndefined();
    expect(nearestName('queue', [])).toBeUndefined();
  });
});
