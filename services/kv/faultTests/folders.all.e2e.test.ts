/**
 * Tests data folders that are wiped, swapped, used by two processes, or restored from an old copy.
 */
import { cpSync, existsSync, renameSync, rmSync } from 'node:fs';
import { basename } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { eventually } from '../../../testSupport/eventually.js';
import { FaultyCluster, redisClient, type TestServerId } from './faultyCluster.fixture.js';
import { FaultyServer } from './faultyServer.fixture.js';
import { Ledger } from './ledger.fixture.js';

let cluster: FaultyCluster;
let ledger: Ledger;
let leader: TestServerId;
let follower: TestServerId;
let otherFollower: TestServerId;

beforeAll(async () => {
  cluster = await FaultyCluster.bootstrap();
});
afterAll(() => cluster.end());

beforeEach(async () => {
  ({ id: leader } = await cluster.recover());
  [follower, otherFollower] = cluster.others(leader) as [TestServerId, TestServerId];
  ledger = new Ledger(cluster);
  ledger.start();
  await ledger.waitForAcks(100);
  return () => ledger.stop();
});

/** Expects the server to exit with a one-line error, and returns that line. */
async function expectStartupError(server: FaultyServer): Promise<string> {
  expect(await server.ended).toBe(1);
  expect(server.stderr).toMatch(/^raftchart: [^\n]+\n$/u);
  return server.stderr;
}

describe('an emptied folder', () => {
  const backupPath = (): string => `${cluster.folder(follower)}.aside`;

  beforeEach(async () => {
    await cluster.kill(follower);
    renameSync(cluster.folder(follower), backupPath());
    return async () => {
      await cluster.kill(follower);
      rmSync(cluster.folder(follower), { recursive: true, force: true });
      renameSync(backupPath(), cluster.folder(follower));
    };
  });

  it('is rejected at startup and left untouched', async () => {
    const line = await expectStartupError(cluster.start(follower));
    expect(line).toContain(
      `server ${follower} was never bootstrapped in ${cluster.folder(follower)}`,
    );
    expect(existsSync(cluster.folder(follower))).toBe(false);
    await ledger.waitForAcks(100);
  });

  it('that is bootstrapped again is rejected with advice, and does not vote', async () => {
    const wiped = cluster.start(follower, ['--bootstrap']);
    await wiped.waitUntilListening();
    const reason = new RegExp(
      `${follower}.* was known with store .*: its folder was emptied or replaced; ` +
        'restore its folder, or replace this server by a new one',
      'u',
    );
    for (const id of [leader, otherFollower]) {
      await eventually(() => expect(cluster.server(id).stderr).toMatch(reason));
    }
    await eventually(() => expect(wiped.stderr).toMatch(reason));
    await ledger.waitForAcks(100);
    // A server with intact state and one that lost its state must not form a majority.
    cluster.server(leader).signal('SIGSTOP');
    const termsBefore = cluster.termsLed();
    await cluster.waitUntilElectionStalls(otherFollower);
    expect(cluster.termsLed()).toEqual(termsBefore);
    expect(wiped.stdout).not.toMatch(/leads/u);
    cluster.server(leader).signal('SIGCONT');
    await ledger.waitForAcks(100);
  });
});

describe('folders that were swapped', () => {
  it('are rejected by both servers', async () => {
    await Promise.all([cluster.kill(follower), cluster.kill(otherFollower)]);
    const swap = (): void => {
      renameSync(cluster.folder(follower), `${cluster.folder(follower)}.aside`);
      renameSync(cluster.folder(otherFollower), cluster.folder(follower));
      renameSync(`${cluster.folder(follower)}.aside`, cluster.folder(otherFollower));
    };
    swap();
    const errorLine = (id: TestServerId, owner: TestServerId): string =>
      `raftchart: ${cluster.folder(id)} belongs to server ${owner} of cluster faulty, ` +
      `not to server ${id} of cluster faulty; check --id, --cluster and --data\n`;
    expect(await expectStartupError(cluster.start(follower))).toBe(
      errorLine(follower, otherFollower),
    );
    expect(await expectStartupError(cluster.start(otherFollower))).toBe(
      errorLine(otherFollower, follower),
    );
    swap();
    await cluster.recover();
    await ledger.verify();
  });
});

describe('a second process on a folder', () => {
  it('is rejected in one line, and the first continues', async () => {
    // Uses other ports, so that the conflict is on the folder.
    const args = cluster.serveArgs(leader, [
      `--redis=127.0.0.1:${await cluster.freePort()}`,
      `--listen=127.0.0.1:${await cluster.freePort()}`,
    ]);
    expect(await expectStartupError(new FaultyServer(args))).toBe(
      `raftchart: a server is running on ${cluster.folder(leader)} already; ` +
        'stop that one first, or choose another folder with --data\n',
    );
    await ledger.waitForAcks(100);
    expect(cluster.server(leader).isRunning).toBe(true);
    await cluster.caughtUp();
    await ledger.verify();
  });
});

describe('an older copy of a folder', () => {
  const copyPath = (): string => `${cluster.folder(follower)}.copy`;

  beforeEach(async () => {
    await cluster.kill(follower);
    // Skips the lock, which is a socket that Node cannot copy.
    const filter = (name: string) => !basename(name).startsWith('lock');
    cpSync(cluster.folder(follower), copyPath(), { recursive: true, filter });
    cluster.start(follower);
    await ledger.waitForAcks(100);
    await ledger.stop();
    await cluster.caughtUp();
    return () => rmSync(copyPath(), { recursive: true, force: true });
  });

  const restore = (): void => {
    rmSync(cluster.folder(follower), { recursive: true });
    renameSync(copyPath(), cluster.folder(follower));
  };

  it('catches up, and loses nothing while the other servers have the data', async () => {
    await cluster.kill(follower);
    restore();
    const restored = cluster.start(follower);
    await restored.waitUntilListening();
    await ledger.verify();
    await cluster.caughtUp();
    await cluster.kill(leader);
    await cluster.leader([follower, otherFollower]);
    cluster.start(leader);
    await cluster.caughtUp();
    await ledger.verify();
    expect(restored.stderr).not.toMatch(/folder|store/u);
  });

  it('loses acknowledged writes if no other running server has them, as documented', async () => {
    await cluster.kill(otherFollower);
    const record = await eventually(async () => {
      const written = await ledger.write(leader);
      expect(written.outcome).toBe('done');
      return written;
    });
    await Promise.all([cluster.kill(follower), cluster.kill(leader)]);
    restore();
    cluster.start(follower);
    cluster.start(otherFollower);
    await cluster.leader([follower, otherFollower]);
    const reader = redisClient(cluster.redisPort(otherFollower));
    await reader.connect();
    expect(await reader.get(record.key)).toBeNull();
    reader.disconnect();
  });
});
