import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { CliError } from '../../cliError.js';
import { traceFile } from './traceFile.js';

const folder = mkdtempSync(join(tmpdir(), 'trace-'));
afterAll(() => rmSync(folder, { recursive: true }));

it('appends whole lines, also after the half line of a killed process', () => {
  const path = join(folder, 'trace.jsonl');
  writeFileSync(path, 'half');
  const write = traceFile(path, expect.unreachable);
  write('one');
  write('two');
  expect(readFileSync(path, 'utf8')).toBe('half\none\ntwo\n');
});

it('rejects a file that cannot be opened', () => {
  expect(() => traceFile(join(folder, 'missing', 'trace'), expect.unreachable)).toThrow(CliError);
});

it.runIf(existsSync('/dev/full'))('warns once and continues when the disk is full', () => {
  const warnings: string[] = [];
  const write = traceFile('/dev/full', (message) => warnings.push(message));
  write('one');
  write('two');
  expect(warnings).toEqual([expect.stringContaining('ENOSPC')]);
});
