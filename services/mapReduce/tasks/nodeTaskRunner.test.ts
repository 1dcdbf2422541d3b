import { mkdirSync, mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterEach, expect, it, vi } from 'vitest';
import { JobFolder } from '../job/jobFolder.js';
import { examplePlan } from '../testSupport/examplePlan.fixture.js';
import { createTaskRunner } from './nodeTaskRunner.js';

const matchingApp = `export const reads = 'chunks';
export function map(name, contents, emit) {
  for (const [word] of contents.matchAll(/[a-z]+/gu)) emit(word.slice(0, 3), 1);
}
export const reduce = (key, values) => values.length;`;
const linesApp = `export const reads = 'lines';
export function map(name, lines, emit) {
  for (const line of lines) emit('length', line.length);
}
export const reduce = (key, values) => values.length;`;
const splitBytes = 9 * 1024 * 1024;
const twoSplits = gzipSync(Buffer.alloc(2 * splitBytes, `${'a'.repeat(1023)}\n`));

afterEach(() => vi.unstubAllGlobals());

/** Runs a map task. Returns the length of the last matched text at each garbage collection. */
async function keptLengths(input: Buffer, isEncoded: boolean, source = matchingApp) {
  using folder = mkdtempDisposableSync(path.join(tmpdir(), 'raftchart-'));
  const app = path.join(folder.path, 'app.mjs');
  writeFileSync(app, source);
  writeFileSync(path.join(folder.path, 'f'), input);
  mkdirSync(new JobFolder(folder.path, 'job').path);
  const file = { name: 'f', bytes: input.length };
  const files = [isEncoded ? { ...file, parts: [{ ...file, isEncoded }] } : file];
  const folders = { inFolder: folder.path, outFolder: folder.path };
  const plan = { ...examplePlan({ reduceCount: 1 }), ...folders, app, files, splitBytes };
  const task = { stage: 'mapping', task: 0, token: 1, maps: [], reduces: [], leftOut: [] } as const;
  const lengths: number[] = [];
  vi.stubGlobal('gc', () => lengths.push(RegExp.input.length));
  await createTaskRunner({ jobName: 'job' })({ ...task, plan, isCareful: false });
  return lengths;
}

it('frees the input that a map task has matched with a regular expression', async () => {
  expect(await keptLengths(Buffer.from('one two three\n'), false)).toEqual([0]);
});

it('frees each split of a compressed file before it reads the next one', async () => {
  expect(await keptLengths(twoSplits, true)).toEqual([0, 0, 0]);
});

it('collects garbage only after the task if the app reads lines', async () => {
  expect(await keptLengths(twoSplits, true, linesApp)).toEqual([0]);
});
