/**
 * The test projects, which run in this order: unit tests, property tests, real processes.
 *
 * | command            | mode       | runs on     | files                                        |
 * | ------------------ | ---------- | ----------- | -------------------------------------------- |
 * | `npm test`         | `compiled` | the build   | all but `*.all.*`                            |
 * | `npm run test:all` | `all`      | the build   | `*.all.*`, and those that `npm test` samples |
 * | `npx vitest`       | none       | the sources | all                                          |
 *
 * The tools for coverage and mutants use the mode `unskipped`: `compiled` with the `slow` cases.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import path from 'node:path';
import process from 'node:process';
import { defineConfig } from 'vitest/config';
import { BaseSequencer, type TestSpecification } from 'vitest/node';
import { compiledModules, compiledModulesPlugin } from './tools/bundling/compiledModules.js';
import { pagePartsPlugin } from './tools/bundling/pageParts.js';

const root = import.meta.dirname;
const ignoredFolders = ['node_modules', 'dist', '.build'];

/** Returns the test files below a folder of the project, with paths relative to the project. */
function testFilesIn(folder: string): string[] {
  return readdirSync(path.join(root, folder), { withFileTypes: true }).flatMap((entry) => {
    const file = path.posix.join(folder, entry.name);
    if (ignoredFolders.includes(entry.name) || entry.name.startsWith('.')) return [];
    if (entry.isDirectory()) return testFilesIn(file);
    return /\.test\.[jt]s$/u.test(file) ? [file] : [];
  });
}

/** Whether a test file runs more cases in `test:all`: see `properties/testSupport/sampling.ts`. */
function isSampled(file: string): boolean {
  const text = readFileSync(path.resolve(root, file), 'utf8');
  return /\/(?:sampling|scenarioRows)\.js'|\binject\('triesAll'\)/u.test(text);
}

/** The files of each project, in the order in which the projects run. */
const projectFiles = {
  unit: { include: ['**/*.test.ts'], exclude: ['**/*.e2e.test.ts', 'properties/**'] },
  properties: { include: ['properties/**/*.test.ts'], exclude: ['**/*.e2e.test.ts'] },
  e2e: { include: ['**/*.e2e.test.ts', 'examples/**/*UnderVitest*.test.js'], exclude: [] },
};

/** Returns the patterns of the test files that a mode leaves out. */
function excludedIn(mode: string): string[] {
  if (mode === 'compiled' || mode === 'unskipped') return ['**/*.all.*'];
  if (mode !== 'all') return [];
  return testFilesIn('').filter((file) => !file.includes('.all.') && !isSampled(file));
}

/** The files that take minutes, from the list at the end of `npm run test:all`. */
const longestFiles =
  /\/(?:alerts|deploy|deployments|document\w+|jobQueues|folders|shardScenarios)\.all\./u;

/** Starts the longest files first, and then the sampled ones, so that no core idles at the end. */
class LongestFirstSequencer extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const sampled = new Set(files.filter(({ moduleId }) => isSampled(moduleId)));
    const rank = (file: TestSpecification) =>
      longestFiles.test(file.moduleId) ? 2 : Number(sampled.has(file));
    const sorted = await super.sort(files);
    return sorted.sort((a, b) => rank(b) - rank(a));
  }
}

/**
 * Returns the timeout of each test and hook, in ms. Its only purpose is to end hangs, so it is
 * about twenty times what the slowest test of `npm test` needs on an idle machine.
 */
function timeoutMsOf(mode: string): number {
  return mode === 'compiled' ? 60_000 : 600_000;
}

/** An explicit `--maxWorkers` applies to all projects, including those with their own default. */
const hasWorkersFlag = process.argv.some((word) => /^--max-?workers\b/iu.test(word));

/** `npm run search:untested` sets the variable. */
const runnerName = process.env.COUNT_BRANCHES ? 'coverageRunner' : 'watchdogRunner';

function projectsOf(mode: string) {
  const usesBuild = ['all', 'compiled', 'unskipped'].includes(mode);
  const excluded = [...ignoredFolders.map((name) => `**/${name}/**`), ...excludedIn(mode)];
  return Object.entries(projectFiles).map(([name, { include, exclude }], groupOrder) => ({
    plugins: [...(usesBuild ? [compiledModulesPlugin(root)] : []), pagePartsPlugin(root)],
    test: {
      name,
      sequence: { groupOrder },
      include,
      exclude: [...exclude, ...excluded],
      provide: { triesAll: mode === 'all', isQuickRun: mode === 'compiled' },
      testTimeout: timeoutMsOf(mode),
      hookTimeout: timeoutMsOf(mode),
      runner: `./tools/testSupport/${runnerName}.ts`,
      // Test files share a process. Starting one for each file and reloading all modules would take
      // twice as long as the tests themselves. `properties/tidy.test.ts` checks that tests do not
      // need isolation.
      isolate: false,
      // Simulations allocate many short-lived objects, so a larger young generation saves time.
      execArgv: ['--max-semi-space-size=64', '--min-semi-space-size=32'],
      ...(usesBuild && { server: { deps: { external: [compiledModules(root)] } } }),
      // Child processes always run the build.
      ...((usesBuild || name === 'e2e') && { globalSetup: 'tools/buildForTests.js' }),
      // Use two workers per core for tests that spend half of their time waiting for other
      // processes.
      ...(name === 'e2e' && !hasWorkersFlag && { maxWorkers: 2 * availableParallelism() }),
    },
  }));
}

export default defineConfig(({ mode }) => ({
  test: {
    reporters: ['default', './tools/testSupport/summaryReporter.ts'],
    // Use every core. By default vitest leaves one free, which is half of a two-core machine.
    maxWorkers: '100%',
    sequence: { sequencer: LongestFirstSequencer },
    teardownTimeout: timeoutMsOf('compiled'),
    projects: projectsOf(mode),
  },
}));
