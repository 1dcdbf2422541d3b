/** Tests apps with common mistakes, and apps that print. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { readOutputs } from '../../services/mapReduce/testSupport/outputs.fixture.js';
import { eventually } from '../../testSupport/eventually.js';
import { mainPath, TempWorkspace } from '../testSupport/commandRun.fixture.js';

const workplace = new TempWorkspace();
const inFolder = (name: string) => path.join(workplace.folder, name);
const writeApp = (name: string, ...map: string[]) =>
  writeFileSync(
    inFolder(name),
    [...map, 'export const reduce = (_, values) => [...values].length;'].join('\n'),
  );
const lookUp = `const lookUp = (word) => new Promise((go) => setTimeout(go, 200, word));`;
const forEach = 'text.match(/\\w+/gu).forEach(async (word) => emit(await lookUp(word), 1));';

beforeAll(() => {
  writeFileSync(inFolder('words'), 'a b a\n');
  writeApp('forgets.js', lookUp, 'export function map(_, text, emit) {', `  ${forEach}`, '}');
  writeApp('never.js', 'export const map = () => new Promise(() => {});');
  writeApp('neverLoads.js', 'await new Promise(() => {});', 'export const map = () => [];');
  writeApp('broken.js', 'export const map = () => [];', 'export const = 1;');
  writeApp('imports.js', "import './broken.js';", 'export const map = () => [];');
  writeApp(
    'prints.js',
    'export const map = (_, text) => {',
    '  console.log(text);',
    "  return [['k', 1]];",
    '};',
  );
  const pid = "writeFileSync('pid', `${process.pid}`)";
  writeApp(
    'endless.js',
    "import { writeFileSync } from 'node:fs';",
    `export const map = () => { ${pid}; for (;;); };`,
  );
});
afterAll(() => workplace.remove());

/** Runs a subcommand with `input` on its standard input. */
const filter = (args: string, input = 'a b a\\n') =>
  workplace.runLine(
    `printf '${input}' | "${process.execPath}" "${mainPath}" mapreduce ${args}`,
    {},
  );

describe('a map that emits after it has returned', () => {
  const expectedError = /emitted a pair after it had returned.*forgets\.js:3:/u;

  it('fails its job with the source location, and leaves nothing behind', async () => {
    const args = ['--app', 'forgets.js', '--attempts', '2', '--out', 'forgotten'];
    const run = workplace.run('mapreduce', 'run', ...args, 'words');
    expect(await run.ended).toBe(1);
    expect(run.stderr).toMatch(expectedError);
    expect(existsSync(inFolder('forgotten'))).toBe(false);
  });

  it('fails as a filter, with the source location in one line', async () => {
    const run = filter('map --app ./forgets.js');
    expect(await run.ended).toBe(1);
    expect(run.stderr).toMatch(expectedError);
    expect(run.stderr.trimEnd().split('\n')).toHaveLength(1);
    expect(run.stdout).toBe('');
  });
});

describe('an app', () => {
  it.each([
    ['map --app ./never.js', /a module awaits a promise that never settles/u],
    ['map --app ./neverLoads.js', /a module awaits a promise that never settles/u],
    ['run --out none --app ./broken.js words', /Unexpected token '=' \(.*broken\.js:2\)/u],
    ['run --out none --app ./imports.js words', /Unexpected token '=' \(.*broken\.js:2\)/u],
  ])('that fails is reported in one line: %s', async (args, line) => {
    const run = filter(args);
    expect(await run.ended).toBe(1);
    expect(run.stderr).toMatch(line);
    expect(run.stderr.trimEnd().split('\n')).toHaveLength(1);
  });

  it('may be saved with a byte-order mark', async () => {
    const program = 'export const map = () => [["k", 1]]; export const reduce = () => "ä";';
    writeFileSync(inFolder('bom.js'), `\ufeff${program}`);
    const run = workplace.run('mapreduce', 'run', '--app', 'bom.js', '--out', 'windows', 'words');
    expect(`${run.stderr}${await run.ended}`).toBe('0');
    expect(readOutputs(inFolder('windows'))).toEqual(['k ä']);
  });

  it('may print without affecting the output of a filter', async () => {
    const run = filter('map --app ./prints.js');
    expect(await run.ended).toBe(0);
    expect(run).toMatchObject({ stdout: 'k\t1\n', stderr: 'a b a\n\n' });
  });

  it('whose map never returns is killed when the parent process dies', async () => {
    const run = workplace.run(
      'mapreduce',
      'run',
      '--app',
      'endless.js',
      '--out',
      'endless',
      'words',
    );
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
    const run = workplace.run(
      'mapreduce',
      'run',
      '--app',
      'wordCount',
      '--separator',
      '\\t',
      'words',
    );
    expect(await run.ended).toBe(0);
    expect(readOutputs(workplace.folder)).toEqual(['a\t2', 'b\t1']);
    const reducing = filter(`reduce --app wordCount --separator ';'`, 'a\\t1,2\\n');
    await reducing.ended;
    expect(reducing.stdout).toBe('a;3\n');
  });
});
