/** Tests the errors of `raftchart mapreduce run`, and that failures leave nothing behind. */
import { execFile } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { wordCount } from '../../services/mapReduce/apps/wordCount.js';
import {
  exampleNames,
  writeExampleTexts,
} from '../../services/mapReduce/testSupport/exampleText.fixture.js';
import { readOutputs } from '../../services/mapReduce/testSupport/outputs.fixture.js';
import { runSequentially } from '../../services/mapReduce/testSupport/sequential.fixture.js';
import { eventually } from '../../testSupport/eventually.js';
import { mainPath, TempWorkspace } from '../testSupport/commandRun.fixture.js';

const slow = fileURLToPath(
  new URL('../../services/mapReduce/testApps/slow.fixture.js', import.meta.url),
);
const workplace = new TempWorkspace();
const { folder } = workplace;
const inFolder = (name: string) => path.join(folder, name);
const reduce = 'export const reduce = (_, values) => [...values].length;';

beforeAll(() => {
  writeExampleTexts(folder);
  writeFileSync(inFolder('noMap.js'), reduce);
  writeFileSync(inFolder('throws.js'), `export const map = () => { throw 'no\\ngood' }; ${reduce}`);
  const later = `() => new Promise(() => setTimeout(() => { throw new Error('too late') }))`;
  writeFileSync(inFolder('throwsLater.js'), `export const map = ${later}; ${reduce}`);
  writeFileSync(inFolder('ends.js'), `export const map = () => process.exit(3); ${reduce}`);
  writeFileSync(inFolder('endless.js'), `export const map = () => { for (;;); }; ${reduce}`);
  const long = `() => { throw new Error('too long'.padEnd(9e6, '.')) }`;
  writeFileSync(inFolder('throwsLong.js'), `export const map = ${long}; ${reduce}`);
  const sends = `(name) => { for (const what of [null, { name }]) process.send(what); return []; }`;
  writeFileSync(inFolder('sends.js'), `export const map = ${sends}; ${reduce}`);
  writeFileSync(inFolder('broken.js'), 'export const = 1');
  writeFileSync(inFolder('typed.ts'), `export const map: unknown = 1; ${reduce}`);
  writeFileSync(inFolder('file'), '');
  mkdirSync(inFolder('taken'));
  mkdirSync(inFolder('empty'));
  writeFileSync(inFolder('taken/mr-out-3'), 'foreign file');
});
afterAll(() => workplace.remove());

describe('a job that cannot run', () => {
  const text = exampleNames[0]!;
  const cases: [string, string[], RegExp][] = [
    ['a missing file', ['--app', 'wordCount', 'none.txt'], /the input none\.txt cannot be read/u],
    ['an empty folder', ['--app', 'wordCount', 'empty'], /the input empty has no files in it/u],
    ['an app that is not there', ['--app', 'none.js', text], /there is no app .*none\.js/u],
    ['an app without a map', ['--app', 'noMap.js', text], /does not export a function named map/u],
    ['an app with a syntax error', ['--app', 'broken.js', text], /broken\.js cannot be loaded/u],
    ['TypeScript', ['--app', 'typed.ts', text], /does not export a function named map/u],
    ['an app without its parameter', ['--app', 'grep', text], /--set pattern=/u],
    [
      'an output folder below a file',
      ['--app', 'wordCount', '--out', 'file/x', text],
      /cannot be written/u,
    ],
    ['outputs that exist', ['--app', 'wordCount', '--out', 'taken', text], /mr-out-3 exists/u],
    ['a map that throws', ['--app', 'throws.js', '--attempts', '2', text], /2 times.*no\?good/u],
    [
      'a map with an uncaught exception',
      ['--app', 'throwsLater.js', '--attempts', '2', text],
      /2 times.*too late/u,
    ],
    [
      'a map that throws a huge message',
      ['--app', 'throwsLong.js', '--attempts', '2', text],
      /2 times.*too long\.{400}/u,
    ],
    [
      'a map that never returns',
      ['--app', 'endless.js', '--attempts', '2', '--task-limit-ms', '100', text],
      /2 times.*one task reached the time limit of 100 ms/u,
    ],
    ['too many workers', ['--app', 'wordCount', '--workers', '1000', text], /from 1 to 256/u],
    ['no worker', ['--app', 'wordCount', '--workers', '0', text], /from 1 to 256/u],
    ['no output', ['--app', 'wordCount', '--reduce', '0', text], /from 1 to/u],
    ['a map that ends its process', ['--app', 'ends.js', '--attempts', '2', text], /exit code 3/u],
  ];

  it.concurrent.each(cases)(
    '%s: is reported in one line and leaves nothing behind',
    async (_, args, line) => {
      const out = args.includes('--out') ? [] : ['--out', `of ${args.join(' ')}`];
      const run = workplace.run('mapreduce', 'run', '--workers', '1', ...out, ...args);
      expect([1, 2]).toContain(await run.ended);
      expect(run.stderr).toMatch(line);
      expect(run.stderr.trimEnd().split('\n')).toHaveLength(1);
      if (out[1] !== undefined) expect(existsSync(inFolder(out[1]))).toBe(false);
    },
  );

  it('does not touch existing files', () => {
    expect(readdirSync(inFolder('taken'))).toEqual(['mr-out-3']);
  });
});

describe('an app as two filters', () => {
  const filter = (name: string) => `"${process.execPath}" "${mainPath}" mapreduce ${name}`;

  it('has the outputs of the sequential program in a plain pipeline', async () => {
    const map = filter('map --app wordCount');
    const sorted = `cat *.txt | ${map} | LC_ALL=C sort | ${filter('reduce --app wordCount')}`;
    const { stdout } = await promisify(execFile)('sh', ['-c', sorted], { cwd: folder });
    const expected = await runSequentially(wordCount, folder, exampleNames);
    expect(stdout.trimEnd().split('\n').sort()).toEqual(expected);
  });

  it('exits silently on a broken pipe, and reports other write errors', async () => {
    const many = `seq 200000 | ${filter('map --app sort')}`;
    const headed = promisify(execFile)('sh', ['-c', `{ ${many}; echo $? >&2; } | head -n 1`]);
    expect(await headed).toEqual({ stdout: '1\t1\n', stderr: '141\n' });
    if (!existsSync('/dev/full')) return;
    const full = promisify(execFile)('sh', ['-c', `${many} > /dev/full`]);
    await expect(full).rejects.toMatchObject({ code: 1 });
  });

  it('reports invalid input in one line', async () => {
    const reducing = `echo nonsense | ${filter('reduce --app sort')}`;
    const failed = promisify(execFile)('sh', ['-c', reducing], { cwd: folder });
    await expect(failed).rejects.toMatchObject({
      code: 1,
      stderr: 'raftchart: expected a key, a tab and JSON: nonsense\n',
    });
  });
});

describe('a run', () => {
  it('tolerates an app that sends IPC messages, with many workers', async () => {
    const args = ['--app', 'sends.js', '--reduce', '1', '--out', 'sent', '--workers', '12'];
    const run = workplace.run('mapreduce', 'run', ...args, ...exampleNames);
    expect(await run.ended).toBe(0);
    expect(run.stderr).toBe('');
    expect(run.stdout).toContain('0 reassigned');
  });

  it('is stopped by Ctrl-C, and leaves neither outputs nor processes', async () => {
    const args = ['--app', slow, '--set', 'ms=60000', '--out', 'stopped', '--workers', '2'];
    const run = workplace.run('mapreduce', 'run', ...args, ...exampleNames);
    await run.printed(/mapping/u);
    await eventually(() => expect(existsSync(inFolder('stopped'))).toBe(true));
    run.signalGroup('SIGINT');
    // The command ends only after its workers, which share its output pipes.
    expect(await run.ended).toBe(1);
    expect(run.stderr).toContain('the job was cancelled; no output was left');
    expect(existsSync(inFolder('stopped'))).toBe(false);
  });

  it('skips and reports input that always fails, with --skip', async () => {
    const args = ['--app', 'throws.js', '--attempts', '2', '--skip', '--out', 'skipped'];
    const run = workplace.run('mapreduce', 'run', '--workers', '1', ...args, exampleNames[0]!);
    expect(await run.ended).toBe(0);
    expect(run.stdout).toMatch(/skipped: bytes 0 to \d+ of being_ernest\.txt: no\?good/u);
  });

  it('runs a user-defined app', async () => {
    writeFileSync(inFolder('words'), 'stop post spot\nalone\nspot pots\n');
    const app = fileURLToPath(new URL('../../examples/mapReduce/anagrams.js', import.meta.url));
    const run = workplace.run('mapreduce', 'run', '--app', app, '--out', 'anagrams', 'words');
    expect(await run.ended).toBe(0);
    expect(readOutputs(inFolder('anagrams'))).toEqual(['opst post pots spot stop']);
  });

  it('has the same outputs with small splits and very little memory', async () => {
    const run = async (out: string, ...args: string[]) => {
      const job = ['--app', 'indexer', '--reduce', '3', '--out', out, ...args];
      expect(await workplace.run('mapreduce', 'run', ...job, ...exampleNames).ended).toBe(0);
      return readOutputs(inFolder(out));
    };
    const small = ['--split-bytes', '300', '--memory-bytes', '2000'];
    expect(await run('pieces', ...small)).toEqual(await run('whole'));
  });
});
