/**
 * Runs the previous release's examples, and the programs and commands of its manual, against this
 * release. That release's own `tools/docTests` extract them from its pages, and know their output.
 *
 * The working directory must be a project in which the packed package is installed. The command
 * exits with 1 unless the programs that fail are exactly those of `expectedFailures.ts`, and the
 * changelog has their upgrade steps.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import {
  cpSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { startVitest, type TestCase } from 'vitest/node';
import { extractRelease, previousRelease } from '../../bench/harness/release.js';
import { expectedFailures } from './expectedFailures.js';
import { judge, type Outcome } from './judge.js';

const folder = path.resolve('previous');
const installed = path.resolve('node_modules/raftchart');
const libraries = fileURLToPath(new URL('..', import.meta.resolve('vitest/package.json')));
const timeoutMs = 600_000;

/** What is no program of a user: commands for a checkout, doc comments, and checks of the pages. */
const skippedTests = [
  '^README\\.md ',
  '^docs/internals/',
  'the npm script exists$',
  'examples in doc comments',
  '^the files of the documents',
];

/** Extracts the previous release, with this release in the place of its build. */
async function prepare(): Promise<void> {
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder);
  await extractRelease(previousRelease.version, folder, ['*.gz']);
  // The tests of the manual find its doc comments with `git grep`.
  for (const args of [
    ['init', '--quiet'],
    ['add', '--intent-to-add', '.'],
  ])
    execFileSync('git', args, { cwd: folder });
  // With this file, the launcher would take the folder for a checkout, and build the old sources.
  rmSync(path.join(folder, 'tsconfig.build.json'));
  for (const name of ['dist', 'cli/raftchart.js'])
    cpSync(path.join(installed, name), path.join(folder, name), { recursive: true });
  // Without `bin`, `npx raftchart` finds the installed command.
  const { bin: _, ...manifest } = JSON.parse(
    readFileSync(path.join(installed, 'package.json'), 'utf8'),
  ) as Record<string, unknown>;
  writeFileSync(path.join(folder, 'package.json'), JSON.stringify(manifest));
  symlinkSync(libraries, path.join(folder, 'node_modules'));
  hideReleaseNumbers();
}

/** The documented output of `status` has the release and its level, which every release changes. */
function hideReleaseNumbers(): void {
  const { version, featureLevel } = previousRelease;
  const columns = new RegExp(`${version} +${featureLevel}$`, 'gmu');
  const docs = path.join(folder, 'docs');
  for (const name of readdirSync(docs, { recursive: true, encoding: 'utf8' })) {
    const page = path.join(docs, name);
    if (name.endsWith('.md')) writeFileSync(page, readFileSync(page, 'utf8').replace(columns, '…'));
  }
}

/** Runs the commands of the examples' index that end by themselves. */
function runExamples(): Outcome[] {
  const index = readFileSync(path.join(folder, 'examples/README.md'), 'utf8');
  return index.match(/(?<=`)(?:node|npx raftchart) [^`]+/gu)!.map((name) => {
    console.log(`$ ${name}`);
    const options = { cwd: folder, shell: true, stdio: 'inherit', timeout: timeoutMs } as const;
    return {
      name,
      hasPassed: spawnSync(name, options).status === (name.includes('--bug') ? 1 : 0),
    };
  });
}

/** One test compiles all programs. Each file with errors counts alone, so none hides another. */
function outcomesOf(test: TestCase): Outcome[] {
  const { state, errors } = test.result();
  if (state === 'skipped') return [];
  const isCompiler = test.name === 'pass the type checker';
  const files = new Set(
    String(errors?.[0]?.actual).match(/(?<=\/pages\/)\S+(?=\(\d+,\d+\): error)/gu),
  );
  if (!isCompiler || files.size === 0) return [{ name: test.name, hasPassed: state === 'passed' }];
  const pages = [...files].filter((file) => /^\w+_md\//u.test(file));
  return pages.map((file) => ({ name: `the types of ${file}`, hasPassed: false }));
}

/** Runs the manual, and the examples that are written for Vitest. */
async function runManual(): Promise<Outcome[]> {
  const vitest = await startVitest('test', [], {
    root: folder,
    config: false,
    watch: false,
    include: [
      'tools/docTests/document{s,Commands}.all.e2e.test.ts',
      'examples/**/*UnderVitest*.test.js',
    ],
    testNamePattern: `^(?!.*(?:${skippedTests.join('|')}))`,
    // This mode shortens the wait for a server that does not start.
    provide: { triesAll: true, mode: 'compiled' },
    testTimeout: timeoutMs,
    hookTimeout: timeoutMs,
  });
  await vitest.close();
  return vitest.state.getTestModules().flatMap((module) => {
    // A suite has errors of its own if it does not load, or if its servers do not start or stop.
    const broken = [module, ...module.children.allSuites()].filter((it) => it.errors().length > 0);
    return [
      ...[...module.children.allTests()].flatMap(outcomesOf),
      ...broken.map((suite) => ({
        name: `the whole of ${suite.type === 'suite' ? suite.fullName : suite.relativeModuleId}`,
        hasPassed: false,
      })),
    ];
  });
}

await prepare();
const outcomes = [...runExamples(), ...(await runManual())];
const changelog = readFileSync(path.join(installed, 'CHANGELOG.md'), 'utf8');
const { lines, isOk } = judge(outcomes, expectedFailures, changelog);
console.log(lines.join('\n'));
process.exitCode = isOk ? 0 : 1;
