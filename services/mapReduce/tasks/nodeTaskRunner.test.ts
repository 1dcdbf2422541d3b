import { mkdirSync, mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it } from 'vitest';
import { JobFolder } from '../job/jobFolder.js';
import { examplePlan } from '../testSupport/examplePlan.fixture.js';
import { createTaskRunner } from './nodeTaskRunner.js';

const matchingApp = `export function map(name, contents, emit) {
  for (const [word] of contents.matchAll(/[a-z]+/gu)) emit(word, 1);
}
export const reduce = (key, values) => values.length;`;

it('does not keep the input that a map task has matched with a regular expression', async () => {
  using folder = mkdtempDisposableSync(path.join(tmpdir(), 'raftchart-'));
  const [app, input] = [path.join(folder.path, 'app.mjs'), 'one two three\n'];
  writeFileSync(app, matchingApp);
  writeFileSync(path.join(folder.path, 'f'), input);
  mkdirSync(new JobFolder(folder.path, 'job').path);
  const files = [{ name: 'f', bytes: input.length }];
  const folders = { inFolder: folder.path, outFolder: folder.path };
  const plan = { ...examplePlan({ reduceCount: 1 }), ...folders, app, files };
  const task = { stage: 'mapping', task: 0, token: 1, maps: [], reduces: [], leftOut: [] } as const;
  await createTaskRunner({ jobName: 'job' })({ ...task, plan, isCareful: false });
  const keptText = RegExp.input;
  expect(keptText).toBe('');
});
