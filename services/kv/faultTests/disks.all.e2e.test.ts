/** Disks that are slow, hang, fill up, or fail. */
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { replaceServerRemedy } from '../../../actors/store/recoveryAdvice.js';
import { eventually } from '../../../testSupport/eventually.js';
import { sampleOf } from '../../../testSupport/sampling.js';
import { FaultyCluster, redisClient, type TestServerId } from './faultyCluster.fixture.js';
import { Ledger } from './ledger.fixture.js';

/** Three of these fit in a segment of 16 MiB. */
const ballastBytes = 4 * 1024 * 1024;

let cluster: FaultyCluster;
let ledger: Ledger;
let leader: TestServerId;
let follower: TestServerId;

beforeAll(async () => {
  cluster = await FaultyCluster.bootstrap();
});
afterAll(() => cluster.end());

beforeEach(async () => {
  leader = (await cluster.recover()).id;
  follower = cluster.others(leader)[0]!;
  ledger = new Ledger(cluster);
  ledger.start();
  await ledger.waitForAcks(100);
});
afterEach(() => ledger.stop());

/**
 * Writes ever smaller values through a server until a write is rejected. Writes in flight when the
 * disk fills up may have an unknown outcome, but eventually one must be rejected.
 */
async function fillUntilRefused(serverId: TestServerId) {
  for (;;) {
    const record = await ledger.write(serverId);
    if (record.outcome === 'notDone') return record;
    const sizes = [ballastBytes, 256 * 1024, 16 * 1024, 1024, 0];
    const writeSizes = sizes.flatMap((bytes) => Array.from({ length: 8 }, () => bytes));
    await Promise.all(writeSizes.map((bytes) => ledger.write(serverId, bytes)));
  }
}

/** Writes through one server until server `id` logs that its disk is full. */
const fillUntilLogged = (id: TestServerId, serverId: TestServerId) =>
  eventually(async () => {
    await ledger.write(serverId, ballastBytes);
    expect(cluster.server(id).stderr).toMatch(/the disk has no room: .*; make room/u);
  });

/** Reads through a server repeatedly until it exits. */
async function readUntilExit(serverId: TestServerId): Promise<void> {
  const client = redisClient(cluster.redisPort(serverId));
  try {
    await client.connect();
    // Avoids the large ballast value, whose transfer would starve the server's other work.
    while (cluster.server(serverId).isRunning) await client.get('nothing');
  } catch {
    // The server has exited.
  } finally {
    client.disconnect();
  }
}

const expectLogged = (id: TestServerId, pattern: RegExp) =>
  eventually(() => expect(cluster.server(id).stderr).toMatch(pattern));

describe('the disk of a follower', () => {
  // The test would time out if every write waited for the slow follower.
  const disks = [{ type: 'slow', ms: 10_000 }, { type: 'hanging' }] as const;
  for (const disk of sampleOf(disks, 1))
    it(`does not slow the others (${disk.type})`, async () => {
      await cluster.server(follower).setDisk(disk);
      await ledger.waitForAcks(200);
      await cluster.server(follower).setDisk({ type: 'healthy' });
      await ledger.verify();
    });
});

describe('the disk of the leader', () => {
  it('that hangs costs it the leadership, but loses no data', async () => {
    await cluster.server(leader).setDisk({ type: 'hanging' });
    await eventually(async () => expect((await cluster.leader()).id).not.toBe(leader));
    await ledger.waitForAcks(100);
    await expectLogged(leader, /the disk has not answered for an election timeout/u);
    await cluster.server(leader).setDisk({ type: 'healthy' });
    await ledger.verify();
    await cluster.caughtUp();
    await expectLogged(leader, /the disk serves again/u);
  });
});

describe('a full disk', () => {
  it('costs the leader its leadership, but the server stays up and catches up later', async () => {
    await cluster.server(leader).setDisk({ type: 'full' });
    await fillUntilLogged(leader, follower);
    await eventually(async () => expect((await cluster.leader()).id).not.toBe(leader));
    await ledger.waitForAcks(100);
    expect(cluster.server(leader).isRunning).toBe(true);
    await cluster.server(leader).setDisk({ type: 'healthy' });
    await expectLogged(leader, /the disk serves again/u);
    await ledger.waitForAcks(20);
    await ledger.verify();
    await cluster.caughtUp();
  });

  it('on all servers rejects writes as not done until space is freed', async () => {
    await ledger.stop();
    for (const id of cluster.ids) await cluster.server(id).setDisk({ type: 'full' });
    const refused = await fillUntilRefused(leader);
    expect(refused.reason).toMatch(/^CLUSTERDOWN .*nothing was done.*disk.* full/u);
    for (const id of cluster.ids) await expectLogged(id, /the disk has no room/u);
    expect(cluster.ids.filter((id) => cluster.server(id).isRunning)).toEqual(cluster.ids);
    for (const id of cluster.ids) await cluster.server(id).setDisk({ type: 'healthy' });
    ledger.start();
    await ledger.waitForAcks(100);
    await ledger.verify();
  });
});

describe('a disk that fails', () => {
  for (const type of sampleOf(['failingWrites', 'failingSyncs'] as const, 1))
    it(`stops its server with a one-line error, and the others continue (${type})`, async () => {
      const failed = cluster.server(leader);
      const readers = Array.from({ length: 8 }, () => readUntilExit(leader));
      await ledger.waitForAcks(50);
      await failed.setDisk({ type, code: 'EIO' });
      expect(await failed.ended).toBe(1);
      await Promise.all(readers);
      expect(failed.stderr.split('\n').filter((record) => record.startsWith('raftchart:'))).toEqual(
        [
          `raftchart: cannot write wal-${/\d{10}/u.exec(failed.stderr)?.[0]}.log ` +
            `in ${cluster.folder(leader)}: the disk failed; ` +
            `replace the disk, and then ${replaceServerRemedy}`,
        ],
      );
      await ledger.waitForAcks(100);
      await cluster.recover();
      await ledger.verify();
    });

  it('on a follower stops only that follower', async () => {
    const failed = cluster.server(follower);
    await failed.setDisk({ type: 'failingSyncs', code: 'EIO' });
    expect(await failed.ended).toBe(1);
    await ledger.waitForAcks(100);
    for (const id of cluster.others(follower)) expect(cluster.server(id).isRunning).toBe(true);
    await cluster.recover();
    await ledger.verify();
  });
});
