/**
 * The test projects, which run in this order: tests without input or output, real processes.
 * `tools/testModes.ts` says which tests each command runs.
 */
import { randomInt } from 'node:crypto';
import { readdirSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import path from 'node:path';
import process from 'node:process';
import { defineConfig } from 'vitest/config';
import { BaseSequencer, type TestSpecification } from 'vitest/node';
import { compiledModules, compiledModulesPlugin } from './tools/bundling/compiledModules.js';
import { pagePartsPlugin } from './tools/bundling/pageParts.js';
import { isTestMode, selectionOf } from './tools/testModes.js';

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

/** The files of each project, in the order in which the projects run. */
const projectFiles = {
  unit: { include: ['**/*.test.ts'], exclude: ['**/*.e2e.test.ts'] },
  e2e: { include: ['**/*.e2e.test.ts', 'examples/**/*UnderVitest*.test.js'], exclude: [] },
};

/** Returns the patterns of the test files that a mode leaves out. */
function excludedIn(mode: string): string[] {
  return testFilesIn('').filter((file) => selectionOf(root, file, mode) === 'none');
}

/** The longest files of each command, from the list at the end of its run. */
const longestFiles = [
  /\/(?:alerts|deploy|deployments|document\w+|jobQueues|folders|shardScenarios)\.all\./u,
  /\/(?:backup|billing|instancesInCluster|mapReduceInput|processes|smallHeap|upgrade)\.all\./u,
  /\/(?:assertRaft|hostileCommands|idleTime|raft)\.all\./u,
  // The other files start by descending size, so these short sources would run last.
  /\/(?:clusterClients|figureEight|interleavings|overload|savedRuns)\.all\.|\/scenarios\.test\./u,
  /\/(?:tidy|(?:connectionContract|diagram)\.e2e)\.test\./u,
];

/** Starts the longest files first, so that no core idles at the end. */
class LongestFirstSequencer extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const rank = ({ moduleId }: TestSpecification) =>
      Number(longestFiles.some((pattern) => pattern.test(moduleId)));
    return (await super.sort(files)).sort((a, b) => rank(b) - rank(a));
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

/**
 * Quick tests run much code a few times each, so V8 spends a quarter of their processor time on
 * optimizations that never pay, and on threads that find no free core.
 */
const quickTestFlags = ['--no-turbo-inlining', '--single-threaded-gc'];

/** Returns a random seed, unless the variable `SEED` repeats an earlier run. */
function seedOfProperties(): number {
  const seed = Number(process.env.SEED ?? randomInt(2 ** 31));
  if (!Number.isInteger(seed)) throw new Error(`SEED must be an integer: ${process.env.SEED}`);
  return seed;
}

function projectsOf(mode: string) {
  const usesBuild = isTestMode(mode);
  const freshSeed = mode === 'properties' ? seedOfProperties() : undefined;
  const excluded = [...ignoredFolders.map((name) => `**/${name}/**`), ...excludedIn(mode)];
  return Object.entries(projectFiles).map(([name, { include, exclude }], groupOrder) => ({
    plugins: [...(usesBuild ? [compiledModulesPlugin(root)] : []), pagePartsPlugin(root)],
    test: {
      name,
      sequence: { groupOrder },
      include,
      exclude: [...exclude, ...excluded],
      provide: { mode, triesAll: mode === 'all' || mode === 'release', freshSeed },
      tags: [{ name: 'slow' }],
      testTimeout: timeoutMsOf(mode),
      hookTimeout: timeoutMsOf(mode),
      runner: `./tools/testSupport/watchdogRunner.ts`,
      // Test files share a process. Starting one for each file and reloading all modules would take
      // twice as long as the tests themselves. `tools/tidy.test.ts` checks that tests do not
      // need isolation.
      isolate: false,
      // Simulations allocate many short-lived objects, so a larger young generation saves time.
      execArgv: [
        '--max-semi-space-size=64',
        '--min-semi-space-size=32',
        ...(mode === 'compiled' ? quickTestFlags : []),
      ],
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
    // In this order, a run ends with its failures and its count of tests.
    reporters: ['./tools/testSupport/summaryReporter.ts', 'default'],
    // Use every core. By default vitest leaves one free, which is half of a two-core machine.
    maxWorkers: '100%',
    sequence: { sequencer: LongestFirstSequencer },
    globalSetup: ['all', 'release'].includes(mode) ? ['tools/libraries/install.js'] : [],
    teardownTimeout: timeoutMsOf('compiled'),
    projects: projectsOf(mode),
  },
}));
