/** The tests of the MIT 6.5840 MapReduce lab, with real processes and the lab's parameters. */
import { cpSync, readdirSync, statSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { triesAll } from '../../properties/support/extent.js';
import type { MapReduceApp } from '../../services/mapReduce/app.js';
import { indexer } from '../../services/mapReduce/apps/indexer.js';
import { wordCount } from '../../services/mapReduce/apps/wordCount.js';
import {
  exampleNames,
  labBytesEach,
  writeExampleTexts,
} from '../../services/mapReduce/exampleText.fixture.js';
import { outputs } from '../../services/mapReduce/outputs.fixture.js';
import { sequential } from '../../services/mapReduce/sequential.fixture.js';
import { Workplace } from '../commandRun.fixture.js';

const awkward = fileURLToPath(new URL('../../services/mapReduce/awkward/', import.meta.url));
const awkwardApp = (name: string) => path.join(awkward, `${name}.fixture.js`);
const texts = new Workplace();
const workplaces = [texts];
const bytesEach = triesAll ? labBytesEach : 20_000;
beforeAll(() => writeExampleTexts(texts.folder, { bytesEach }));
afterAll(async () => {
  await Promise.all(workplaces.map((workplace) => workplace.remove()));
});

function newPlace(): Workplace {
  const workplace = new Workplace();
  workplaces.push(workplace);
  cpSync(texts.folder, workplace.folder, { recursive: true });
  return workplace;
}

/** Runs a job over the example texts and returns its output lines. */
async function ran(place: Workplace, ...words: string[]): Promise<string[]> {
  const { folder } = place;
  const job = place.run('mapreduce', 'run', ...words, ...exampleNames);
  const code = await job.ended;
  expect(`${job.stderr}${code}`).toBe('0');
  // The intermediate files are gone.
  expect(readdirSync(folder).filter((name) => name.startsWith('.'))).toEqual([]);
  return outputs(folder);
}

it.runIf(triesAll)('has as much input as the lab', () => {
  const sizes = exampleNames.map((name) => statSync(path.join(texts.folder, name)).size);
  expect(sizes.reduce((sum, size) => sum + size)).toBe(3_301_104);
});

describe.concurrent('a job', () => {
  it.each<[string, MapReduceApp, string]>([
    ['wordCount', wordCount, '3'],
    ['indexer', indexer, '2'],
  ])('%s has the outputs of the sequential program', async (name, app, workers) => {
    const place = newPlace();
    const lines = await ran(place, '--app', name, '--workers', workers);
    expect(lines).toEqual(await sequential(app, place.folder, exampleNames));
    expect(lines.length).toBeGreaterThan(100);
  });

  it('maps on both of two workers at once', async () => {
    const place = newPlace();
    const lines = await ran(place, ...parallelism(place, 'map'));
    expect(lines).toHaveLength(2);
    expect(lines.filter((line) => line.endsWith(' 2')).length).toBeGreaterThanOrEqual(1);
  });

  it('reduces on both of two workers at once', async () => {
    const place = newPlace();
    const lines = await ran(place, ...parallelism(place, 'reduce'));
    expect(lines).toHaveLength(10);
    expect(lines.filter((line) => line.endsWith(' 2')).length).toBeGreaterThanOrEqual(2);
  });

  it('calls each map once if no task times out', async () => {
    const place = newPlace();
    const words = ['--app', awkwardApp('jobCount'), '--set', `folder=${place.folder}`];
    const calm = '--task-timeout-ms=600000';
    expect(await ran(place, ...words, calm, '--workers', '4')).toEqual(['a 8']);
  });

  it('does not end before its last reduce', async () => {
    const place = newPlace();
    const lines = await ran(place, '--app', awkwardApp('earlyExit'), '--workers', '3');
    expect(lines).toEqual(exampleNames.map((name) => `${name} 1`).sort());
  });

  it('ends with the right outputs although its workers crash and sleep', async () => {
    const place = newPlace();
    const crash = awkwardApp('crash');
    const lines = await ran(place, '--app', crash, '--workers', '4', '--attempts', '100');
    const { default: make } = (await import(crash)) as {
      default: (parameters: object) => MapReduceApp;
    };
    expect(lines).toEqual(await sequential(make({ calm: 'yes' }), place.folder, exampleNames));
  });
});

function parallelism({ folder }: Workplace, of: string): string[] {
  const parameters = ['--set', `of=${of}`, '--set', `folder=${folder}`];
  return ['--app', awkwardApp('parallelism'), ...parameters, '--workers', '2'];
}
