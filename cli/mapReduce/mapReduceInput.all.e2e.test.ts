/** Tests input in other encodings, compressed, in folders, piped, and in many small files. */
import { mkdirSync, truncateSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { readOutputs } from '../../services/mapReduce/testSupport/outputs.fixture.js';
import { mainPath, TempWorkspace } from '../testSupport/commandRun.fixture.js';

const workplace = new TempWorkspace();
const inFolder = (name: string) => path.join(workplace.folder, name);
const text = 'häuser a\nb a\n';

beforeAll(() => {
  writeFileSync(inFolder('marked.txt'), `\ufeff${text}`);
  writeFileSync(inFolder('utf16.txt'), `\ufeff${text}`, 'utf16le');
  writeFileSync(inFolder('packed.gz'), gzipSync(text));
  writeFileSync(inFolder('latin1.txt'), text, 'latin1');
  writeFileSync(inFolder('mac.txt'), text.replaceAll('\n', '\r'));
  mkdirSync(inFolder('many'));
  for (let index = 0; index < 150; index++) {
    writeFileSync(inFolder(`many/f${index}`), index === 7 ? 'x\nbad\ny\n' : `${index % 3}\n`);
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
  writeFileSync(
    inFolder('rows.js'),
    `export const map = (name, contents) => [[name, contents.trim().split('\\n').length - 1]];
    export const reduce = (_, counts) => Object.values(counts).join('+');`,
  );
});
afterAll(() => workplace.remove());

const line = (args: string) => `"${process.execPath}" "${mainPath}" mapreduce ${args}`;

describe('a job', () => {
  it.each([
    ['a byte-order mark', 'marked.txt'],
    ['UTF-16', 'utf16.txt'],
    ['gzip', 'packed.gz'],
    ['CR line ends', 'mac.txt'],
    ['an explicit encoding', '--encoding latin1 latin1.txt'],
    ['standard input', '- < marked.txt'],
  ])('reads %s', async (_, input) => {
    for (const app of ['wordCount', 'sort']) {
      const out = `${app} of ${input}`.replaceAll(/[ <]/gu, '_');
      const run = workplace.runLine(line(`run --workers 1 --app ${app} --out ${out} ${input}`), {});
      expect(`${await run.ended}${run.stderr}`).toBe('0');
      const expected = { wordCount: ['a 2', 'b 1', 'häuser 1'], sort: ['b a', 'häuser a'] }[app];
      expect(readOutputs(inFolder(out))).toEqual(expected);
    }
  });

  it('gives `map` whole files by default, and names the files that it skips', async () => {
    const csv = `id\n${'1\n'.repeat(100)}`;
    mkdirSync(inFolder('csv'));
    for (const name of ['a', '_b']) writeFileSync(inFolder(`csv/${name}`), csv);
    writeFileSync(inFolder('csv/c.gz'), gzipSync(csv));
    const args = ['--app=rows.js', '--workers=1', '--split-bytes=20', '--out=rows', 'csv'];
    const run = workplace.run('mapreduce', 'run', ...args);
    expect(`${await run.ended}${run.stderr}`).toBe('0');
    expect(readOutputs(inFolder('rows'))).toEqual(['csv/a 100', 'csv/c.gz 100']);
    expect(run.stdout).toContain('skipped: csv/_b\n');
  });

  it.each([
    ['huge.txt', /^raftchart: huge\.txt has more/u],
    ['huge.gz', /\) failed: huge\.gz has more/u],
  ])('refuses %s as a whole file, with the remedy', async (name, problem) => {
    const lines = Buffer.alloc(2 ** 20, 'a\n');
    const members = Array.from<Buffer>({ length: 257 }).fill(gzipSync(lines));
    writeFileSync(inFolder(name), name === 'huge.gz' ? Buffer.concat(members) : lines);
    if (name === 'huge.txt') truncateSync(inFolder(name), 2 ** 28 + 1);
    const run = workplace.run(
      'mapreduce',
      'run',
      '--app=rows.js',
      '--workers=1',
      '--out=none',
      name,
    );
    expect(await run.ended).toBe(1);
    expect(run.stderr).toMatch(problem);
    expect(run.stderr).toContain("export reads = 'lines' or 'chunks'");
  });

  it('decodes a file with an overlong line only once', async () => {
    writeFileSync(
      inFolder('long.gz'),
      gzipSync(Buffer.alloc(2 ** 27 + 2 ** 20, 'a'), { level: 1 }),
    );
    const args = ['--app', 'lines.js', '--workers', '1', '--out', 'none', 'long.gz'];
    const run = workplace.run('mapreduce', 'run', ...args);
    expect(await run.ended).toBe(1);
    expect(run.stderr).toContain(') failed: long.gz has a line of more than 134217728 bytes');
  });

  it('reports the offset of invalid UTF-8', async () => {
    for (const app of ['wordCount', 'sort']) {
      const args = ['--app', app, '--attempts', '1', '--workers', '1', '--out', 'none'];
      const run = workplace.run('mapreduce', 'run', ...args, 'latin1.txt');
      expect(await run.ended).toBe(1);
      expect(run.stderr).toContain('latin1.txt is not valid UTF-8 at byte 1: specify its encoding');
    }
  });

  it('skips a line in one of many small files, and names that file', async () => {
    const args = ['--app', 'lines.js', '--out', 'skipped', '--reduce', '1', 'many'];
    const failed = workplace.run('mapreduce', 'run', '--attempts', '1', ...args);
    expect(await failed.ended).toBe(1);
    expect(failed.stderr).toMatch(/: bytes 2 to 6 of many\/f7: the value of "bad" is not JSON/u);
    const run = workplace.run('mapreduce', 'run', '--skip', ...args);
    expect(await run.ended).toBe(0);
    expect(run.stdout).toMatch(/skipped: bytes 2 to 6 of many\/f7: /u);
    expect(readOutputs(inFolder('skipped'))).toEqual(['0 50', '1 49', '2 50', 'x 1', 'y 1']);
  });
});

describe('a mapper', () => {
  it.each([
    ['marked.txt', ''],
    ['utf16.txt', ''],
    ['packed.gz', ''],
    ['mac.txt', ''],
    ['latin1.txt', '--encoding latin1'],
  ])('reads %s', async (input, args) => {
    const run = workplace.runLine(line(`map --app sort ${args} < ${input}`), {});
    expect(`${await run.ended}${run.stderr}`).toBe('0');
    expect(run.stdout).toBe('b a\t1\nhäuser a\t1\n');
  });
});
