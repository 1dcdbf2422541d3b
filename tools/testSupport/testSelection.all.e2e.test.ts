/** Checks that each test belongs to one of `npm test`, `test:all` and `test:release`. */
import { mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { TempWorkspace } from '../../cli/testSupport/commandRun.fixture.js';

const root = fileURLToPath(new URL('../..', import.meta.url));

function filesBelow(folder: string): string[] {
  return readdirSync(path.join(root, folder), { withFileTypes: true }).flatMap((entry) => {
    const file = path.posix.join(folder, entry.name);
    if (/^(?:\..*|node_modules|dist)$/u.test(entry.name)) return [];
    return entry.isDirectory() ? filesBelow(file) : [file];
  });
}

const sources = filesBelow('').filter((file) => /\.[cm]?[jt]sx?$/u.test(file));
const testFiles = sources.filter((file) => /\.(?:test|spec)\./u.test(file));
const textOf = (file: string) => readFileSync(path.join(root, file), 'utf8');

const vitest = path.join(root, 'node_modules/vitest/vitest.mjs');
const workspace = new TempWorkspace();
let quickFiles: readonly string[];
let allFiles: readonly string[];
let releaseFiles: readonly string[];

/** Asks vitest which files it runs in the mode of an npm script. */
async function filesOfScript(script: string): Promise<string[]> {
  const command = JSON.parse(textOf('package.json')).scripts[script] as string;
  const options = command.replace(/^vitest run /u, '').split(' ');
  const run = workspace.runScript(vitest, 'list', '--filesOnly', `--root=${root}`, ...options);
  expect(await run.ended, run.output()).toBe(0);
  return Array.from(run.stdout.matchAll(/^\[\w+\] (.*)$/gmu), ([, file]) => file!);
}

afterAll(() => workspace.remove());

beforeAll(async () => {
  [quickFiles, allFiles, releaseFiles] = await Promise.all([
    filesOfScript('test'),
    filesOfScript('test:all'),
    filesOfScript('test:release'),
  ]);
});

it('each test file runs in some command, and in one project only', () => {
  const selected = new Set([...quickFiles, ...allFiles, ...releaseFiles]);
  // The tests of the examples start the files that are written for Node's test runner.
  const starters = [...selected].filter((file) => file.startsWith('tools/docTests/')).map(textOf);
  const isStarted = (file: string) =>
    starters.some((text) => text.includes(`'${path.posix.relative('examples', file)}'`));
  expect(testFiles.filter((file) => !selected.has(file) && !isStarted(file))).toEqual([]);
  for (const files of [quickFiles, allFiles, releaseFiles])
    expect(new Set(files).size).toBe(files.length);
});

it('two commands share only the files that have slow tests or sample their cases', () => {
  const shared = allFiles.filter((file) => quickFiles.includes(file));
  const importsSampling =
    /testSupport\/(?:sampling|scenarioRows)\.js'|\.\/sampling\.js'|inject\('triesAll'\)/u;
  expect(shared.filter((file) => !importsSampling.test(textOf(file)))).toEqual([]);
  const others = new Set([...quickFiles, ...allFiles]);
  expect(releaseFiles.filter((file) => others.has(file))).toEqual([]);
  expect(releaseFiles).toContain('properties/evidence/mutants/removal.all.test.ts');
  expect(allFiles).toContain('fixtures/folders.all.e2e.test.ts');
  expect(allFiles).toContain('cli/cluster/upgrade.all.e2e.test.ts');
});

it.each([
  ['compiled', ['is quick', 'mixed > is quick']],
  ['all', ['is slow', 'mixed > is slow', 'slow > inner > is slow']],
])('the mode %s runs and reports only its own tests of a file', async (mode, names) => {
  const folder = path.join(workspace.folder, mode);
  const test = {
    globals: true,
    tags: [{ name: 'slow' }],
    provide: { mode },
    runner: path.join(root, 'tools/testSupport/watchdogRunner.ts'),
  };
  mkdirSync(folder);
  symlinkSync(path.join(root, 'node_modules'), path.join(folder, 'node_modules'));
  writeFileSync(
    path.join(folder, 'vitest.config.mjs'),
    `export default ${JSON.stringify({ test })};`,
  );
  writeFileSync(
    path.join(folder, 'mixed.test.js'),
    `import { slow } from '${root}testSupport/sampling.js';
    const both = () => { it('is quick', () => {}); it('is slow', slow, () => {}); };
    both();
    describe('mixed', both);
    describe('slow', slow, () => describe('inner', () => it('is slow', () => {})));`,
  );
  const run = workspace.runScript(
    vitest,
    'run',
    `--root=${folder}`,
    '--reporter=verbose',
    '--no-color',
  );
  expect(await run.ended, run.output()).toBe(0);
  expect(run.stdout.match(/(?<=✓ mixed\.test\.js > ).*(?= \d+ms$)/gmu)).toEqual(names);
  expect(run.stdout).toContain(`Tests  ${names.length} passed (${names.length})`);
});

it('test:all runs each file of which npm test leaves out a part', () => {
  const skipsPart = /\b(?:triesAll|sampleOf|playedRows)\b(?!\(.*\{$)|, slow,|\.\.\.slow\b/u;
  const users = sources.filter(
    (file) =>
      /\.(?:test|fixture|contract)\.|testSupport\//u.test(file) && skipsPart.test(textOf(file)),
  );
  const helpers = /\btestSupport\/(?:sampling|testSelection.*)\.ts$/u;
  const slowFiles = [...allFiles, ...releaseFiles];
  expect(users).toContain('services/replicated/client/connectionContract.e2e.test.ts');
  expect(users.filter((file) => !helpers.test(file) && !slowFiles.includes(file))).toEqual([]);
});

it('npm test runs no slow file, and a test of each subsystem', () => {
  expect(quickFiles.filter((file) => file.includes('.all.'))).toEqual([]);
  /** A subsystem is a folder of the second level, or of the third below `services`. */
  const subsystemOf = (file: string) =>
    path.posix
      .dirname(file)
      .split('/', file.startsWith('services/') ? 3 : 2)
      .join('/');
  const product = /^(?:machines|actors|services|sim|ui|testing|diagram|cli)\//u;
  const subsystems = new Set(testFiles.filter((file) => product.test(file)).map(subsystemOf));
  for (const file of quickFiles) subsystems.delete(subsystemOf(file));
  // Each test of these folders needs a browser, a cluster of processes or many restarts.
  expect([...subsystems]).toEqual(['cli/worker', 'diagram/page', 'services/kv/faultTests']);
});
