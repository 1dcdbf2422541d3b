/** Tests what the outcome of a proposal promises: `notDone` never takes effect, `unknown` may. */
import { describe, expect, it } from 'vitest';
import { changingCluster } from '../testSupport/harnesses/changingCluster.js';
import { slow } from '../testSupport/sampling.js';

/** Proposes to add 100 to a total of 1 on a leader, then lets that leader hear no responses. */
async function proposeWithoutResponses({ reachesFollowers }: { reachesFollowers: boolean }) {
  const cluster = await changingCluster(['a', 'b', 'c'], []);
  const leader = cluster.leader();
  const followerIds = [...cluster.servers.keys()].filter((id) => id !== leader.id);
  for (const id of followerIds) {
    cluster.network.cut(id, leader.id);
    if (!reachesFollowers) cluster.network.cut(leader.id, id);
  }
  const proposal = leader.propose(100);
  if (!proposal.isLeader) throw new Error('the leader rejected the proposal');
  const heal = () => {
    for (const id of followerIds) {
      cluster.network.heal(id, leader.id);
      cluster.network.heal(leader.id, id);
    }
  };
  const follower = cluster.servers.get(followerIds[0]!)!;
  return { wait: cluster.wait, leader, follower, outcome: proposal.outcome, heal };
}

describe('the outcome of a proposal', () => {
  it('is notDone if a new leader overwrites the entry, which is never applied', async () => {
    const { wait, leader, follower, outcome, heal } = await proposeWithoutResponses({
      reachesFollowers: false,
    });
    expect(await wait(follower.execute(1))).toBe(2);
    heal();
    const error = { code: 'RAFT_NOT_LEADER', outcome: 'notDone' };
    expect(await wait(outcome)).toMatchObject({ type: 'notDone', error });
    expect(await wait(leader.query())).toBe(2);
  });

  it(
    'is unknown after a timeout, when a new leader may have committed the entry',
    slow,
    async () => {
      const { wait, follower, outcome } = await proposeWithoutResponses({ reachesFollowers: true });
      const error = { code: 'RAFT_TIMEOUT', outcome: 'unknown' };
      expect(await wait(outcome)).toMatchObject({ type: 'unknown', error });
      expect(await wait(follower.query())).toBe(101);
    },
  );
});
