/** Tests output folders that jobs compete for, and input that changes during a job. */
import { existsSync, readdirSync, truncateSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { wordCount } from '../../services/mapReduce/apps/wordCount.js';
import {
  exampleNames,
  writeExampleTexts,
} from '../../services/mapReduce/testSupport/exampleText.fixture.js';
import { readOutputs } from '../../services/mapReduce/testSupport/outputs.fixture.js';
import { runSequentially } from '../../services/mapReduce/testSupport/sequential.fixture.js';
import { eventually } from '../../testSupport/eventually.js';
import { TempWorkspace } from '../testSupport/commandRun.fixture.js';

const slow = fileURLToPath(
  new URL('../../services/mapReduce/testApps/slow.fixture.js', import.meta.url),
);
const workplace = new TempWorkspace();
const { folder } = workplace;
const inFolder = (name: string) => path.join(folder, name);
const run = (out: string, ...args: string[]) =>
  workplace.run('mapreduce', 'run', '--workers=1', `--out=${out}`, ...args);
const endlessArgs = [`--app=${slow}`, '--set=ms=600000'];

beforeAll(() => writeExampleTexts(folder));
afterAll(() => workplace.remove());

describe('a folder for outputs', () => {
  it('admits one job at a time, and another after the first was killed', async () => {
    const first = run('one', ...endlessArgs, ...exampleNames);
    await first.printed(/mapping/u);
    const second = run('one', '--app=wordCount', ...exampleNames);
    expect(await second.ended).toBe(1);
    expect(second.stderr).toMatch(
      /^raftchart: .*mapreduce-.* belongs to process \d+ on [^\n]+\n$/u,
    );
    expect(readdirSync(inFolder('one'))).toHaveLength(1);
    first.signal('SIGKILL');
    // The run ends only after its workers, which share its output pipes.
    expect(await first.ended).toBe('SIGKILL');
    expect(readdirSync(inFolder('one'))).toHaveLength(1);
    const third = run('one', '--app=wordCount', ...exampleNames);
    expect(`${third.stderr}${await third.ended}`).toBe('0');
    expect(third.stdout).toMatch(/removed [^\n]*mapreduce-[^\n]* has exited\n/u);
    expect(readdirSync(inFolder('one')).filter((name) => name.startsWith('.'))).toEqual([]);
    expect(readOutputs(inFolder('one'))).toEqual(
      await runSequentially(wordCount, folder, exampleNames),
    );
  });
});

describe('an input', () => {
  it('that is truncated during the job fails it with a one-line error', async () => {
    const [gate, file] = [inFolder('gate'), inFolder('tom.txt')];
    writeFileSync(file, 'some words\n');
    const gated = [`--app=${slow}`, '--set=ms=0', `--set=gate=${gate}`, '--attempts=2'];
    const job = run('shorter', ...gated, 'tom.txt');
    await job.printed(/mapping/u);
    truncateSync(file, 4);
    writeFileSync(gate, '');
    expect(await job.ended).toBe(1);
    expect(job.stderr).toMatch(/^raftchart: the job failed: [^\n]*tom\.txt has become shorter/u);
    await eventually(() => expect(existsSync(inFolder('shorter'))).toBe(false));
  });
});
