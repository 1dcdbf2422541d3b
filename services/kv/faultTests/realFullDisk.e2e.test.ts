/**
 * Tests a disk that is really full: a small tmpfs that only one server sees. This validates the
 * injected ENOSPC of the other tests.
 */
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { eventually } from '../../../properties/support/eventually.js';
import { IllCluster } from './illCluster.fixture.js';
import { Ledger } from './ledger.fixture.js';

/**
 * Size of a ballast file, which the test deletes to free space. The two initial 16 MiB segments fit
 * beside it.
 */
const spareBytes = 12 * 1024 * 1024;
const script =
  'mount -t tmpfs -o size=52m tmpfs "$0" && ' +
  `head -c ${spareBytes} /dev/zero > "$0/ballast" && exec "$@"`;
/** Returns a wrapper command that mounts a private file system on `folder`. */
const onSmallDisk = (folder: string): [command: string, ...args: string[]] => [
  'unshare',
  '--mount',
  'sh',
  '-c',
  script,
  folder,
];

function canMount(): boolean {
  const folder = mkdtempSync(join(tmpdir(), 'raftchart-mount-'));
  const [command, ...words] = onSmallDisk(folder);
  const { status } = spawnSync(command, [...words, 'true']);
  rmSync(folder, { recursive: true });
  return status === 0;
}

const isPossible = process.platform === 'linux' && canMount();
if (!isPossible) console.warn('cannot mount a file system here: skipping the full-disk test.');

let cluster: IllCluster;

beforeAll(async () => {
  if (!isPossible) return;
  cluster = await IllCluster.found((made, id) => {
    if (id !== 's1') return made.start(id, ['--bootstrap']);
    mkdirSync(made.folder(id));
    const data = join(made.folder(id), 'folder');
    return made.start(id, ['--bootstrap', `--data=${data}`], onSmallDisk(made.folder(id)));
  });
});
afterAll(async () => {
  if (isPossible) await cluster.end();
});

it.runIf(isPossible)('a full disk is logged, and loses no data once space is freed', async () => {
  const server = cluster.server('s1');
  const ledger = new Ledger(cluster);
  for (let i = 0; i < 5; i++) await ledger.write('s2', 4 * 1024 * 1024);
  await eventually(() => expect(server.stderr).toMatch(/the disk has no room: .*; make room/u));
  expect((await cluster.leader(['s2', 's3'])).id).not.toBe('s1');
  ledger.begin();
  await ledger.acknowledged(100);
  expect(server.isRunning).toBe(true);
  rmSync(`/proc/${server.pid}/root${cluster.folder('s1')}/ballast`);
  await eventually(() => expect(server.stderr).toMatch(/the disk serves again/u));
  await ledger.acknowledged(50);
  await ledger.verify();
  await cluster.caughtUp();
});
