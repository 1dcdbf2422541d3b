/** Membership changes in a test cluster. */
import { describe, expect, it, onTestFinished } from 'vitest';
import { fromReducer } from '../../actors/applying/fromReducer.js';
import { slow } from '../../testSupport/sampling.js';
import { createTestCluster } from './createTestCluster.js';

const counter = fromReducer({
  initial: 0,
  apply: (total, add: number) => ({ state: total + add, result: total + add }),
});

/** Creates a cluster of three servers, plus `newcomers` spare ones. */
function counterCluster(newcomers: number) {
  const cluster = createTestCluster({ stateMachine: counter, newcomers });
  onTestFinished(() => cluster.stop());
  return cluster;
}

describe('members of a test cluster', () => {
  it('can be replaced one by one, even while a server is down', slow, async () => {
    const cluster = counterCluster(3);
    await cluster.settled(cluster.execute(1));
    for (const number of [1, 2, 3]) {
      const change = { add: [`s${number + 3}`], remove: [`s${number}`] };
      const changing = cluster.changeMembers(change);
      if (number === 2) {
        await cluster.advance(5);
        const leader = cluster.leader()!;
        cluster.crash(leader);
        await cluster.advance(2_000);
        cluster.restart(leader);
      }
      await cluster.settled(changing);
    }
    expect(await cluster.settled(cluster.execute(1))).toBe(2);
    expect(['s4', 's5', 's6']).toContain(cluster.leader());
    cluster.check();
  });

  it('can only be added from the spare servers', async () => {
    const cluster = counterCluster(1);
    const refused = {
      code: 'RAFT_CHANGE_REFUSED',
      message: 's1 is a member already; choose a new id',
    };
    const twice = cluster.changeMembers({ add: ['s1'] });
    await expect(cluster.settled(twice)).rejects.toMatchObject(refused);
    await expect(cluster.changeMembers({ add: ['s5'] })).rejects.toThrow(
      'there is no s5, only s1, s2, s3, s4; set the option newcomers to provide spare servers',
    );
    expect(() => counterCluster(8)).toThrow('newcomers: 8 is not an integer');
  });
});
