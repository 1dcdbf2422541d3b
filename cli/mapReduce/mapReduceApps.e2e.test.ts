/** Tests apps with common mistakes, and apps that print. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { eventually } from '../../properties/support/eventually.js';
import { outputs } from '../../services/mapReduce/outputs.fixture.js';
import { mainPath, Workplace } from '../commandRun.fixture.js';

const place = new Workplace();
const inFolder = (name: string) => path.join(place.folder, name);
const app = (name: string, ...map: string[]) =>
  writeFileSync(
    inFolder(name),
    [...map, 'export const reduce = (_, values) => [...values].length;'].join('\n'),
  );
const lookUp = `const lookUp = (word) => new Promise((go) => setTimeout(go, 200, word));`;
const forEach = 'text.match(/\\w+/gu).forEach(async (word) => emit(await lookUp(word), 1));';

beforeAll(() => {
  writeFileSync(inFolder('words'), 'a b a\n');
  app('forgets.js', lookUp, 'export function map(_, text, emit) {', `  ${forEach}`, '}');
  app('never.js', 'export const map = () => new Promise(() => {});');
  app('neverLoads.js', 'await new Promise(() => {});', 'export const map = () => [];');
  app('broken.js', 'export const map = () => [];', 'export const = 1;');
  app('imports.js', "import './broken.js';", 'export const map = () => [];');
  app(
    'prints.js',
    'export const map = (_, text) => {',
    '  console.log(text);',
    "  return [['k', 1]];",
    '};',
  );
  const pid = "writeFileSync('pid', `${process.pid}`)";
  app(
    'endless.js',
    "import { writeFileSync } from 'node:fs';",
    `export const map = () => { ${pid}; for (;;); };`,
  );
});
afterAll(() => place.remove());

/** Runs a subcommand with `input` on its standard input. */
const filter = (words: string, input = 'a b a\\n') =>
  place.runLine(`printf '${input}' | "${process.execPath}" "${mainPath}" mapreduce ${words}`, {});

describe('a map that emits after it has returned', () => {
  const said = /emitted a pair after it had returned.*forgets\.js:3:/u;

  it('fails its job with the source location, and leaves nothing behind', async () => {
    const words = ['--app', 'forgets.js', '--attempts', '2', '--out', 'forgotten'];
    const run = place.run('mapreduce', 'run', ...words, 'words');
    expect(await run.ended).toBe(1);
    expect(run.stderr).toMatch(said);
    expect(existsSync(inFolder('forgotten'))).toBe(false);
  });

  it('fails as a filter, with the source location in one line', async () => {
    const run = filter('map --app ./forgets.js');
    expect(await run.ended).toBe(1);
    expect(run.stderr).toMatch(said);
    expect(run.stderr.trimEnd().split('\n')).toHaveLength(1);
    expect(run.stdout).toBe('');
  });
});

describe('an app', () => {
  it.each([
    ['map --app ./never.js', /a module awaits what never comes/u],
    ['map --app ./neverLoads.js', /a module awaits what never comes/u],
    ['run --out none --app ./broken.js words', /Unexpected token '=' \(.*broken\.js:2\)/u],
    ['run --out none --app ./imports.js words', /Unexpected token '=' \(.*broken\.js:2\)/u],
  ])('that fails is reported in one line: %s', async (words, line) => {
    const run = filter(words);
    expect(await run.ended).toBe(1);
    expect(run.stderr).toMatch(line);
    expect(run.stderr.trimEnd().split('\n')).toHaveLength(1);
  });

  it('may be saved as UTF-16 with an upper-case extension', async () => {
    const program = 'export const map = () => [["k", 1]]; export const reduce = () => "ä";';
    writeFileSync(inFolder('APP.JS'), `\ufeff${program}`, 'utf16le');
    const run = place.run('mapreduce', 'run', '--app', 'APP.JS', '--out', 'windows', 'words');
    expect(`${run.stderr}${await run.ended}`).toBe('0');
    expect(outputs(inFolder('windows'))).toEqual(['k ä']);
  });

  it('may print without affecting the output of a filter', async () => {
    const run = filter('map --app ./prints.js');
    expect(await run.ended).toBe(0);
    expect(run).toMatchObject({ stdout: 'k\t1\n', stderr: 'a b a\n\n' });
  });

  it('whose map never returns is killed when the parent process dies', async () => {
    const run = place.run('mapreduce', 'run', '--app', 'endless.js', '--out', 'endless', 'words');
    const pid = await eventually(() => {
      const text = readFileSync(inFolder('pid'), 'utf8');
      expect(text).toMatch(/^\d+$/u);
      return Number(text);
    });
    run.signal('SIGKILL');
    await eventually(() => expect(() => process.kill(pid, 0)).toThrow('ESRCH'));
  });
});

describe('the separator of key and value', () => {
  it('is the one given by --separator', async () => {
    const run = place.run('mapreduce', 'run', '--app', 'wordCount', '--separator', '\\t', 'words');
    expect(await run.ended).toBe(0);
    expect(outputs(place.folder)).toEqual(['a\t2', 'b\t1']);
    const reducing = filter(`reduce --app wordCount --separator ';'`, 'a\\t1,2\\n');
    await reducing.ended;
    expect(reducing.stdout).toBe('a;3\n');
  });
});
