import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { Assignment } from '../job/assignment.js';
import { JobFolder } from '../job/jobFolder.js';
import { examplePlan } from '../testSupport/examplePlan.fixture.js';
import { publish } from './nodePublish.js';

let folder: JobFolder;
const publishTask: Assignment = {
  stage: 'publishing',
  task: 0,
  token: 9,
  plan: examplePlan(),
  maps: [1, 2],
  reduces: [5, 7],
  leftOut: [],
  isCareful: false,
};

beforeEach(() => {
  folder = new JobFolder(mkdtempSync(path.join(tmpdir(), 'raftchart-')), 'job');
  mkdirSync(folder.path);
  writeFileSync(folder.attemptOutput(0, 5), 'right');
  writeFileSync(folder.attemptOutput(1, 7), 'right too');
  writeFileSync(folder.attemptOutput(1, 6), 'from a losing attempt');
});
afterEach(() => rmSync(folder.outFolder, { recursive: true, force: true }));

function published(): string[] {
  return readdirSync(folder.outFolder).map((name) =>
    readFileSync(path.join(folder.outFolder, name), 'utf8'),
  );
}

describe('the publication', () => {
  it('moves the outputs of the winning attempts and leaves nothing else', async () => {
    await publish(publishTask, folder);
    expect(published()).toEqual(['right', 'right too']);
  });

  it('is idempotent', async () => {
    await publish(publishTask, folder);
    await publish(publishTask, folder);
    expect(published()).toEqual(['right', 'right too']);
  });

  it('finishes what another worker has begun', async () => {
    renameSync(folder.attemptOutput(0, 5), folder.output(0));
    await publish(publishTask, folder);
    expect(published()).toEqual(['right', 'right too']);
  });

  it('moves nothing if a foreign file occupies an output path', async () => {
    writeFileSync(folder.output(1), 'foreign file');
    await expect(publish(publishTask, folder)).rejects.toThrow('is not overwritten');
    expect(readdirSync(folder.outFolder)).toEqual(['.mapreduce-job', 'mr-out-1']);
    expect(readFileSync(folder.output(1), 'utf8')).toBe('foreign file');
  });

  it('fails if an output is missing', async () => {
    rmSync(folder.attemptOutput(1, 7));
    await expect(publish(publishTask, folder)).rejects.toThrow('ENOENT');
  });
});
