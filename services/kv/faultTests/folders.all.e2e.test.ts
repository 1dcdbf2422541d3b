/**
 * Tests data folders that are wiped, swapped, used by two processes, or restored from an old copy.
 */
import { cpSync, existsSync, renameSync, rmSync } from 'node:fs';
import { basename } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { eventually } from '../../../properties/support/eventually.js';
import { triesAll } from '../../../properties/support/extent.js';
import { type Id, IllCluster, redisClient } from './illCluster.fixture.js';
import { IllServer } from './illServer.fixture.js';
import { Ledger } from './ledger.fixture.js';

let cluster: IllCluster;
let ledger: Ledger;
let leader: Id;
let one: Id;
let other: Id;

beforeAll(async () => {
  cluster = await IllCluster.found();
});
afterAll(() => cluster.end());

beforeEach(async () => {
  ({ id: leader } = await cluster.recover());
  [one, other] = cluster.others(leader) as [Id, Id];
  ledger = new Ledger(cluster);
  ledger.begin();
  await ledger.acknowledged(100);
  return () => ledger.stop();
});

/** Expects the server to exit with a one-line error, and returns that line. */
async function refused(server: IllServer): Promise<string> {
  expect(await server.ended).toBe(1);
  expect(server.stderr).toMatch(/^raftchart: [^\n]+\n$/u);
  return server.stderr;
}

describe('an emptied folder', () => {
  const aside = (): string => `${cluster.folder(one)}.aside`;

  beforeEach(async () => {
    await cluster.kill(one);
    renameSync(cluster.folder(one), aside());
    return async () => {
      await cluster.kill(one);
      rmSync(cluster.folder(one), { recursive: true, force: true });
      renameSync(aside(), cluster.folder(one));
    };
  });

  it('is rejected at startup and left untouched', async () => {
    const line = await refused(cluster.start(one));
    expect(line).toContain(`server ${one} was never bootstrapped in ${cluster.folder(one)}`);
    expect(existsSync(cluster.folder(one))).toBe(false);
    await ledger.acknowledged(100);
  });

  it('that is bootstrapped again is rejected with advice, and does not vote', async () => {
    const wiped = cluster.start(one, ['--bootstrap']);
    await wiped.listens();
    const reason = new RegExp(
      `${one}.* was known with store .*: its folder was emptied or replaced; ` +
        'restore its folder, or replace this server by a new one',
      'u',
    );
    for (const id of [leader, other]) {
      await eventually(() => expect(cluster.server(id).stderr).toMatch(reason));
    }
    await eventually(() => expect(wiped.stderr).toMatch(reason));
    await ledger.acknowledged(100);
    // A server with intact state and one that lost its state must not form a majority.
    cluster.server(leader).signal('SIGSTOP');
    const led = cluster.termsLed();
    await cluster.standsInVain(other);
    expect(cluster.termsLed()).toEqual(led);
    expect(wiped.stdout).not.toMatch(/leads/u);
    cluster.server(leader).signal('SIGCONT');
    await ledger.acknowledged(100);
  });
});

describe('folders that were swapped', () => {
  it('are rejected by both servers', async () => {
    await Promise.all([cluster.kill(one), cluster.kill(other)]);
    const swap = (): void => {
      renameSync(cluster.folder(one), `${cluster.folder(one)}.aside`);
      renameSync(cluster.folder(other), cluster.folder(one));
      renameSync(`${cluster.folder(one)}.aside`, cluster.folder(other));
    };
    swap();
    const line = (id: Id, found: Id): string =>
      `raftchart: ${cluster.folder(id)} belongs to server ${found} of cluster faulty, ` +
      `not to server ${id} of cluster faulty; choose another folder with --data\n`;
    expect(await refused(cluster.start(one))).toBe(line(one, other));
    expect(await refused(cluster.start(other))).toBe(line(other, one));
    swap();
    await cluster.recover();
    await ledger.verify();
  });
});

describe('a second process on a folder', () => {
  it('is rejected in one line, and the first continues', async () => {
    // Uses other ports, so that the conflict is on the folder.
    const words = cluster.words(leader, [
      `--redis=127.0.0.1:${await cluster.freePort()}`,
      `--listen=127.0.0.1:${await cluster.freePort()}`,
    ]);
    expect(await refused(new IllServer(words))).toBe(
      `raftchart: a server is running on ${cluster.folder(leader)} already; ` +
        'stop that one first, or choose another folder with --data\n',
    );
    await ledger.acknowledged(100);
    expect(cluster.server(leader).isRunning).toBe(true);
    await cluster.caughtUp();
    await ledger.verify();
  });
});

describe.runIf(triesAll)('an older copy of a folder', () => {
  const copy = (): string => `${cluster.folder(one)}.copy`;

  beforeEach(async () => {
    await cluster.kill(one);
    // Skips the lock, which is a socket that Node cannot copy.
    const filter = (name: string) => !basename(name).startsWith('lock');
    cpSync(cluster.folder(one), copy(), { recursive: true, filter });
    cluster.start(one);
    await ledger.acknowledged(100);
    await ledger.stop();
    await cluster.caughtUp();
    return () => rmSync(copy(), { recursive: true, force: true });
  });

  const restore = (): void => {
    rmSync(cluster.folder(one), { recursive: true });
    renameSync(copy(), cluster.folder(one));
  };

  it('catches up, and loses nothing while the other servers have the data', async () => {
    await cluster.kill(one);
    restore();
    const restored = cluster.start(one);
    await restored.listens();
    await ledger.verify();
    await cluster.caughtUp();
    await cluster.kill(leader);
    await cluster.leader([one, other]);
    cluster.start(leader);
    await cluster.caughtUp();
    await ledger.verify();
    expect(restored.stderr).not.toMatch(/folder|store/u);
  });

  it('loses acknowledged writes if no other running server has them, as documented', async () => {
    await cluster.kill(other);
    const line = await eventually(async () => {
      const written = await ledger.write(leader);
      expect(written.fate).toBe('done');
      return written;
    });
    await Promise.all([cluster.kill(one), cluster.kill(leader)]);
    restore();
    cluster.start(one);
    cluster.start(other);
    await cluster.leader([one, other]);
    const reader = redisClient(cluster.redisPort(other));
    await reader.connect();
    expect(await reader.get(line.key)).toBeNull();
    reader.disconnect();
  });
});
