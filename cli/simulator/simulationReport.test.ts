import { describe, expect, it } from 'vitest';
import { unreachable } from '../../properties/laws/unreachableTransitions.js';
import { type Campaign, campaign } from '../../properties/search/campaign.js';
import { play } from '../../properties/search/play.js';
import { schedules } from '../../properties/search/schedules.js';
import type { CampaignScope } from './runBatchOptions.js';
import {
  campaignLines,
  campaignResult,
  transitionLines,
  verdictExitCode,
} from './simulationReport.js';

/** Returns a campaign of one run with one server, with `overrides` applied. */
function campaignWith(overrides: Partial<Campaign> = {}): Campaign {
  const [first] = campaign({
    schedules: schedules({ servers: 1, forMs: 100 }),
    play: (testCase) => play(testCase, { laws: [] }),
  });
  return { ...first!, ...overrides };
}

describe('the report of a campaign', () => {
  it('uses the singular for one run', () => {
    const broken = { 'Log Matching': 1, Progress: 2 };
    const lines = campaignLines(campaignWith({ ok: false, broken }), 1_000);
    expect(lines[0]).toMatch(/^1 run, /u);
    expect(lines).toContain('Log Matching: broken by 1 run');
    expect(lines).toContain('Progress: broken by 2 runs');
  });

  it('rewords situations for people, and keeps their keys in JSON', () => {
    const sometimes = {
      'a client switched to another server': 1,
      'a leader sent TimeoutNow to its successor': 0,
    };
    const campaign = campaignWith({
      sometimes,
      missed: ['a leader sent TimeoutNow to its successor'],
    });
    const text = campaignLines(campaign, 1).join('\n');
    expect(text).toContain('a client switched to another server');
    expect(text).toContain('Never seen:\n  a leader sent TimeoutNow to its successor');
    expect(campaignResult(campaign, 1, {} as CampaignScope).sometimes).toEqual(sometimes);
  });

  it('lists missed coverage separately', () => {
    const sometimes = { 'a leader was elected': 1_200, 'a session had expired': 0 };
    const lines = campaignLines(campaignWith({ sometimes, missed: ['a session had expired'] }), 1);
    const index = lines.indexOf('Never seen:');
    expect(lines.slice(index - 2, index + 3)).toEqual([
      'SITUATION             TIMES',
      'a leader was elected  1,200',
      'Never seen:',
      '  a session had expired',
      '',
    ]);
  });
});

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

it('is undecided if the check of a single history gave up, and nothing else failed', () => {
  const undecided = 'Linearizability (undecided)';
  expect([[], [undecided], [undecided, 'Progress']].map(verdictExitCode)).toEqual([0, 3, 1]);
});
