/**
 * The tiers of tests, one after the other: without any I/O, the laws, real processes.
 */
import { availableParallelism } from 'node:os';
import process from 'node:process';
import { defineConfig } from 'vitest/config';
import { BaseSequencer, type TestSpecification } from 'vitest/node';
import { compiledModules, compiledModulesPlugin } from './tools/compiledModules.js';
import { pagePartsPlugin } from './tools/pageParts.js';

const everywhere = ['**/node_modules/**', '**/dist/**'];

/** Files that take longer than their size tells: whichever came last, a core would wait for it. */
const long = [
  'properties/(raft|faultsCount|roleModels|recipesLaws|mapReduce|removal|shardScenarios)',
  'properties/(search/campaign|mutants/mutants)',
  'testing/ourServers',
  'diagram/formats/toMermaidParser',
  'actors/membership/recovery',
  'tools/drawDiagrams',
  'faultTests/(clocks|disks|folders|standstills)',
  'cli/cluster/(maxmemory|stopping|tls)',
  'cli/(cluster/start|mapReduce/mapReduceCluster|mapReduce/mapReduceLab|simulator/simulate)',
  'examples/(document(s|Commands)|examples|programs|recipes)',
  'sim/page/page',
  'bankUnderVitest',
];
const isLong = new RegExp(`(${long.join('|')})(?:[.]\\w+)*[.]test[.]`, 'u');

/** A fresh clone knows no times of an earlier run, and would go by size alone. */
class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const rank = ({ moduleId }: TestSpecification) => Number(isLong.test(moduleId));
    return (await super.sort(files)).sort((a, b) => rank(b) - rank(a));
  }
}

/**
 * Files that only `npm run test:all` runs: each takes many seconds of processor time, and `npm
 * test` has other tests of the same kind.
 */
const onlyInAll = [
  'properties/{mapReduceMutants,roleModels.all,faultsCount.all}.test.ts',
  'properties/{mutants/mutants.all,search/campaign,search/coverage}.test.ts',
  'cli/{cluster/start,diagram/diagram}.e2e.test.ts',
  'cli/cluster/shards/{clusterClients,lostGroup}.e2e.test.ts',
  'cli/mapReduce/mapReduce{,Apps,Cluster,Input,Lab.all,Tls}.e2e.test.ts',
  'cli/simulator/simulate.all.e2e.test.ts',
  'examples/{bundles,documentCommands.all,documents.all,fastify,reactPage}.e2e.test.ts',
  'examples/bank/bankUnderVitest.test.js',
  'services/kv/faultTests/{caches,realFullDisk,standstills}.e2e.test.ts',
  'services/kv/faultTests/{disks,folders}.all.e2e.test.ts',
  'services/replicated/react.e2e.test.ts',
  'sim/page/page.e2e.test.ts',
  'tools/{buildCheckout.all,mutants}.e2e.test.ts',
];
const ofLaws = (file: string) => file.startsWith('properties/');

/** There only to end what hangs: longer than anything takes on a machine that is very busy. */
const hangsMs = 600_000;

/** Who says how many workers there are to be means all projects, also those that have their own. */
const isToldWorkers = process.argv.some((word) => /^--max-?workers\b/iu.test(word));

/** What is compiled is brought up to date before the tests. */
const building = { globalSetup: 'tools/buildForTests.js' };

/**
 * What all projects have, and where `npm run test:all` (`--mode all`) differs from `npm test`
 * (`--mode compiled`). Without a mode the tests of a few files need no build, and can be watched:
 * they run sources.
 */
function common(mode: string) {
  const triesAll = mode === 'all';
  const compiled = triesAll || mode === 'compiled';
  const everyTest = {
    provide: { triesAll },
    testTimeout: hangsMs,
    hookTimeout: hangsMs,
    // To start a process for each file, and to load all modules anew, takes twice as long as the
    // tests. `properties/tidy.test.ts` sees to it that they can do without.
    isolate: false,
  };
  const root = import.meta.dirname;
  return {
    plugins: [...(compiled ? [compiledModulesPlugin(root)] : []), pagePartsPlugin(root)],
    everyProject: compiled
      ? { ...everyTest, ...building, server: { deps: { external: [compiledModules(root)] } } }
      : everyTest,
    /** Of these files, those that try all of something; `npm test` tries a sample in them. */
    files: (...patterns: readonly string[]) =>
      triesAll
        ? patterns.flatMap((one) => (one.includes('*.') ? one.replace('*.', '*.all.') : []))
        : [...patterns],
    /** What `npm test` leaves to `test:all`, and so what that adds. */
    added: triesAll ? onlyInAll : [],
    left: triesAll ? [] : onlyInAll,
  };
}

type Common = ReturnType<typeof common>;

/** What runs in the process of the tests, many files in one. */
function projectsWithin({ plugins, everyProject, files, added, left }: Common) {
  return [
    {
      plugins,
      test: {
        ...everyProject,
        name: 'unit',
        sequence: { groupOrder: 0 },
        include: files('**/*.test.ts'),
        exclude: [...everywhere, '**/*.e2e.test.ts', 'properties/**'],
      },
    },
    {
      plugins,
      test: {
        ...everyProject,
        name: 'properties',
        sequence: { groupOrder: 1 },
        include: [...files('properties/**/*.test.ts'), ...added.filter(ofLaws)],
        exclude: [...everywhere, ...left],
      },
    },
  ];
}

/** Processes run what is compiled, whatever their tests run themselves. */
function projectsOfProcesses({ plugins, everyProject, files, added, left }: Common) {
  return [
    {
      plugins,
      test: {
        ...everyProject,
        ...building,
        name: 'e2e',
        sequence: { groupOrder: 2 },
        include: [
          ...files('**/*.e2e.test.ts', 'examples/**/*UnderVitest.test.js'),
          ...added.filter((file) => !ofLaws(file)),
        ],
        exclude: [...everywhere, ...left],
        // They wait for other processes half of the time.
        ...(isToldWorkers ? {} : { maxWorkers: 2 * availableParallelism() }),
      },
    },
  ];
}

export default defineConfig(({ mode }) => ({
  test: {
    reporters: ['default', './vitest.slowest.ts'],
    // By default one core is kept free, which on a machine with two is half of it.
    maxWorkers: '100%',
    sequence: { sequencer: LongestFirst },
    teardownTimeout: hangsMs,
    projects: [...projectsWithin(common(mode)), ...projectsOfProcesses(common(mode))],
  },
}));
