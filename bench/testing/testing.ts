/**
 * Mutation analysis of model-based tests. Each mutant of a chart runs as the program, and is tested
 * from the original chart by raftchart, `xstate/graph` and fast-check commands. The other two get
 * as many steps as raftchart's defaults take.
 */
import { stateText } from '../../testing/charts/formatState.js';
import { PathFailed } from '../../testing/charts/pathFailedError.js';
import { type Print, tableLines } from '../table.js';
import { type Chart, charts, machineOf } from './charts.js';
import { commandSuite, fails, graphSuite, programOf, raftchartTests } from './generators.js';
import { differs, mutantsOf, type View } from './mutate.js';
import { measureVirtualDay } from './virtualDay.js';

const foundShareMin = 0.95;
const seeds = [1, 2, 3];

const views: Readonly<Record<string, View>> = {
  'the state and the context': (snapshot) => `${snapshot.status} ${stateText(snapshot)}`,
  'only the state': ({ status, value }) => `${status} ${JSON.stringify(value)}`,
};

const columns = ['steps', 'graphSteps', 'mutants', 'differing', 'ours', 'graph', 'random'] as const;
type Counts = Record<(typeof columns)[number], number>;

async function measure(chart: Chart, view: View): Promise<Counts> {
  const { tests, stepCount } = await raftchartTests(chart, view);
  const graph = graphSuite(chart, stepCount);
  const random = seeds.map((seed) => commandSuite(chart, stepCount, seed));
  if ([graph, ...random].some((suite) => fails(suite, machineOf(chart.root), view)))
    throw new Error(`a suite fails on the unchanged chart ${chart.name}`);
  const mutants = mutantsOf(chart);
  const differing = mutants.filter(({ machine }) => differs(chart, machine, view));
  const counts = {
    steps: stepCount,
    graphSteps: graph.flat().length,
    mutants: mutants.length,
    differing: differing.length,
    ours: 0,
    graph: 0,
    random: 0,
  };
  for (const { machine } of differing) {
    try {
      for (const { test } of tests) await test(programOf(machine, view));
    } catch (error) {
      if (!(error instanceof PathFailed)) throw error;
      counts.ours++;
    }
    if (fails(graph, machine, view)) counts.graph++;
    counts.random += random.filter((suite) => fails(suite, machine, view)).length / seeds.length;
  }
  return counts;
}

export async function run(print: Print): Promise<boolean> {
  await measureVirtualDay(print);
  let isMet = true;
  const header = [
    'chart',
    'steps',
    'of graph',
    'mutants',
    'differ',
    'raftchart',
    'xstate/graph',
    'fast-check',
  ];
  const cells = (counts: Counts) => columns.map((key) => String(Number(counts[key].toFixed(1))));
  for (const [name, view] of Object.entries(views)) {
    const total = Object.fromEntries(columns.map((key) => [key, 0])) as Counts;
    const rows: string[][] = [];
    for (const chart of charts) {
      const counts = await measure(chart, view);
      for (const key of columns) total[key] += counts[key];
      rows.push([chart.name, ...cells(counts)]);
    }
    print(`Mutants found if check compares ${name} (fast-check: mean of ${seeds.length} seeds)`);
    for (const line of tableLines(header, [...rows, ['all', ...cells(total)]])) print(line);
    const share = total.ours / total.differing;
    const isViewMet =
      share >= foundShareMin && total.ours > Math.max(total.graph, total.random + 1e-6);
    const verdict = isViewMet ? 'met' : 'missed';
    print(
      `raftchart finds ${(100 * share).toFixed(1)} %. Target, 95 % and more than both: ${verdict}`,
    );
    print('');
    isMet &&= isViewMet;
  }
  return isMet;
}
