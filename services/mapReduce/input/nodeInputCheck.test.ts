import { appendFileSync, mkdtempSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { Assignment } from '../job/assignment.js';
import { examplePlan } from '../testSupport/examplePlan.fixture.js';
import { withInputCheck } from './nodeInputCheck.js';

let inFolder: string;
let file: string;
beforeEach(() => {
  inFolder = mkdtempSync(path.join(tmpdir(), 'raftchart-'));
  file = path.join(inFolder, 'f0');
  writeFileSync(file, 'four');
});
afterEach(() => rmSync(inFolder, { recursive: true, force: true }));

/** Runs a task whose only work is to call `meanwhile`. */
function runTask(stage: Assignment['stage'], meanwhile = () => {}): Promise<void> {
  const plan = { ...examplePlan(), inFolder, files: [{ name: 'f0', bytes: 4 }] };
  const assignment = { stage, task: 0, token: 1, plan, maps: [], reduces: [] };
  return withInputCheck(async () => meanwhile())(assignment as unknown as Assignment);
}

describe('a map', () => {
  it('succeeds if its file is unchanged', async () => {
    await expect(runTask('mapping')).resolves.toBeUndefined();
  });

  it('succeeds if its file was appended to', async () => {
    await expect(runTask('mapping', () => appendFileSync(file, 'more'))).resolves.toBeUndefined();
  });

  it('fails if its file is deleted during or before the task', async () => {
    await expect(runTask('mapping', () => rmSync(file))).rejects.toThrow('the input f0 is gone');
    await expect(runTask('mapping')).rejects.toThrow('the input f0 is gone');
  });

  it('fails if its file is truncated during or before the task', async () => {
    const line = 'the input f0 has become shorter: it has 3 bytes, and had 4';
    await expect(runTask('mapping', () => truncateSync(file, 3))).rejects.toThrow(line);
    await expect(runTask('mapping')).rejects.toThrow(line);
  });
});

describe('a reduce', () => {
  it('does not check the input files', async () => {
    rmSync(file);
    await expect(runTask('reducing')).resolves.toBeUndefined();
  });
});
