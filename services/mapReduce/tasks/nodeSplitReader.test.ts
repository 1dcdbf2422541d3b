import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { mapTaskCount, splitOf } from '../job/jobPlan.js';
import { examplePlan } from '../testSupport/examplePlan.fixture.js';
import { readSplit } from './nodeSplitReader.js';

const folder = mkdtempSync(path.join(tmpdir(), 'raftchart-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

async function readSplits(text: string, splitBytes: number): Promise<(string | undefined)[]> {
  const name = path.join(folder, 'input');
  writeFileSync(name, text);
  const plan = {
    ...examplePlan({ splitBytes }),
    files: [{ name, bytes: Buffer.byteLength(text) }],
  };
  const tasks = Array.from({ length: mapTaskCount(plan) }, (_, task) => splitOf(plan, task));
  return Promise.all(tasks.map(readSplit));
}

describe('the splits of a file', () => {
  const texts = ['one\ntwo\nthree\n', 'no end', '\n\n\n', 'ä\nöü\n', 'long line here\nx\n', ''];

  it.each(texts)('concatenate to %j for any split size', async (text) => {
    for (let splitBytes = 1; splitBytes <= Buffer.byteLength(text) + 1; splitBytes++) {
      const splits = await readSplits(text, splitBytes);
      expect(splits.map((split) => split ?? '').join('')).toBe(text);
      const nonEmpty = splits.filter((split) => split !== undefined && split !== '');
      for (const split of nonEmpty.slice(0, -1)) expect(split).toMatch(/\n$/u);
    }
  });

  it('are undefined if no line starts in them', async () => {
    expect(await readSplits('long line\nx\n', 4)).toEqual(['long line\n', undefined, 'x\n']);
  });

  it('extend to the end of a line that is longer than the lookahead', async () => {
    const line = `${'x'.repeat(200_000)}\n`;
    expect(await readSplits(`${line}y\n`, 30_000)).toContain(line);
  });
});
