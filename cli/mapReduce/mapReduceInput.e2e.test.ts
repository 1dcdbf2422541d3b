/** Tests input in other encodings, compressed, in folders, piped, and in many small files. */
import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { outputs } from '../../services/mapReduce/outputs.fixture.js';
import { mainPath, Workplace } from '../commandRun.fixture.js';

const place = new Workplace();
const inFolder = (name: string) => path.join(place.folder, name);
const text = 'häuser a\nb a\n';

beforeAll(() => {
  writeFileSync(inFolder('marked.txt'), `\ufeff${text}`);
  writeFileSync(inFolder('utf16.txt'), `\ufeff${text}`, 'utf16le');
  writeFileSync(inFolder('packed.gz'), gzipSync(text));
  writeFileSync(inFolder('latin1.txt'), text, 'latin1');
  mkdirSync(inFolder('many'));
  for (let at = 0; at < 150; at++) {
    writeFileSync(inFolder(`many/f${at}`), at === 7 ? 'x\nbad\ny\n' : `${at % 3}\n`);
  }
  const map = `(name, lines, emit) => {
    for (const line of lines) emit(line, line === 'bad' ? undefined : 1);
  }`;
  const app = [
    "export const reads = 'lines';",
    `export const map = ${map};`,
    'export const reduce = (_, values) => [...values].length;',
  ];
  writeFileSync(inFolder('lines.js'), app.join('\n'));
});
afterAll(() => place.remove());

const line = (words: string) => `"${process.execPath}" "${mainPath}" mapreduce ${words}`;

describe('a job', () => {
  it.each([
    ['a byte-order mark', 'marked.txt'],
    ['UTF-16', 'utf16.txt'],
    ['gzip', 'packed.gz'],
    ['an encoding that is named', 'an explicit encoding'],
    ['standard input', '- < marked.txt'],
  ])('reads %s', async (_, input) => {
    for (const app of ['wordCount', 'sort']) {
      const out = `${app} of ${input}`.replaceAll(/[ <]/gu, '_');
      const run = place.runLine(line(`run --workers 1 --app ${app} --out ${out} ${input}`), {});
      expect(`${await run.ended}${run.stderr}`).toBe('0');
      const wanted = { wordCount: ['a 2', 'b 1', 'häuser 1'], sort: ['b a', 'häuser a'] }[app];
      expect(outputs(inFolder(out))).toEqual(wanted);
    }
  });

  it('reports the offset of invalid UTF-8', async () => {
    for (const app of ['wordCount', 'sort']) {
      const words = ['--app', app, '--attempts', '1', '--workers', '1', '--out', 'none'];
      const run = place.run('mapreduce', 'run', ...words, 'latin1.txt');
      expect(await run.ended).toBe(1);
      expect(run.stderr).toContain('latin1.txt is not valid UTF-8 at byte 1: specify its encoding');
    }
  });

  it('skips a line in one of many small files, and names that file', async () => {
    const words = ['--app', 'lines.js', '--out', 'skipped', '--reduce', '1', 'many'];
    const failed = place.run('mapreduce', 'run', '--attempts', '1', ...words);
    expect(await failed.ended).toBe(1);
    expect(failed.stderr).toMatch(/: bytes 2 to 6 of many\/f7: the value of "bad" is not JSON/u);
    const run = place.run('mapreduce', 'run', '--skip', ...words);
    expect(await run.ended).toBe(0);
    expect(run.stdout).toMatch(/skipped: bytes 2 to 6 of many\/f7: /u);
    expect(outputs(inFolder('skipped'))).toEqual(['0 50', '1 49', '2 50', 'x 1', 'y 1']);
  });
});

describe('a mapper', () => {
  it.each([
    ['marked.txt', ''],
    ['utf16.txt', ''],
    ['packed.gz', ''],
    ['latin1.txt', '--encoding latin1'],
  ])('reads %s', async (input, words) => {
    const run = place.runLine(line(`map --app sort ${words} < ${input}`), {});
    expect(`${await run.ended}${run.stderr}`).toBe('0');
    expect(run.stdout).toBe('b a\t1\nhäuser a\t1\n');
  });
});
