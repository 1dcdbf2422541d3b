import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { slow } from '../../../testSupport/sampling.js';
import { writeRun } from './nodeAtomicFile.js';
import { readRun } from './nodeSortedRunReader.js';
import type { KeyValues } from './pairLine.js';

const folder = mkdtempSync(join(tmpdir(), 'raftchart-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const long = (length: number) => JSON.stringify('ä'.repeat(length));
const entries: readonly KeyValues[] = [
  ...[1, 100_000, 3, 32_766, 32_767, 32_768, 300_000, 0].map((length, index) => ({
    key: `k${index}`,
    values: long(length),
  })),
  ...Array.from({ length: 20_000 }, (_, index) => ({ key: `m${index}`, values: `${index}` })),
  { key: 'long key'.repeat(50_000), values: '1' },
  { key: 'quoted\n'.repeat(20_000), values: long(100_000) },
  { key: 'last', values: '1,2' },
];

function writeRunFile(name: string, runEntries: readonly KeyValues[]): string {
  const path = join(folder, name);
  writeRun(path, runEntries);
  return path;
}

describe('a run in a file', () => {
  it('is read back intact, even with lines longer than the buffer', slow, () => {
    const path = writeRunFile('whole', entries);
    const read = Array.from(readRun(path), ({ key, values }) => ({ key, values }));
    expect(read).toEqual(entries);
  });

  it('can be read without requesting the values', () => {
    const path = writeRunFile('keys', entries);
    expect(Array.from(readRun(path), ({ key }) => key)).toEqual(entries.map(({ key }) => key));
  });

  it('keeps the values of a long line only until the next line is requested', () => {
    const two = [
      { key: 'a', values: long(100_000) },
      { key: 'b', values: '2' },
    ];
    const run = readRun(writeRunFile('two', two));
    const [first, second] = [run.next().value!, run.next().value!];
    expect(first.values).toBe('');
    expect(second.values).toBe('2');
  });

  it('is closed if the reader stops early', () => {
    const run = readRun(writeRunFile('enough', entries));
    run.next();
    const openFiles = () => readdirSync('/proc/self/fd').length;
    const before = process.platform === 'linux' ? openFiles() : 1;
    run.return(undefined);
    if (process.platform === 'linux') expect(openFiles()).toBe(before - 1);
  });

  it.each(['a\t1\nb', `a\t1\nb\t${'1,'.repeat(100_000)}1`])(
    'is rejected if it ends in the middle of a line',
    (text) => {
      const cut = join(folder, 'cut');
      writeFileSync(cut, text);
      const read = () => Array.from(readRun(cut), ({ values }) => values);
      expect(read).toThrow('cut ends in the middle of a line');
    },
  );

  it('may be empty', () => {
    expect([...readRun(writeRunFile('empty', []))]).toEqual([]);
  });
});
