import { spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { eventually } from '../../../testSupport/eventually.js';
import { slow } from '../../../testSupport/sampling.js';
import { JobFolder } from './jobFolder.js';
import { JobRefused } from './jobRefused.js';
import {
  makeJobFolder,
  readJobOwner,
  removeJobFolder,
  removeOrphanedFolders,
} from './nodeJobFolders.js';

let outFolder: string;
beforeEach(() => {
  outFolder = mkdtempSync(path.join(tmpdir(), 'raftchart-'));
});
afterEach(() => rmSync(outFolder, { recursive: true, force: true }));

const folderOf = (name: string) => new JobFolder(outFolder, name);

/** Creates a job folder whose owner record is this process's, with the given overrides. */
function createOwnedFolder(name: string, overrides: object): string {
  const folder = folderOf(name);
  makeJobFolder(folder, true);
  const owner = { ...readJobOwner(folder.path), ...overrides };
  writeFileSync(`${folder.path}/owner`, JSON.stringify(owner));
  return folder.path;
}

/** Returns the pid of a process that has exited. */
async function exitedPid(): Promise<number> {
  const child = spawn(process.execPath, ['--version'], { stdio: 'ignore' });
  await once(child, 'exit');
  return child.pid!;
}

describe('the folder of a job', () => {
  it('is created with its parents, and removed with its contents', () => {
    const folder = new JobFolder(path.join(outFolder, 'a/b'), 'job');
    makeJobFolder(folder, false);
    writeFileSync(folder.intermediate(0, 0, 1), 'a');
    removeJobFolder(folder, 'job');
    expect(readdirSync(folder.outFolder)).toEqual([]);
  });

  it('is removed even while a worker keeps writing into it', slow, async () => {
    const folder = folderOf('job');
    makeJobFolder(folder, false);
    const writing = `
      const { writeFileSync } = require('node:fs');
      try {
        for (let at = 0; ; at++) writeFileSync(process.argv[1] + '/' + (at % 500), '');
      } catch (error) {
        process.exitCode = error.code === 'ENOENT' ? 0 : 1;
      }`;
    const worker = spawn(process.execPath, ['-e', writing, folder.path], { stdio: 'ignore' });
    const ended = once(worker, 'exit');
    await eventually(() => expect(readdirSync(folder.path).length).toBeGreaterThan(100));
    removeJobFolder(folder, 'job');
    expect(await ended).toEqual([0, null]);
    expect(readdirSync(outFolder)).toEqual([]);
  });

  it('can be removed twice', () => {
    makeJobFolder(folderOf('job'), false);
    removeJobFolder({ outFolder }, 'job');
    removeJobFolder({ outFolder }, 'job');
    expect(readdirSync(outFolder)).toEqual([]);
  });
});

describe('an existing folder in the output folder', () => {
  it('needs no cleanup if the output folder does not exist', () => {
    expect(removeOrphanedFolders(path.join(outFolder, 'none'))).toEqual([]);
  });

  it('is left alone if it is not a job folder', () => {
    mkdirSync(path.join(outFolder, '.git'));
    writeFileSync(path.join(outFolder, 'notes'), '');
    expect(removeOrphanedFolders(outFolder)).toEqual([]);
    expect(readdirSync(outFolder)).toEqual(['.git', 'notes']);
  });

  it('is removed and reported if its owner has exited', async () => {
    const pid = await exitedPid();
    const folder = createOwnedFolder('old', { pid });
    expect(removeOrphanedFolders(outFolder)).toEqual([
      `removed ${folder}: its owner, process ${pid}, has exited`,
    ]);
    expect(readdirSync(outFolder)).toEqual([]);
  });

  it.runIf(process.platform === 'linux')(
    'is removed if the pid of its owner has been reused',
    () => {
      createOwnedFolder('old', { begun: '1' });
      expect(removeOrphanedFolders(outFolder)).toHaveLength(1);
      expect(readdirSync(outFolder)).toEqual([]);
    },
  );

  it.runIf(process.platform === 'linux')('is removed if its owner is a zombie', async () => {
    // The shell execs a program that never reaps the child.
    const parent = spawn('sh', ['-c', 'sleep 60 & echo $!; exec sleep 60']);
    const [pid] = (await once(parent.stdout, 'data')) as [Buffer];
    const zombiePid = Number(String(pid));
    // The shell itself would reap a child that ended before the exec.
    await eventually(() => {
      expect(readFileSync(`/proc/${parent.pid}/comm`, 'utf8')).toBe('sleep\n');
    });
    process.kill(zombiePid, 'SIGKILL');
    await eventually(() => {
      expect(readFileSync(`/proc/${zombiePid}/stat`, 'utf8')).toContain(') Z ');
    });
    const stat = readFileSync(`/proc/${zombiePid}/stat`, 'utf8');
    const begun = stat.slice(stat.lastIndexOf(')') + 2).split(' ')[19];
    createOwnedFolder('old', { pid: zombiePid, begun });
    expect(removeOrphanedFolders(outFolder)).toHaveLength(1);
    parent.kill('SIGKILL');
    await once(parent, 'exit');
  });

  it('is removed if its removal was interrupted', () => {
    mkdirSync(path.join(outFolder, '.mapreduce-old.gone/full'), { recursive: true });
    expect(removeOrphanedFolders(outFolder)).toEqual([]);
    expect(readdirSync(outFolder)).toEqual([]);
  });

  it.each<[string, () => string | Promise<string>]>([
    ['its owner is running', () => createOwnedFolder('other', {})],
    [
      'its owner is on another machine',
      async () => createOwnedFolder('other', { machine: 'elsewhere', pid: await exitedPid() }),
    ],
    [
      'it has no owner record',
      () => {
        makeJobFolder(folderOf('other'), false);
        return folderOf('other').path;
      },
    ],
    ['its owner record is invalid', () => createOwnedFolder('other', { pid: 'one' })],
  ])('stays and blocks a new job if %s', async (_, createFolder) => {
    const folder = await createFolder();
    expect(() => removeOrphanedFolders(outFolder)).toThrow(JobRefused);
    expect(() => removeOrphanedFolders(outFolder)).toThrow(folder);
    expect(existsSync(folder)).toBe(true);
  });

  it('does not block the job that it belongs to', () => {
    makeJobFolder(folderOf('own'), true);
    expect(removeOrphanedFolders(outFolder, 'own')).toEqual([]);
    expect(existsSync(folderOf('own').path)).toBe(true);
  });
});
