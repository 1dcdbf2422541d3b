import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { makeFolder } from './nodeMakeFolder.js';

let place: string;

beforeEach(() => {
  place = mkdtempSync(path.join(tmpdir(), 'raftchart-'));
});

afterEach(() => rmSync(place, { recursive: true }));

const make = (folder: string) =>
  new Promise((resolve) => {
    makeFolder(folder, (error, first) => resolve(error?.code ?? first));
  });

it('creates the missing folders and reports the topmost one', async () => {
  const deep = path.join(place, 'a', 'b', 'c');
  expect(await make(deep)).toBe(path.join(place, 'a'));
  expect(existsSync(deep)).toBe(true);
  expect(await make(deep)).toBeUndefined();
});

it('fails if the path or its parent is a file', async () => {
  const file = path.join(place, 'file');
  writeFileSync(file, '');
  expect(await make(file)).toBe('EEXIST');
  expect(await make(path.join(file, 'inner'))).toBe('ENOTDIR');
});

it.runIf(process.platform === 'linux')('fails instead of hanging under /proc', async () => {
  expect(await make('/proc/raftchart/data')).toBe('ENOENT');
});
