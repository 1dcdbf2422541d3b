import { describe, expect, it } from 'vitest';
import { unreachable } from '../../properties/search/unreachable.js';
import { transitionLines } from './transitionReport.js';

describe('the transition coverage report', () => {
  it('separates untaken transitions from unreachable ones, and gives the reasons', () => {
    const untaken = [
      'leader: TimeoutNowRequest line 1',
      'follower: timer.election line 2',
      'follower: PreVoteRequest line 1',
      'follower: PreVoteRequest line 3',
      'leader: snapshotStored line 1',
      'campaigning: always line 2',
      'candidate: TimeoutNowRequest line 1',
    ];
    expect(transitionLines({ taken: 1, total: 8, untaken })).toEqual([
      '1 of 8 transitions of the statecharts were taken',
      'Never taken, by event and position:',
      '  follower: timer.election 2, PreVoteRequest 1 3',
      '  campaigning: always 2',
      `No run can take these: ${unreachable['leader: TimeoutNowRequest line 1']}`,
      '  leader: TimeoutNowRequest 1',
      '  candidate: TimeoutNowRequest 1',
      `No run can take these: ${unreachable['leader: snapshotStored line 1']}`,
      '  leader: snapshotStored 1',
      '',
    ]);
  });

  it('is empty if no transitions were counted', () => {
    expect(transitionLines({ taken: 0, total: 0, untaken: [] })).toEqual([]);
  });
});
