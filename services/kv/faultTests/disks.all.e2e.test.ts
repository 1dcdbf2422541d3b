/** Disks that are slow, hang, fill up, or fail. */
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { replacement } from '../../../actors/store/remedy.js';
import { eventually } from '../../../properties/support/eventually.js';
import { sampleOf, triesAll } from '../../../properties/support/extent.js';
import { type Id, IllCluster, redisClient } from './illCluster.fixture.js';
import { Ledger } from './ledger.fixture.js';

/** Three of these fit in a segment of 16 MiB. */
const ballastBytes = 4 * 1024 * 1024;

let cluster: IllCluster;
let ledger: Ledger;
let leader: Id;
let follower: Id;

beforeAll(async () => {
  cluster = await IllCluster.found();
});
afterAll(() => cluster.end());

beforeEach(async () => {
  leader = (await cluster.recover()).id;
  follower = cluster.others(leader)[0]!;
  ledger = new Ledger(cluster);
  ledger.begin();
  await ledger.acknowledged(100);
});
afterEach(() => ledger.stop());

/**
 * Writes ever smaller values through a server until a write is rejected. Writes in flight when the
 * disk fills up may have an unknown outcome, but eventually one must be rejected.
 */
async function fillUntilRefused(through: Id) {
  for (;;) {
    const line = await ledger.write(through);
    if (line.fate === 'notDone') return line;
    const sizes = [ballastBytes, 256 * 1024, 16 * 1024, 1024, 0];
    const all = sizes.flatMap((bytes) => Array.from({ length: 8 }, () => bytes));
    await Promise.all(all.map((bytes) => ledger.write(through, bytes)));
  }
}

/** Writes through one server until server `id` logs that its disk is full. */
const fillUntilItComplains = (id: Id, through: Id) =>
  eventually(async () => {
    await ledger.write(through, ballastBytes);
    expect(cluster.server(id).stderr).toMatch(/the disk has no room: .*; make room/u);
  });

/** Reads through a server repeatedly until it exits. */
async function readUntilItEnds(through: Id): Promise<void> {
  const client = redisClient(cluster.redisPort(through));
  try {
    await client.connect();
    // Avoids the large ballast value, whose transfer would starve the server's other work.
    while (cluster.server(through).isRunning) await client.get('nothing');
  } catch {
    // The server has exited.
  } finally {
    client.disconnect();
  }
}

const complaint = (id: Id, pattern: RegExp) =>
  eventually(() => expect(cluster.server(id).stderr).toMatch(pattern));

describe('the disk of a follower', () => {
  // The test would time out if every write waited for the slow follower.
  const disks = [{ type: 'slow', ms: 10_000 }, { type: 'hanging' }] as const;
  for (const disk of sampleOf(disks, 1))
    it(`does not slow the others (${disk.type})`, async () => {
      await cluster.server(follower).disk(disk);
      await ledger.acknowledged(200);
      await cluster.server(follower).disk({ type: 'healthy' });
      await ledger.verify();
    });
});

describe('the disk of the leader', () => {
  it('that hangs costs it the leadership, but loses no data', async () => {
    await cluster.server(leader).disk({ type: 'hanging' });
    await eventually(async () => expect((await cluster.leader()).id).not.toBe(leader));
    await ledger.acknowledged(100);
    await complaint(leader, /the disk has not answered for an election timeout/u);
    await cluster.server(leader).disk({ type: 'healthy' });
    await ledger.verify();
    await cluster.caughtUp();
    await complaint(leader, /the disk serves again/u);
  });
});

describe('a full disk', () => {
  it('costs the leader its leadership, but the server stays up and catches up later', async () => {
    await cluster.server(leader).disk({ type: 'full' });
    await fillUntilItComplains(leader, follower);
    await eventually(async () => expect((await cluster.leader()).id).not.toBe(leader));
    await ledger.acknowledged(100);
    expect(cluster.server(leader).isRunning).toBe(true);
    await cluster.server(leader).disk({ type: 'healthy' });
    await complaint(leader, /the disk serves again/u);
    await ledger.acknowledged(20);
    await ledger.verify();
    await cluster.caughtUp();
  });

  it.runIf(triesAll)('on all servers rejects writes as not done until space is freed', async () => {
    await ledger.stop();
    for (const id of cluster.ids) await cluster.server(id).disk({ type: 'full' });
    const refused = await fillUntilRefused(leader);
    expect(refused.reason).toMatch(/^CLUSTERDOWN .*nothing was done/u);
    for (const id of cluster.ids) await complaint(id, /the disk has no room/u);
    expect(cluster.ids.filter((id) => cluster.server(id).isRunning)).toEqual(cluster.ids);
    for (const id of cluster.ids) await cluster.server(id).disk({ type: 'healthy' });
    ledger.begin();
    await ledger.acknowledged(100);
    await ledger.verify();
  });
});

describe('a disk that fails', () => {
  for (const type of sampleOf(['failingWrites', 'failingSyncs'] as const, 1))
    it(`stops its server with a one-line error, and the others continue (${type})`, async () => {
      const failed = cluster.server(leader);
      const readers = Array.from({ length: 8 }, () => readUntilItEnds(leader));
      await ledger.acknowledged(50);
      await failed.disk({ type, code: 'EIO' });
      expect(await failed.ended).toBe(1);
      await Promise.all(readers);
      expect(failed.stderr.split('\n').filter((line) => line.startsWith('raftchart:'))).toEqual([
        `raftchart: cannot write wal-${/\d{10}/u.exec(failed.stderr)?.[0]}.log ` +
          `in ${cluster.folder(leader)}: the disk failed; ` +
          `replace the disk, and then ${replacement}`,
      ]);
      await ledger.acknowledged(100);
      await cluster.recover();
      await ledger.verify();
    });

  it.runIf(triesAll)('on a follower stops only that follower', async () => {
    const failed = cluster.server(follower);
    await failed.disk({ type: 'failingSyncs', code: 'EIO' });
    expect(await failed.ended).toBe(1);
    await ledger.acknowledged(100);
    for (const id of cluster.others(follower)) expect(cluster.server(id).isRunning).toBe(true);
    await cluster.recover();
    await ledger.verify();
  });
});
