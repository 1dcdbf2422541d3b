/** Checks that `npm test` and `npm run test:all` together run every test. */
import { readdirSync, readFileSync } from 'node:fs';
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

const workspace = new TempWorkspace();
let quickFiles: readonly string[];
let allFiles: readonly string[];

/** Asks vitest which files it runs in the mode of an npm script. */
async function filesOfScript(script: string): Promise<string[]> {
  const command = JSON.parse(textOf('package.json')).scripts[script] as string;
  const options = command.replace(/^vitest run /u, '').split(' ');
  const vitest = path.join(root, 'node_modules/vitest/vitest.mjs');
  const run = workspace.runScript(vitest, 'list', '--filesOnly', `--root=${root}`, ...options);
  expect(await run.ended, run.output()).toBe(0);
  return Array.from(run.stdout.matchAll(/^\[\w+\] (.*)$/gmu), ([, file]) => file!);
}

afterAll(() => workspace.remove());

beforeAll(async () => {
  [quickFiles, allFiles] = await Promise.all([filesOfScript('test'), filesOfScript('test:all')]);
});

it('each test file runs in npm test or in test:all, and in one project only', () => {
  const selected = new Set([...quickFiles, ...allFiles]);
  // The tests of the examples start the files that are written for Node's test runner.
  const starters = [...selected].filter((file) => file.startsWith('tools/docTests/')).map(textOf);
  const isStarted = (file: string) =>
    starters.some((text) => text.includes(`'${path.posix.relative('examples', file)}'`));
  expect(testFiles.filter((file) => !selected.has(file) && !isStarted(file))).toEqual([]);
  for (const files of [quickFiles, allFiles]) expect(new Set(files).size).toBe(files.length);
});

it('test:all runs each file of which npm test skips a part', () => {
  const skipsPart = /\b(?:triesAll|isQuickRun|sampleOf|playedRows)\b(?!\(.*\{$)|, slow,/u;
  const users = sources.filter(
    (file) =>
      /\.(?:test|fixture|contract)\.|testSupport\//u.test(file) && skipsPart.test(textOf(file)),
  );
  const helpers = /\/testSupport\/(?:sampling|scenarioRows|eventually|testSelection.*)\.ts$/u;
  expect(users).toContain('properties/raft.test.ts');
  expect(users.filter((file) => !helpers.test(file) && !allFiles.includes(file))).toEqual([]);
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
