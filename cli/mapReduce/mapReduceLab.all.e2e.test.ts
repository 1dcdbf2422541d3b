/** The tests of the MIT 6.5840 MapReduce lab, with real processes and the lab's parameters. */
import { cpSync, readdirSync, statSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { indexer } from '../../services/mapReduce/apps/indexer.js';
import { wordCount } from '../../services/mapReduce/apps/wordCount.js';
import type { MapReduceApp } from '../../services/mapReduce/job/app.js';
import {
  exampleNames,
  labBytesEach,
  writeExampleTexts,
} from '../../services/mapReduce/testSupport/exampleText.fixture.js';
import { readOutputs } from '../../services/mapReduce/testSupport/outputs.fixture.js';
import { runSequentially } from '../../services/mapReduce/testSupport/sequential.fixture.js';
import { triesAll } from '../../testSupport/sampling.js';
import { TempWorkspace } from '../testSupport/commandRun.fixture.js';

const appsFolder = fileURLToPath(new URL('../../services/mapReduce/testApps/', import.meta.url));
const testApp = (name: string) => path.join(appsFolder, `${name}.fixture.js`);
const texts = new TempWorkspace();
const workplaces = [texts];
const bytesEach = triesAll ? labBytesEach : 20_000;
beforeAll(() => writeExampleTexts(texts.folder, { bytesEach }));
afterAll(async () => {
  await Promise.all(workplaces.map((workplace) => workplace.remove()));
});

function newWorkplace(): TempWorkspace {
  const workplace = new TempWorkspace();
  workplaces.push(workplace);
  cpSync(texts.folder, workplace.folder, { recursive: true });
  return workplace;
}

/** Runs a job over the example texts and returns its output lines. */
async function runJob(workplace: TempWorkspace, ...args: string[]): Promise<string[]> {
  const { folder } = workplace;
  const job = workplace.run('mapreduce', 'run', ...args, ...exampleNames);
  const code = await job.ended;
  expect(`${job.stderr}${code}`).toBe('0');
  // The intermediate files are gone.
  expect(readdirSync(folder).filter((name) => name.startsWith('.'))).toEqual([]);
  return readOutputs(folder);
}

it('has as much input as the lab', () => {
  const sizes = exampleNames.map((name) => statSync(path.join(texts.folder, name)).size);
  expect(sizes.reduce((sum, size) => sum + size)).toBe(3_301_104);
});

describe.concurrent('a job', () => {
  it.each<[string, MapReduceApp, string]>([
    ['wordCount', wordCount, '3'],
    ['indexer', indexer, '2'],
  ])('%s has the outputs of the sequential program', async (name, app, workers) => {
    const workplace = newWorkplace();
    const lines = await runJob(workplace, '--app', name, '--workers', workers);
    expect(lines).toEqual(await runSequentially(app, workplace.folder, exampleNames));
    expect(lines.length).toBeGreaterThan(100);
  });

  it('maps on both of two workers at once', async () => {
    const workplace = newWorkplace();
    const lines = await runJob(workplace, ...parallelism(workplace, 'map'));
    expect(lines).toHaveLength(2);
    expect(lines.filter((line) => line.endsWith(' 2')).length).toBeGreaterThanOrEqual(1);
  });

  it('reduces on both of two workers at once', async () => {
    const workplace = newWorkplace();
    const lines = await runJob(workplace, ...parallelism(workplace, 'reduce'));
    expect(lines).toHaveLength(10);
    expect(lines.filter((line) => line.endsWith(' 2')).length).toBeGreaterThanOrEqual(2);
  });

  it('calls each map once if no task times out', async () => {
    const workplace = newWorkplace();
    const args = ['--app', testApp('jobCount'), '--set', `folder=${workplace.folder}`];
    const longTimeout = '--task-timeout-ms=600000';
    expect(await runJob(workplace, ...args, longTimeout, '--workers', '4')).toEqual(['a 8']);
  });

  it('does not end before its last reduce', async () => {
    const workplace = newWorkplace();
    const lines = await runJob(workplace, '--app', testApp('earlyExit'), '--workers', '3');
    expect(lines).toEqual(exampleNames.map((name) => `${name} 1`).sort());
  });

  it('ends with the right outputs although its workers crash and sleep', async () => {
    const workplace = newWorkplace();
    const crash = testApp('crash');
    const lines = await runJob(workplace, '--app', crash, '--workers', '4', '--attempts', '100');
    const { default: createApp } = (await import(crash)) as {
      default: (parameters: object) => MapReduceApp;
    };
    expect(lines).toEqual(
      await runSequentially(createApp({ calm: 'yes' }), workplace.folder, exampleNames),
    );
  });
});

function parallelism({ folder }: TempWorkspace, phase: string): string[] {
  const parameters = ['--set', `of=${phase}`, '--set', `folder=${folder}`];
  return ['--app', testApp('parallelism'), ...parameters, '--workers', '2'];
}
