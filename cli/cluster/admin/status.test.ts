import { describe, expect, it } from 'vitest';
import type { KvReport } from '../../../services/platform/host/group/serverReport.js';
import { ConnectionError, replyError } from '../client/redisClient.js';
import { leaderReport, type ReportResult } from '../client/serverReports.js';
import { statusDocument, statusTable, versionLines } from './status.js';

function resultOf(port: number, report: Partial<KvReport>): ReportResult {
  const fullReport: KvReport = {
    id: 's1',
    role: 'follower',
    term: 7,
    leaderId: 's2',
    commitIndex: 90,
    lastApplied: 89,
    lastIndex: 91,
    baseIndex: 0,
    snapshotIndex: 0,
    logTimeMs: 0,
    sessions: 0,
    disk: 'ok',
    transferTo: null,
    members: [],
    membersIndex: 1,
    membersWanted: [],
    followers: {},
    snapshotError: null,
    dataBytes: 30,
    dataBytesMax: 200,
    fullServers: [],
    keys: 5,
    expires: 0,
    ...report,
  };
  return { address: { host: 'h', port }, report: fullReport, error: undefined };
}

const laggingFollower = {
  state: 'replicating',
  matchIndex: 80,
  lagEntries: 11,
  lagBytes: 1_100,
  lagMs: 42.4,
  silentMs: 3,
  snapshotOffset: undefined,
} as const;
const follower = resultOf(1, {});
const leader = resultOf(2, {
  id: 's2',
  role: 'leader',
  snapshotIndex: 40,
  followers: { s1: laggingFollower },
});
const down: ReportResult = {
  address: { host: 'h', port: 3 },
  report: undefined,
  error: new ConnectionError('no server at h:3', 'connection refused'),
};

describe('the table of servers', () => {
  it('shows the lag of each follower as reported by the leader, and servers that are down', () => {
    const lines = statusTable([follower, leader, down]).map((line) => line.split(/ {2,}/u));
    const [header, ...rows] = lines.map(([address, ...cells]) => [address, cells.join(' ')]);
    const expectedHeader =
      'SERVER ROLE TERM LEADER COMMITTED APPLIED SNAPSHOT LAG LAG MS DISK KEYS MEMORY ' +
      'RELEASE LEVEL';
    expect(header).toEqual(['ADDRESS', expectedHeader]);
    expect(rows).toEqual([
      ['h:1', 's1 follower 7 s2 90 89 - 11 42 ok 5 15% - -'],
      ['h:2', 's2 leader 7 s2 90 89 40 - - ok 5 15% - -'],
      ['h:3', '- down - - - - - - - - - - - -'],
    ]);
  });

  it('does not call a server down that asks for a password', () => {
    const error = replyError(down.address, 'NOAUTH Authentication required.');
    expect(statusTable([{ ...down, error }])[1]).toMatch(/^h:3 +- +unknown /u);
  });

  it('prefers the leader with the highest term', () => {
    const deposedLeader = resultOf(4, { id: 's4', role: 'leader', term: 6 });
    expect(leaderReport([deposedLeader, leader, down])?.id).toBe('s2');
    expect(leaderReport([follower, down])).toBeUndefined();
  });
});

it('shows the versions of replicated machines as the leader reports them', () => {
  const versions = { active: 2, deployed: 2, oldestNeeded: 2, summary: 'version 2 is active' };
  const servers = [follower, resultOf(2, { role: 'leader', versions })];
  expect(versionLines(servers)).toEqual(['machines: version 2 is active']);
  expect(versionLines(servers, 'main/2')).toEqual(['machines of main/2: version 2 is active']);
  expect(versionLines([follower, leader])).toEqual([]);
});

describe('the JSON status', () => {
  it('always has every field', () => {
    expect(statusDocument([leader, down])).toEqual({
      leaderId: 's2',
      term: 7,
      servers: [
        { address: 'h:2', error: null, status: leader.report },
        { address: 'h:3', error: 'no server at h:3', status: null },
      ],
    });
    expect(statusDocument([down])).toMatchObject({ leaderId: null, term: null });
  });
});
