/** Tests processes that pause: a stalled event loop, or SIGSTOP. */
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import {
  electionTimeoutMs,
  type Id,
  IllCluster,
  patientClient,
  redisClient,
} from './illCluster.fixture.js';
import { Ledger } from './ledger.fixture.js';

/** If the real machine delayed a server for longer, an election is not the test's fault. */
const hinderedMsMax = electionTimeoutMs / 2;

let cluster: IllCluster;
let ledger: Ledger;
let leader: Id;
let follower: Id;
let term: number;

beforeAll(async () => {
  cluster = await IllCluster.found();
});
afterAll(() => cluster.end());

beforeEach(async () => {
  ({ id: leader, term } = await cluster.recover());
  follower = cluster.others(leader)[0]!;
  ledger = new Ledger(cluster);
  ledger.begin();
  await ledger.acknowledged(100);
  await cluster.hinderedMs(cluster.ids);
  return () => ledger.stop();
});

/** Expects the same leader and term as in `since`, unless the real machine caused a long delay. */
async function expectNoElection(since: { readonly id: Id; readonly term: number }, stalled: Id) {
  const now = await cluster.caughtUp();
  const hinderedMs = await cluster.hinderedMs(cluster.others(stalled));
  if (hinderedMs < hinderedMsMax) expect(now).toMatchObject(since);
}

describe('a stalled event loop', () => {
  it('on a follower, for less than an election timeout, causes no election', async () => {
    for (let i = 0; i < 3; i++) {
      await cluster.server(follower).suffers({ type: 'stall', ms: electionTimeoutMs / 2 });
      await ledger.acknowledged(30);
    }
    await ledger.verify();
    await expectNoElection({ id: leader, term }, follower);
  });

  it('on the leader, for longer, causes at most one election', async () => {
    const before = cluster.termsLed();
    await cluster.server(leader).suffers({ type: 'stall', ms: 2 * electionTimeoutMs });
    await ledger.acknowledged(100);
    await ledger.verify();
    await cluster.caughtUp();
    const elections = cluster.termsLed().size - before.size;
    const hinderedMs = await cluster.hinderedMs(cluster.others(leader));
    if (hinderedMs < hinderedMsMax) expect(elections).toBeLessThanOrEqual(1);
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
    const next = await cluster.leader(cluster.others(leader));
    expect(next.id).not.toBe(leader);
    await ledger.acknowledged(100);
    const writer = patientClient(cluster.redisPort(next.id));
    await writer.set('news', 'of the new leader');
    writer.disconnect();
    cluster.server(leader).signal('SIGCONT');
    expect(await reading).toBe('of the new leader');
    reader.disconnect();
    await ledger.verify();
    await expectNoElection({ id: next.id, term: next.term }, leader);
  });

  it('if it follows, delays no writes and causes no election when it resumes', async () => {
    cluster.server(follower).signal('SIGSTOP');
    await ledger.acknowledged(200);
    cluster.server(follower).signal('SIGCONT');
    await ledger.acknowledged(100);
    await ledger.verify();
    await expectNoElection({ id: leader, term }, follower);
  });
});
