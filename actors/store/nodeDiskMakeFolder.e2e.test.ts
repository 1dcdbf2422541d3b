import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { makeFolder } from './nodeDisk.js';

let root: string;

beforeEach(() => {
  root = mkdtempSync(path.join(tmpdir(), 'raftchart-'));
});

afterEach(() => rmSync(root, { recursive: true }));

const tryMakeFolder = (folder: string) =>
  new Promise((resolve) => {
    makeFolder(folder, (error, firstCreated) => resolve(error?.code ?? firstCreated));
  });

it('creates the missing folders and reports the topmost one', async () => {
  const deep = path.join(root, 'a', 'b', 'c');
  expect(await tryMakeFolder(deep)).toBe(path.join(root, 'a'));
  expect(existsSync(deep)).toBe(true);
  expect(await tryMakeFolder(deep)).toBeUndefined();
});

it('fails if the path or its parent is a file', async () => {
  const file = path.join(root, 'file');
  writeFileSync(file, '');
  expect(await tryMakeFolder(file)).toBe('EEXIST');
  expect(await tryMakeFolder(path.join(file, 'inner'))).toBe('ENOTDIR');
});

it.runIf(process.platform === 'linux')('fails instead of hanging under /proc', async () => {
  expect(await tryMakeFolder('/proc/raftchart/data')).toBe('ENOENT');
});
