/**
 * Tests a disk that is really full: a small tmpfs that only one server sees. This validates the
 * injected ENOSPC of the other tests.
 */
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { eventually } from '../../../testSupport/eventually.js';
import { needs } from '../../../testSupport/programs.js';
import { FaultyCluster } from './faultyCluster.fixture.js';
import { Ledger } from './ledger.fixture.js';

/**
 * Size of a ballast file, which the test deletes to free space. The two initial 16 MiB segments fit
 * beside it.
 */
const ballastBytes = 12 * 1024 * 1024;
const mountScript =
  'mount -t tmpfs -o size=52m tmpfs "$0" && ' +
  `head -c ${ballastBytes} /dev/zero > "$0/ballast" && exec "$@"`;
/** Returns a wrapper command that mounts a private file system on `folder`. */
const onSmallDisk = (folder: string): [command: string, ...args: string[]] => [
  'unshare',
  '--mount',
  'sh',
  '-c',
  mountScript,
  folder,
];

function canMount(): boolean {
  const folder = mkdtempSync(join(tmpdir(), 'raftchart-mount-'));
  const [command, ...args] = onSmallDisk(folder);
  const { status } = spawnSync(command, [...args, 'true']);
  rmSync(folder, { recursive: true });
  return status === 0;
}

const isSupported = process.platform === 'linux' && canMount();
const mount = { name: 'unshare and mount with the right to mount', isInstalled: isSupported };

let cluster: FaultyCluster;

beforeAll(async () => {
  if (!isSupported) return;
  cluster = await FaultyCluster.bootstrap((newCluster, id) => {
    if (id !== 's1') return newCluster.start(id, ['--bootstrap']);
    mkdirSync(newCluster.folder(id));
    const data = join(newCluster.folder(id), 'folder');
    return newCluster.start(
      id,
      ['--bootstrap', `--data=${data}`],
      onSmallDisk(newCluster.folder(id)),
    );
  });
});
afterAll(async () => {
  if (isSupported) await cluster.end();
});

it('a full disk is logged, and loses no data once space is freed', needs(mount), async () => {
  const server = cluster.server('s1');
  const ledger = new Ledger(cluster);
  for (let i = 0; i < 5; i++) await ledger.write('s2', 4 * 1024 * 1024);
  await eventually(() => expect(server.stderr).toMatch(/the disk has no room: .*; make room/u));
  expect((await cluster.leader(['s2', 's3'])).id).not.toBe('s1');
  ledger.start();
  await ledger.waitForAcks(100);
  expect(server.isRunning).toBe(true);
  rmSync(`/proc/${server.pid}/root${cluster.folder('s1')}/ballast`);
  await eventually(() => expect(server.stderr).toMatch(/the disk serves again/u));
  await ledger.waitForAcks(50);
  await ledger.verify();
  await cluster.caughtUp();
});
