/** Processes that stand still: their event loop for a moment, or all of them (SIGSTOP). */
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import {
  electionTimeoutMs,
  type Id,
  IllCluster,
  patientClient,
  redisClient,
} from './illCluster.fixture.js';
import { Ledger } from './ledger.fixture.js';

/** A server that the machine has kept waiting for longer may have been given up by others, ms. */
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

/** That nobody was elected since then, unless the machine itself has given reason to. */
async function expectNoElection(since: { readonly id: Id; readonly term: number }, stalled: Id) {
  const now = await cluster.caughtUp();
  const hinderedMs = await cluster.hinderedMs(cluster.others(stalled));
  if (hinderedMs < hinderedMsMax) expect(now).toMatchObject(since);
}

describe('an event loop that stands still', () => {
  it('on a follower, for less than an election timeout, makes nobody elect', async () => {
    for (let i = 0; i < 3; i++) {
      await cluster.server(follower).suffers({ type: 'stall', ms: electionTimeoutMs / 2 });
      await ledger.acknowledged(30);
    }
    await ledger.verify();
    await expectNoElection({ id: leader, term }, follower);
  });

  it('on the leader, for longer, makes one election at most', async () => {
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
  it('if it leads, is replaced, and reads nothing stale', async () => {
    const reader = redisClient(cluster.redisPort(leader));
    await reader.connect();
    cluster.server(leader).signal('SIGSTOP');
    // Asked of the one that still believes to lead, and is to answer when all is different.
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

  it('if it follows, delays nobody, and disturbs nobody when it comes back', async () => {
    cluster.server(follower).signal('SIGSTOP');
    await ledger.acknowledged(200);
    cluster.server(follower).signal('SIGCONT');
    await ledger.acknowledged(100);
    await ledger.verify();
    await expectNoElection({ id: leader, term }, follower);
  });
});
