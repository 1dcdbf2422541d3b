/**
 * Runs the previous release's examples, and its tests of the public API, against this release.
 *
 * The working directory must be a project in which the packed package is installed, and from which
 * Node also finds this checkout's libraries. The command exits with 1 unless the programs that fail
 * are exactly those of `expectedFailures.ts`.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { pathToFileURL } from 'node:url';
import { buildRelease, extractRelease, previousRelease } from '../../bench/harness/release.js';
import { expectedFailures, judge, type Outcome } from './expectedFailures.js';
import { type EntryFinder, portTests } from './publicTests.js';

interface VitestReport {
  readonly testResults: readonly {
    readonly name: string;
    readonly status: string;
    readonly assertionResults: readonly { readonly fullName: string; readonly status: string }[];
  }[];
}

const folder = path.resolve('previous');
const timeoutMs = 600_000;

/** Compares by identity, because a private function may have the name of a public one. */
async function entryFinderOf(built: string): Promise<EntryFinder> {
  const load = (file: string): Promise<Record<string, unknown>> =>
    import(pathToFileURL(path.join(built, '.build', file)).href);
  const { exports } = JSON.parse(readFileSync(path.join(built, 'package.json'), 'utf8')) as {
    exports: Record<string, { default?: string }>;
  };
  const entries = new Map<string, Record<string, unknown>>();
  for (const [subpath, { default: file }] of Object.entries(exports))
    if (file) entries.set(path.posix.join('raftchart', subpath), await load(file.slice(7)));
  return async (file, name) => {
    const output = file.replace(/\.ts$/u, '.js');
    if (!existsSync(path.join(built, '.build', output))) return undefined;
    for (const [entry, values] of entries)
      if (name in values && values[name] === (await load(output))[name]) return entry;
    return undefined;
  };
}

/** Leaves only the examples and the ported tests, so that no code of the old product can run. */
async function prepare(): Promise<void> {
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder);
  await extractRelease(previousRelease.version, folder);
  const entryOf = await entryFinderOf((await buildRelease(previousRelease.version)).folder);
  const sources = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter(
    (file) => /\.tsx?$|^tsconfig/u.test(file) && !file.startsWith('examples/'),
  );
  const tests = sources.filter((file) => file.endsWith('.test.ts'));
  const texts = await portTests(folder, tests, entryOf);
  for (const file of sources) rmSync(path.join(folder, file));
  const test = {
    include: ['**/*.test.ts', 'examples/**/*UnderVitest*.test.js'],
    tags: [{ name: 'slow' }],
    testTimeout: timeoutMs,
    hookTimeout: timeoutMs,
    isolate: false,
    maxWorkers: '100%',
  };
  texts.set('vitest.config.js', `export default ${JSON.stringify({ test })};`);
  // Under its own name, the old package would resolve `raftchart` to itself.
  texts.set('package.json', '{ "type": "module" }');
  texts.set('tsconfig.json', '{}');
  for (const [file, text] of texts) writeFileSync(path.join(folder, file), text);
}

/** Runs a command in the old checkout. Returns its exit code, or null if it has not ended. */
function run(command: string): number | null {
  console.log(`$ ${command}`);
  const options = { cwd: folder, shell: true, stdio: 'inherit', timeout: 3 * timeoutMs } as const;
  return spawnSync(command, options).status;
}

/** Runs the commands of the examples' index that end by themselves. */
function runExamples(): Outcome[] {
  const index = readFileSync(path.join(folder, 'examples/README.md'), 'utf8');
  return index.match(/(?<=`)(?:node|npx raftchart) [^`]+/gu)!.map((name) => ({
    name,
    hasPassed: run(name) === (name.includes('--bug') ? 1 : 0),
  }));
}

function runTests(): Outcome[] {
  const vitest = new URL('vitest.mjs', import.meta.resolve('vitest/package.json')).pathname;
  run(`node "${vitest}" run --reporter=dot --reporter=json --outputFile.json=report.json`);
  const report = JSON.parse(readFileSync(path.join(folder, 'report.json'), 'utf8')) as VitestReport;
  return report.testResults.flatMap(({ name, status, assertionResults }) => {
    const file = path.relative(folder, name);
    const tests = assertionResults
      .filter((test) => test.status === 'passed' || test.status === 'failed')
      .map((test) => ({ name: `${file}: ${test.fullName}`, hasPassed: test.status === 'passed' }));
    const hasFailedAsWhole = status === 'failed' && tests.every(({ hasPassed }) => hasPassed);
    return hasFailedAsWhole ? [...tests, { name: file, hasPassed: false }] : tests;
  });
}

await prepare();
const { lines, isOk } = judge([...runExamples(), ...runTests()], expectedFailures);
console.log(lines.join('\n'));
process.exitCode = isOk ? 0 : 1;
