/** Tests how bad records are skipped and reported, with real processes. */
import { existsSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { readOutputs } from '../../services/mapReduce/testSupport/outputs.fixture.js';
import { TempWorkspace } from '../testSupport/commandRun.fixture.js';

const badLines = fileURLToPath(
  new URL('../../services/mapReduce/testApps/badLines.fixture.js', import.meta.url),
);
const thrown = `what a line (${badLines}:11:34)`;
const workplace = new TempWorkspace();
const { folder } = workplace;

/** Lines of seven bytes each, some of which are replaced by bad ones. */
const lines = Array.from({ length: 30 }, (_, index) => `line${10 + index}`);
const bad = { 4: 'throws', 12: 'exits ', 20: 'kills ' };
const good = lines.filter((_, index) => !(index in bad));

beforeAll(() => {
  const text = Object.entries(bad).reduce((all, [index, line]) => all.with(+index, line), lines);
  writeFileSync(path.join(folder, 'text'), text.map((line) => `${line}\n`).join(''));
});
afterAll(() => workplace.remove());

function run(out: string, ...args: string[]) {
  const longTimeout = '--task-timeout-ms=600000';
  return workplace.run('mapreduce', 'run', longTimeout, '--app', badLines, '--out', out, ...args);
}

describe.concurrent('bad records', () => {
  it('are skipped individually and reported, with --skip', async () => {
    // Three splits.
    const job = run('skipped', '--skip', '--workers', '2', '--split-bytes', '70', 'text');
    expect(`${await job.ended}${job.stderr}`).toBe('0');
    expect(readOutputs(path.join(folder, 'skipped'))).toEqual(good.map((line) => `${line} 1`));
    const skippedLines = job.stdout.split('\n').filter((line) => line.startsWith('skipped: '));
    expect(skippedLines.sort()).toEqual([
      'skipped: bytes 140 to 147 of text: its worker ended with SIGKILL',
      `skipped: bytes 28 to 35 of text: ${thrown}`,
      'skipped: bytes 84 to 91 of text: its worker ended with exit code 3',
    ]);
  });

  it.each([
    ['throws', '0', `bytes 28 to 35 of text: ${thrown}`],
    ['ends its worker', '5', 'bytes 84 to 91 of text: its worker ended with exit code 3'],
    ['kills its worker', '13', 'bytes 140 to 147 of text: its worker ended with SIGKILL'],
  ])('otherwise fail the job and are named: one that %s', async (_, first, location) => {
    const name = `from${first}`;
    const text = lines.map((line, index) =>
      index < Number(first) ? line : ((bad as any)[index] ?? line),
    );
    writeFileSync(path.join(folder, name), text.map((line) => `${line}\n`).join(''));
    const job = run(`failed${first}`, '--workers', '1', '--attempts', '2', name);
    expect(await job.ended).toBe(1);
    const expected = location.replace('text', name);
    expect(job.stderr).toBe(
      `raftchart: the job failed: map task 0 failed 2 times; the last time at ${expected}\n`,
    );
    expect(existsSync(path.join(folder, `failed${first}`))).toBe(false);
  });
});
