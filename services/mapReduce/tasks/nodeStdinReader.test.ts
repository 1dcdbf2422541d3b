import { closeSync, mkdtempSync, openSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { readPairs } from './nodeSortedRunReader.js';
import { pipeSource } from './nodeStdinReader.js';

const folder = mkdtempSync(path.join(tmpdir(), 'raftchart-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

it.each([
  ['', []],
  ['a\t1\nb\t2\n', ['a 1', 'b 2']],
  ['a\t1\nb\t2', ['a 1', 'b 2']],
  [`a\t1\nb\t"${'x'.repeat(100_000)}"`, ['a 1', `b "${'x'.repeat(100_000)}"`]],
])('the last line of standard input needs no terminator: %#', (text, expected) => {
  const file = path.join(folder, 'input');
  writeFileSync(file, text);
  const descriptor = openSync(file, 'r');
  const pairs = readPairs(() => pipeSource(descriptor));
  expect(Array.from(pairs, ({ key, values }) => `${key} ${values}`)).toEqual(expected);
  closeSync(descriptor);
});
