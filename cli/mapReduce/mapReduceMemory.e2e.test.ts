/** Tests a worker's peak memory. docs/pictures/mapreduce-memory.svg shows longer runs. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, describe, expect, it } from 'vitest';
import { outputs } from '../../services/mapReduce/outputs.fixture.js';
import { Workplace } from '../commandRun.fixture.js';

const app = fileURLToPath(
  new URL('../../services/mapReduce/awkward/manyPairs.fixture.js', import.meta.url),
);
const place = new Workplace();
afterAll(() => place.remove());

/** Returns the worker's peak memory in MB, for a map that emits the given amount. */
async function mostOf(megabytes: number): Promise<number> {
  const name = `of ${megabytes}`;
  const calm = '--task-timeout-ms=600000';
  writeFileSync(path.join(place.folder, name), `${megabytes}`);
  const words = ['--app', app, '--reduce', '1', '--workers', '1', '--out', `out ${name}`];
  const run = place.run('mapreduce', 'run', ...words, '--memory-bytes', '8000000', calm, name);
  expect(`${await run.ended}${run.stderr}`).toBe('0');
  const [length, most] = outputs(path.join(place.folder, `out ${name}`));
  expect(length).toBe(`k999 length ${megabytes * 1e6}`);
  return Number(most!.split(' ').at(-1));
}

describe('the memory of a worker', () => {
  it('does not grow with the amount of intermediate data', async () => {
    const few = await mostOf(8);
    // Keeping all data in memory would take 100 MB more.
    expect(await mostOf(100)).toBeLessThan(few + 50);
  });
});
