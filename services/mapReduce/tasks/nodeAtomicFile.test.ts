import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { temporaryPath, writeFiles } from './nodeAtomicFile.js';

const folder = mkdtempSync(join(tmpdir(), 'raftchart-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

describe('a run in a file', () => {
  it('gets its final name only when complete', async () => {
    const run = join(folder, 'run');
    await writeFiles([run], folder, ([file]) => {
      file!.write('a\t1\n');
      expect(readdirSync(folder)).toEqual(['run.part']);
    });
    expect(readdirSync(folder)).toEqual(['run']);
    expect(readFileSync(run, 'utf8')).toBe('a\t1\n');
  });

  it('is flushed after pairs are written', async () => {
    const path = join(folder, 'pairs');
    await writeFiles([path], folder, ([file]) => {
      file!.writePairs([{ key: 'a', values: '1,2' }]);
      expect(readFileSync(temporaryPath(path), 'utf8')).toBe('a\t1,2\n');
    });
  });
});
