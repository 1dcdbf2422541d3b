/**
 * Compares the processor time of the README's loads with that of the previous release, or of the
 * built checkout in BENCH_BASELINE. The two clusters take turns, and a ratio is the median over the
 * pairs of rounds. The size argument is a round's length in ms.
 *
 * Of two equal clusters, the one that was started first can cost a tenth more throughout. So every
 * load runs twice, and each release is started first once. That is too imprecise to fail a load, so
 * one that exceeds the limit runs six more times, and all of its rounds count.
 */
import assert from 'node:assert';
import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { minOf, pushAll } from '../machines/basics/arrays.js';
import { runAndClose, type Load as StoreLoad } from './cluster/closedLoop.js';
import { type Contender, raftchartContender, type Workload } from './cluster/measurement.js';
import { benchKeyCount } from './cluster/workload.js';
import { processCpuSeconds } from './cpuTime.js';
import { makeBenchFolder } from './harness/processes.js';
import { buildRelease, previousRelease } from './harness/release.js';
import { type Load, withSystems } from './instances/instances.js';
import { event, eventWithId, workflow } from './instances/operations.js';
import { range, thisCheckout } from './instances/systems/system.js';
import { printAims, printTargets, type Target } from './instances/targets.js';
import { median } from './percentile.js';
import { formatNumber, type Print, tableLines } from './table.js';

/** The processor time of an operation in each round, in µs: here and in the baseline. */
export type Costs = readonly [load: string, own: readonly number[], baseline: readonly number[]];

/** Starts a cluster of each checkout in this order. Measures at least the named loads, or all. */
type Measure = (
  first: string,
  second: string,
  names?: readonly string[],
) => Promise<readonly Costs[]>;

const storeLoads: Readonly<Record<string, Workload>> = {
  writes: { kind: 'set', connections: 64, outstanding: 64 },
  'one write': { kind: 'set', connections: 1, outstanding: 1 },
  reads: { kind: 'get', connections: 64, outstanding: 64 },
  'one read': { kind: 'get', connections: 1, outstanding: 1 },
};

const actorLoads: Readonly<Record<string, Load>> = {
  events: [event, 64, 6, ['baseline']],
  'one event': [event, 1, 3, ['baseline']],
  workflows: [workflow, 64, 8, ['baseline']],
  'one workflow': [workflow, 1, 2, ['baseline']],
};

/** Loads with realistic states. A warm-up must outlast the snapshot that new instances cause. */
const orderLoads: Readonly<Record<string, Load>> = {
  'events, tiny': [eventWithId('small'), 64, 6, ['baseline']],
  'events, 4 kB': [eventWithId('order'), 64, 3, ['baseline']],
  'events, 40 kB': [eventWithId('largeOrder'), 64, 3, ['baseline']],
  'events, 40 kB, index': [eventWithId('indexedOrder'), 64, 0.5, ['baseline']],
  'events, 40 kB, dates': [eventWithId('datedOrder'), 64, 0.5, ['baseline']],
  'events, 40 kB, appending': [eventWithId('growingOrder'), 64, 0.5, ['baseline']],
  'events, 4 kB, 20,000 instances': [eventWithId('manyOrders'), 64, 3, ['baseline']],
  'workflows, among orders': [workflow, 64, 2, ['baseline']],
  'children, 10 a parent': [{ kind: 'children', width: 10 }, 8, 1, ['baseline']],
  'children, 500 a parent': [{ kind: 'children', width: 500 }, 1, 0, ['baseline']],
  'starts, 40 kB': [{ kind: 'start', kilobytes: 40 }, 64, 0.5, ['baseline']],
};

/** A row with one figure for each load of events. The other loads add instances as they run. */
const memoryRow = 'resident MB of the servers';

/** The ratios to 0.8.0 that this release aims at. */
const aims: Readonly<Record<string, number>> = {
  'events, tiny': 1,
  'events, 4 kB': 0.8,
  'events, 40 kB': 0.5,
  'events, 40 kB, index': 0.5,
  'events, 40 kB, dates': 0.5,
  'events, 40 kB, appending': 0.55,
  'events, 4 kB, 20,000 instances': 0.8,
  'workflows, among orders': 1,
  'starts, 40 kB': 0.5,
  [memoryRow]: 1,
};

const roundCount = 5;
const turnMs = 250;
const storeWarmUpMs = 3_000;
const ratioMax = 1.1;
/** How many more pairs of runs a load gets if its first pair exceeds the limit. */
const furtherPairCount = 3;

export async function run(print: Print, roundMs = 2_500): Promise<boolean> {
  const baseline = await findBaseline(print);
  const isMet = compareCosts(print, [
    ...(await collectRounds(print, baseline, (...args) => storeCosts(roundMs, ...args))),
    ...(await collectRounds(print, baseline, (...args) =>
      actorCosts(actorLoads, roundMs, ...args),
    )),
  ]);
  return (await compareOrders(print, baseline, roundMs / 2)) && isMet;
}

/** Runs only the loads with realistic states. */
export async function runOrders(print: Print, roundMs = 1_250): Promise<boolean> {
  return compareOrders(print, await findBaseline(print), roundMs);
}

async function findBaseline(print: Print): Promise<string> {
  const chosen = process.env['BENCH_BASELINE'];
  const baseline = resolve(chosen ?? (await buildRelease(previousRelease.version)).folder);
  assert(existsSync(join(baseline, 'dist/index.js')), `${baseline} is not a built checkout`);
  print(`The baseline is ${chosen ?? `release ${previousRelease.version}`}.`);
  return baseline;
}

async function compareOrders(print: Print, baseline: string, roundMs: number): Promise<boolean> {
  const costs = await collectRounds(print, baseline, (...args) =>
    actorCosts(orderLoads, roundMs, ...args),
  );
  const isMet = compareCosts(print, costs);
  const rowOf = (load: string): Costs => costs.find(([name]) => name === load)!;
  const [narrow, wide] = [rowOf('children, 10 a parent'), rowOf('children, 500 a parent')];
  printAims(print, [
    ...Object.entries(aims).map(
      ([load, aim]): Target => [`${load}, over 0.8.0`, ratioOf(rowOf(load)), '≤', aim],
    ),
    ['a child among 500, over one among 10', median(wide[1]) / median(narrow[1]), '≤', 2],
  ]);
  return isMet;
}

function ratioOf([load, own, baseline]: Costs): number {
  const ratio = median(own.map((figure, round) => figure / baseline[round]!));
  assert(ratio > 0, `${load}: no processor time was measured`);
  return ratio;
}

/** Measures all loads, and adds further rounds to those that exceed the limit. */
export async function collectRounds(
  print: Print,
  baseline: string,
  measure: Measure,
): Promise<Costs[]> {
  const costs = await inBothOrders(baseline, measure);
  const suspects = costs.filter((row) => row[0] !== memoryRow && ratioOf(row) > ratioMax);
  if (suspects.length === 0) return costs;
  const names = suspects.map(([load]) => load);
  const further: Costs[] = [];
  for (const _ of range(furtherPairCount))
    pushAll(further, await inBothOrders(baseline, measure, names));
  return costs.map((row) => {
    if (!suspects.includes(row)) return row;
    const pairs = [row, ...further.filter(([load]) => load === row[0])];
    const ratios = pairs.map((pair) => ratioOf(pair).toFixed(2));
    print(`  ${row[0]}, in each pair of runs: ${ratios.join(', ')}`);
    return [row[0], pairs.flatMap(([, own]) => own), pairs.flatMap(([, , other]) => other)];
  });
}

/** Measures with each checkout in first place, and returns the mean of the two runs. */
export async function inBothOrders(
  baseline: string,
  measure: Measure,
  names?: readonly string[],
): Promise<Costs[]> {
  const ownFirst = await measure(thisCheckout, baseline, names);
  const baselineFirst = await measure(baseline, thisCheckout, names);
  const meanOf = (a: readonly number[], b: readonly number[]): number[] =>
    a.map((micros, round) => (micros + b[round]!) / 2);
  return ownFirst.map(([load, own, other], n) => {
    const [, otherAgain, ownAgain] = baselineFirst[n]!;
    return [load, meanOf(own, ownAgain), meanOf(other, otherAgain)];
  });
}

/** Prints the costs and their ratios. Returns whether no load costs over a tenth more. */
export function compareCosts(print: Print, costs: readonly Costs[]): boolean {
  const rows = costs.map(([load, ...sides]) => [
    load,
    ...sides.map((s) => formatNumber(median(s))),
  ]);
  for (const line of tableLines(['load', 'µs or MB', 'baseline'], rows)) print(`  ${line}`);
  return printTargets(
    print,
    costs.map((row) => [`${row[0]}, over the baseline`, ratioOf(row), '≤', ratioMax]),
  );
}

/** Measures the servers only, since the load generator is no part of the product. */
async function storeCosts(
  roundMs: number,
  ...[first, second, names]: Parameters<Measure>
): Promise<Costs[]> {
  const contenders = [
    await raftchartContender(makeBenchFolder(), join(first, 'dist/cli/main.js')),
    await raftchartContender(makeBenchFolder(), join(second, 'dist/cli/main.js')),
  ];
  const costs: Costs[] = [];
  try {
    for (const contender of contenders) {
      const { cluster } = contender;
      await cluster.startAll({ bootstrap: true });
      const load = await contender.generator(1).open(await cluster.leaderPort(), 'set', 64);
      await runAndClose(load, { operations: benchKeyCount });
    }
    for (const [name, workload] of Object.entries(storeLoads)) {
      if (names?.includes(name) === false) continue;
      const [own, other] = await measureStores(contenders, workload, roundMs);
      costs.push([name, own!, other!]);
    }
  } finally {
    for (const { cluster } of contenders) await cluster.killAll();
  }
  return costs;
}

async function measureStores(
  contenders: readonly Contender[],
  { kind, connections, outstanding }: Workload,
  roundMs: number,
): Promise<number[][]> {
  const loads: StoreLoad[] = [];
  try {
    for (const contender of contenders) {
      const port = await contender.cluster.leaderPort();
      loads.push(await contender.generator(connections).open(port, kind, outstanding));
    }
    const sides = loads.map((load, n) => ({
      run: async (ms: number) => (await load.run({ ms })).operations,
      cpuSeconds: () => Promise.resolve(processCpuSeconds(contenders[n]!.cluster.pids)),
    }));
    return await measureInTurns(sides, storeWarmUpMs, roundMs);
  } finally {
    for (const load of loads) load.close();
  }
}

interface Side {
  /** Runs the load for at least this time, and returns the number of operations. */
  run(ms: number): Promise<number>;
  cpuSeconds(): Promise<number>;
}

/**
 * Charges a side only for its own turns. A wide parent takes 0.8.0 so long that the heartbeats of
 * the waiting side would cost more than its children.
 */
function withoutPauses(side: Side): Side {
  let seconds = 0;
  return {
    async run(ms) {
      const before = await side.cpuSeconds();
      const count = await side.run(ms);
      seconds += (await side.cpuSeconds()) - before;
      return count;
    },
    cpuSeconds: () => Promise.resolve(seconds),
  };
}

/**
 * Returns each side's processor time of an operation in each round, in µs. A round includes what a
 * cluster does between its turns, such as the rest of a snapshot.
 */
async function measureInTurns(
  sides: readonly Side[],
  warmUpMs: number,
  roundMs: number,
): Promise<number[][]> {
  const readSeconds = () => Promise.all(sides.map((side) => side.cpuSeconds()));
  const micros = sides.map((): number[] => []);
  await runInTurns(sides, warmUpMs);
  for (const _ of range(roundCount)) {
    const before = await readSeconds();
    const counts = await runInTurns(sides, roundMs);
    for (const [n, seconds] of (await readSeconds()).entries())
      micros[n]!.push((1e6 * (seconds - before[n]!)) / counts[n]!);
  }
  return micros;
}

/**
 * Runs each side for `totalMs`, and returns its number of operations. The turns are short, so that
 * a change of the machine's speed affects all sides alike. The side that has run least goes next.
 */
async function runInTurns(sides: readonly Side[], totalMs: number): Promise<number[]> {
  const [elapsedMs, counts] = [sides.map(() => 0), sides.map(() => 0)];
  for (let leastMs = 0; leastMs < totalMs; leastMs = minOf(elapsedMs)) {
    const [n, startMs] = [elapsedMs.indexOf(leastMs), performance.now()];
    counts[n]! += await sides[n]!.run(turnMs);
    elapsedMs[n]! += performance.now() - startMs;
  }
  return counts;
}

/** Measures the servers together with the client, which uses `connect`. */
async function actorCosts(
  loads: Readonly<Record<string, Load>>,
  roundMs: number,
  ...[first, second, names]: Parameters<Measure>
): Promise<Costs[]> {
  const options = { serverCount: 3, watches: true };
  const systems = [
    ['raftchart', { ...options, checkout: first }],
    ['baseline', { ...options, checkout: second }],
  ] as const;
  const costs: Costs[] = [];
  const megabytes = { raftchart: [] as number[], baseline: [] as number[] };
  await withSystems(systems, async (clients) => {
    for (const [name, load] of Object.entries(loads)) {
      // The loads before a named one run too, because they leave instances and ids behind.
      if (names?.every((it) => costs.some(([done]) => done === it))) break;
      const [operation, inFlight, warmUpSeconds] = load;
      for (const client of clients.values()) await client.call('prepare', operation);
      const sides = [...clients.values()].map((client) => ({
        run: (ms: number) => client.call('turn', operation, inFlight, ms),
        cpuSeconds: () => client.call('cpuSeconds'),
      }));
      const charged = operation.kind === 'children' ? sides.map(withoutPauses) : sides;
      const [own, other] = await measureInTurns(charged, 1_000 * warmUpSeconds, roundMs);
      costs.push([name, own!, other!]);
      if (loads !== orderLoads || load[0].kind !== 'event') continue;
      for (const [side] of systems)
        megabytes[side].push((await clients.get(side)!.call('residentBytes')) / 1e6);
    }
  });
  if (loads === orderLoads && names === undefined)
    costs.push([memoryRow, megabytes.raftchart, megabytes.baseline]);
  return costs;
}
