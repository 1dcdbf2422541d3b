/** The test projects, which run in this order: unit tests, property tests, real processes. */
import { availableParallelism } from 'node:os';
import process from 'node:process';
import { defineConfig } from 'vitest/config';
import { BaseSequencer, type TestSpecification } from 'vitest/node';
import { compiledModules, compiledModulesPlugin } from './tools/compiledModules.js';
import { pagePartsPlugin } from './tools/pageParts.js';

const alwaysExcluded = ['**/node_modules/**', '**/dist/**'];

/** Test files that are small but slow. They start first, so that no core idles at the end. */
const slowFiles = [
  'properties/(raft|faultsCount|roleModels|recipesLaws|mapReduce|removal|shardScenarios)',
  'properties/(search/campaign|mutants/mutants)',
  'testing/ourServers',
  'diagram/formats/toMermaidParser',
  'actors/membership/recovery',
  'tools/drawDiagrams',
  'faultTests/(clocks|disks|folders|standstills)',
  'cli/cluster/(maxmemory|stopping|tls)',
  'cli/(cluster/start/start|mapReduce/mapReduceCluster|mapReduce/mapReduceLab|simulator/simulate)',
  'tools/docTests/(document(s|Commands)|examples|programs|recipes)',
  'ui/runPage/page',
  'bankUnderVitest',
];
const slowFilePattern = new RegExp(`(${slowFiles.join('|')})(?:[.]\\w+)*[.]test[.]`, 'u');

/** Starts the slow files first. Without cached timings, vitest would order files by size alone. */
class SlowFirstSequencer extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const rank = ({ moduleId }: TestSpecification) => Number(slowFilePattern.test(moduleId));
    return (await super.sort(files)).sort((a, b) => rank(b) - rank(a));
  }
}

/** Slow files that only `npm run test:all` runs. `npm test` has other tests of the same kind. */
const allModeOnlyFiles = [
  'properties/{mapReduceMutants,roleModels.all,faultsCount.all}.test.ts',
  'properties/{removal.all,shardScenarios.all,transactions/transactions.all}.test.ts',
  'properties/{mutants/mutants.all,search/campaign,search/coverage}.test.ts',
  'cli/{cluster/start/start,diagram/diagram}.e2e.test.ts',
  'cli/cluster/shards/{clusterClients,lostGroup}.e2e.test.ts',
  'cli/cluster/{members/member,shards/shards}.e2e.test.ts',
  'cli/cluster/{operating,serve/serve,stopping,tls}.e2e.test.ts',
  'tools/docTests/{documentLinks,examples,programs,recipes,testing}.e2e.test.ts',
  'fixtures/folders.all.e2e.test.ts',
  'services/kv/routing/clusterClients.e2e.test.ts',
  'diagram/wellFormed.e2e.test.ts',
  'cli/mapReduce/mapReduce{,Apps,Cluster,Folder,Input,Lab.all,Tls}.e2e.test.ts',
  'cli/simulator/simulate.all.e2e.test.ts',
  'tools/docTests/{bundles,documentCommands.all,documents.all,fastify,reactPage}.e2e.test.ts',
  'examples/bank/bankUnderVitest.test.js',
  'services/kv/faultTests/{caches,clocks,realFullDisk,standstills}.e2e.test.ts',
  'services/kv/faultTests/{disks,folders}.all.e2e.test.ts',
  'services/replicated/react.e2e.test.ts',
  'ui/runPage/page.e2e.test.ts',
  'tools/{buildCheckout.all,mutants}.e2e.test.ts',
];
const isPropertyTest = (file: string) => file.startsWith('properties/');

/** The timeout of each test, in ms. It is generous, because its only purpose is to end hangs. */
const timeoutMs = 600_000;

/** An explicit `--maxWorkers` applies to all projects, including those with their own default. */
const hasWorkersFlag = process.argv.some((word) => /^--max-?workers\b/iu.test(word));

/** Rebuilds `dist` before the tests. */
const buildSetup = { globalSetup: 'tools/buildForTests.js' };

/**
 * Returns the options that all test projects share. `npm run test:all` (`--mode all`) and `npm
 * test` (`--mode compiled`) test the compiled build. Without a mode, tests run on the sources, so
 * that watch mode works.
 */
function commonOptions(mode: string) {
  const isAllMode = mode === 'all';
  const usesBuild = isAllMode || mode === 'compiled';
  const sharedTestOptions = {
    provide: { triesAll: isAllMode },
    testTimeout: timeoutMs,
    hookTimeout: timeoutMs,
    // Test files share a process. Starting one for each file and reloading all modules would take
    // twice as long as the tests themselves. `properties/tidy.test.ts` checks that tests do not
    // need isolation.
    isolate: false,
  };
  const root = import.meta.dirname;
  return {
    plugins: [...(usesBuild ? [compiledModulesPlugin(root)] : []), pagePartsPlugin(root)],
    everyProject: usesBuild
      ? {
          ...sharedTestOptions,
          ...buildSetup,
          server: { deps: { external: [compiledModules(root)] } },
        }
      : sharedTestOptions,
    /**
     * Returns the patterns of the test files to include. In `--mode all`, the patterns match only
     * the `*.all.*` files. `npm test` runs only a sample of the cases in those files.
     */
    files: (...patterns: readonly string[]) =>
      isAllMode
        ? patterns.flatMap((pattern) =>
            pattern.includes('*.') ? pattern.replace('*.', '*.all.') : [],
          )
        : [...patterns],
    /** The slow files to include in `test:all` (`added`) or exclude in other modes (`left`). */
    added: isAllMode ? allModeOnlyFiles : [],
    left: isAllMode ? [] : allModeOnlyFiles,
  };
}

type CommonOptions = ReturnType<typeof commonOptions>;

/** Projects whose tests run inside the vitest workers. */
function inProcessProjects({ plugins, everyProject, files, added, left }: CommonOptions) {
  return [
    {
      plugins,
      test: {
        ...everyProject,
        name: 'unit',
        sequence: { groupOrder: 0 },
        include: files('**/*.test.ts'),
        exclude: [...alwaysExcluded, '**/*.e2e.test.ts', 'properties/**'],
      },
    },
    {
      plugins,
      test: {
        ...everyProject,
        name: 'properties',
        sequence: { groupOrder: 1 },
        include: [...files('properties/**/*.test.ts'), ...added.filter(isPropertyTest)],
        exclude: [...alwaysExcluded, ...left],
      },
    },
  ];
}

/** Returns the project for tests that start child processes, which always run the build. */
function processProjects({ plugins, everyProject, files, added, left }: CommonOptions) {
  return [
    {
      plugins,
      test: {
        ...everyProject,
        ...buildSetup,
        name: 'e2e',
        sequence: { groupOrder: 2 },
        include: [
          ...files('**/*.e2e.test.ts', 'examples/**/*UnderVitest.test.js'),
          ...added.filter((file) => !isPropertyTest(file)),
        ],
        exclude: [...alwaysExcluded, ...left],
        // Use two workers per core, because these tests spend half of their time waiting for other
        // processes.
        ...(hasWorkersFlag ? {} : { maxWorkers: 2 * availableParallelism() }),
      },
    },
  ];
}

export default defineConfig(({ mode }) => ({
  test: {
    reporters: ['default', './vitest.slowest.ts'],
    // Use every core. By default vitest leaves one free, which is half of a two-core machine.
    maxWorkers: '100%',
    sequence: { sequencer: SlowFirstSequencer },
    teardownTimeout: timeoutMs,
    projects: [...inProcessProjects(commonOptions(mode)), ...processProjects(commonOptions(mode))],
  },
}));
