import { describe, expect, it } from 'vitest';
import type { FollowerStatus } from '../../../actors/observing/status.js';
import { changeProgressText, membersDocument, membersTable } from './membersReport.js';
import type { MembersView } from './membersView.js';

const follower = (overrides: Partial<FollowerStatus>): FollowerStatus => ({
  state: 'replicating',
  matchIndex: 5,
  lagEntries: 0,
  lagBytes: 0,
  lagMs: 0,
  silentMs: 0,
  snapshotOffset: undefined,
  ...overrides,
});

const settled: MembersView = {
  from: { host: 'h', port: 1 },
  cluster: 'main',
  founding: 's1,s2',
  leaderId: 's1',
  index: 7,
  isCommitted: true,
  members: [
    { id: 's1', address: 'one:7101', role: 'voter' },
    { id: 's2', address: 'two:7101', role: 'voter' },
  ],
  wanted: [],
  retired: ['s0'],
  followers: { s2: follower({ lagEntries: 3, lagMs: 12.4 }) },
};
const s4 = { id: 's4', address: 'four:7101', role: 'learner' } as const;
const withLearner: MembersView = {
  ...settled,
  members: [...settled.members, s4],
  wanted: ['s1', 's2', 's4'],
};

describe('the members of a cluster', () => {
  it('are a table, with dashes for unknown values', () => {
    expect(membersTable(withLearner)).toEqual([
      'SERVER  ADDRESS    ROLE     LAG  LAG MS',
      's1      one:7101   leader     -       -',
      's2      two:7101   voter      3      12',
      's4      four:7101  learner    -       -',
    ]);
  });

  it('have a JSON form', () => {
    const { from: _from, followers: _followers, ...rest } = settled;
    const [s1, s2] = settled.members;
    const members = [
      { ...s1, lagEntries: null, lagMs: null },
      { ...s2, lagEntries: 3, lagMs: 12.4 },
    ];
    expect(membersDocument(settled)).toEqual({ ...rest, members });
  });
});

describe('a change in progress', () => {
  const text = (overrides: Partial<FollowerStatus>) =>
    changeProgressText({ ...withLearner, followers: { s4: follower(overrides) } });

  it('reports what it waits for', () => {
    expect(text({ lagEntries: 812 })).toBe('s4 is receiving the log: 812 entries to go');
    expect(text({ snapshotOffset: 12_345_678 })).toBe('s4 is receiving a snapshot: 12.3 MB so far');
    expect(text({ silentMs: 9_000 })).toBe('s4 does not respond: is it running?');
    expect(changeProgressText(withLearner)).toBe('s4 is receiving the log');
    const joint = { ...settled, wanted: ['s1'] };
    expect(changeProgressText(joint)).toBe(
      'waiting for the old and the new members to confirm the change',
    );
    const uncommitted = { ...settled, isCommitted: false };
    expect(changeProgressText(uncommitted)).toBe('waiting for a majority to commit the change');
  });

  it('is over once the final configuration is committed', () => {
    expect(changeProgressText(settled)).toBe(undefined);
  });
});
