import { describe, expect, it } from 'vitest';
import { ClusterPoller, type ClusterStatus, type ServerStatus } from './clusterPolling.js';

function server(id: string, overrides: Partial<ServerStatus> = {}): ServerStatus {
  const role = id === 's1' ? 'leader' : 'follower';
  const indexes = { commitIndex: 100, lastApplied: 100, lastIndex: 100 };
  return { id, role, term: 3, leaderId: 's1', ...indexes, ...overrides };
}

const [s1, s2, s3] = [server('s1'), server('s2'), server('s3')];

/** A poller that times out after its first check. */
const pollerOf = (...statuses: ClusterStatus) => new ClusterPoller(async () => statuses, 0);

describe('the leader', () => {
  it('is the server that a majority follows in its term', async () => {
    expect(await pollerOf(undefined, s1, s2).leader()).toBe(s1);
  });

  it('is not a server that only claims leadership', async () => {
    await expect(pollerOf(s1, undefined, undefined).leader()).rejects.toThrow('for a leader');
    const newLeader = server('s2', { role: 'leader', leaderId: 's2', term: 4 });
    const follower = server('s3', { leaderId: 's2', term: 4 });
    expect(await pollerOf(s1, newLeader, follower).leader()).toBe(newLeader);
  });
});

describe('a cluster', () => {
  it('has caught up when all servers follow the leader within the allowed lag', async () => {
    expect(await pollerOf(s1, s2, server('s3', { lastApplied: 92 })).caughtUp(8)).toBe(s1);
  });

  it('has not caught up while a server is down, follows another leader or lags', async () => {
    for (const third of [
      undefined,
      server('s3', { leaderId: null }),
      server('s3', { term: 2 }),
      server('s3', { lastApplied: 91 }),
    ]) {
      await expect(pollerOf(s1, s2, third).caughtUp(8)).rejects.toThrow('to catch up');
    }
  });

  it("has converged when all servers have applied the leader's last entry", async () => {
    expect(await pollerOf(s1, s2, s3).converged()).toBe(s1);
    const lagging = ['commitIndex', 'lastApplied', 'lastIndex'].map((index) =>
      server('s3', { [index]: 99 }),
    );
    for (const third of [...lagging, undefined]) {
      await expect(pollerOf(s1, s2, third).converged()).rejects.toThrow('to converge');
    }
  });
});
