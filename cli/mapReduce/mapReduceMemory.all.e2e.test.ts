/** Tests a worker's peak memory. `npm run bench -- mapReduceMemory` makes longer runs. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, describe, expect, it } from 'vitest';
import { readOutputs } from '../../services/mapReduce/testSupport/outputs.fixture.js';
import { TempWorkspace } from '../testSupport/commandRun.fixture.js';

const app = fileURLToPath(
  new URL('../../services/mapReduce/testApps/manyPairs.fixture.js', import.meta.url),
);
const workplace = new TempWorkspace();
afterAll(() => workplace.remove());

/** Returns the worker's peak memory in MB, for a map that emits the given amount. */
async function peakMegabytes(megabytes: number): Promise<number> {
  const name = `of ${megabytes}`;
  const longTimeout = '--task-timeout-ms=600000';
  writeFileSync(path.join(workplace.folder, name), `${megabytes}`);
  const args = ['--app', app, '--reduce', '1', '--workers', '1', '--out', `out ${name}`];
  const run = workplace.run(
    'mapreduce',
    'run',
    ...args,
    '--memory-bytes',
    '8000000',
    longTimeout,
    name,
  );
  expect(`${await run.ended}${run.stderr}`).toBe('0');
  const [length, peakLine] = readOutputs(path.join(workplace.folder, `out ${name}`));
  expect(length).toBe(`k999 length ${megabytes * 1e6}`);
  return Number(peakLine!.split(' ').at(-1));
}

describe('the memory of a worker', () => {
  it('does not grow with the amount of intermediate data', async () => {
    const baseline = await peakMegabytes(8);
    // Keeping all data in memory would take 100 MB more.
    expect(await peakMegabytes(100)).toBeLessThan(baseline + 50);
  });
});
