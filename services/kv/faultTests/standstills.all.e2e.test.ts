/** Tests processes that pause: a stalled event loop, or SIGSTOP. */
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import {
  electionTimeoutMs,
  FaultyCluster,
  redisClient,
  retryingClient,
  type TestServerId,
} from './faultyCluster.fixture.js';
import { Ledger } from './ledger.fixture.js';

/** If the real machine delayed a server for longer, an election is not the test's fault. */
const machineDelayMsMax = electionTimeoutMs / 2;

let cluster: FaultyCluster;
let ledger: Ledger;
let leader: TestServerId;
let follower: TestServerId;
let term: number;

beforeAll(async () => {
  cluster = await FaultyCluster.bootstrap();
});
afterAll(() => cluster.end());

beforeEach(async () => {
  ({ id: leader, term } = await cluster.recover());
  follower = cluster.others(leader)[0]!;
  ledger = new Ledger(cluster);
  ledger.start();
  await ledger.waitForAcks(100);
  await cluster.machineDelayMs(cluster.ids);
  return () => ledger.stop();
});

/** Expects the same leader and term as in `since`, unless the real machine caused a long delay. */
async function expectNoElection(
  since: { readonly id: TestServerId; readonly term: number },
  stalled: TestServerId,
) {
  const current = await cluster.caughtUp();
  const machineDelayMs = await cluster.machineDelayMs(cluster.others(stalled));
  if (machineDelayMs < machineDelayMsMax) expect(current).toMatchObject(since);
}

describe('a stalled event loop', () => {
  it('on a follower, for less than an election timeout, causes no election', async () => {
    for (let i = 0; i < 3; i++) {
      await cluster.server(follower).inject({ type: 'stall', ms: electionTimeoutMs / 2 });
      await ledger.waitForAcks(30);
    }
    await ledger.verify();
    await expectNoElection({ id: leader, term }, follower);
  });

  it('on the leader, for longer, causes at most one election', async () => {
    const before = cluster.termsLed();
    await cluster.server(leader).inject({ type: 'stall', ms: 2 * electionTimeoutMs });
    await ledger.waitForAcks(100);
    await ledger.verify();
    await cluster.caughtUp();
    const elections = cluster.termsLed().size - before.size;
    const machineDelayMs = await cluster.machineDelayMs(cluster.others(leader));
    if (machineDelayMs < machineDelayMsMax) expect(elections).toBeLessThanOrEqual(1);
  });
});

describe('a process that is stopped (SIGSTOP)', () => {
  it('if it leads, is replaced and serves no stale read', async () => {
    const reader = redisClient(cluster.redisPort(leader));
    await reader.connect();
    cluster.server(leader).signal('SIGSTOP');
    // The suspended server still believes that it leads, and handles this read after it is
    // replaced.
    const reading = reader.get('news');
    const newLeader = await cluster.leader(cluster.others(leader));
    expect(newLeader.id).not.toBe(leader);
    await ledger.waitForAcks(100);
    const writer = retryingClient(cluster.redisPort(newLeader.id));
    await writer.set('news', 'of the new leader');
    writer.disconnect();
    cluster.server(leader).signal('SIGCONT');
    expect(await reading).toBe('of the new leader');
    reader.disconnect();
    await ledger.verify();
    await expectNoElection({ id: newLeader.id, term: newLeader.term }, leader);
  });

  it('if it follows, delays no writes and causes no election when it resumes', async () => {
    cluster.server(follower).signal('SIGSTOP');
    await ledger.waitForAcks(200);
    cluster.server(follower).signal('SIGCONT');
    await ledger.waitForAcks(100);
    await ledger.verify();
    await expectNoElection({ id: leader, term }, follower);
  });
});
