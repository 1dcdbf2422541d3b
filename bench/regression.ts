/**
 * Compares the processor time of the README's loads with that of the previous release, or of the
 * built checkout in BENCH_BASELINE. The two clusters take turns, and a ratio is the median over the
 * pairs of rounds. The size argument is a round's length in ms.
 *
 * Of two equal clusters, the one that was started first can cost a tenth more throughout. So every
 * load runs twice, and each release is started first once.
 */
import assert from 'node:assert';
import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { runAndClose, type Load as StoreLoad } from './cluster/closedLoop.js';
import { type Contender, raftchartContender, type Workload } from './cluster/measurement.js';
import { benchKeyCount } from './cluster/workload.js';
import { processCpuSeconds } from './cpuTime.js';
import { makeBenchFolder } from './harness/processes.js';
import { buildRelease, previousRelease } from './harness/release.js';
import { type Load, measure, type SystemName, withSystems } from './instances/instances.js';
import { range, thisCheckout } from './instances/systems/system.js';
import { printTargets } from './instances/targets.js';
import { median } from './percentile.js';
import { formatNumber, type Print, tableLines } from './table.js';

/** The processor time of an operation in each round, in µs: here and in the baseline. */
export type Costs = readonly [load: string, own: readonly number[], baseline: readonly number[]];

const storeLoads: Readonly<Record<string, Workload>> = {
  writes: { kind: 'set', connections: 64, outstanding: 64 },
  'one write': { kind: 'set', connections: 1, outstanding: 1 },
  reads: { kind: 'get', connections: 64, outstanding: 64 },
  'one read': { kind: 'get', connections: 1, outstanding: 1 },
};

const actorLoads: Readonly<Record<string, Load>> = {
  events: ['event', 64, 6, ['baseline']],
  'one event': ['event', 1, 3, ['baseline']],
  workflows: ['workflow', 64, 8, ['baseline']],
  'one workflow': ['workflow', 1, 2, ['baseline']],
};

const roundCount = 5;
const storeTurnsPerRound = 10;
const storeWarmUpMs = 3_000;
const ratioMax = 1.1;

export async function run(print: Print, roundMs = 2_500): Promise<boolean> {
  const chosen = process.env['BENCH_BASELINE'];
  const baseline = resolve(chosen ?? (await buildRelease(previousRelease.version)).folder);
  assert(existsSync(join(baseline, 'dist/index.js')), `${baseline} is not a built checkout`);
  print(`The baseline is ${chosen ?? `release ${previousRelease.version}`}.`);
  return compareCosts(print, [
    ...(await inBothOrders(baseline, (first, second) => storeCosts(first, second, roundMs))),
    ...(await inBothOrders(baseline, (first, second) => actorCosts(first, second, roundMs))),
  ]);
}

/** Measures with each checkout in first place, and returns the mean of the two runs. */
export async function inBothOrders(
  baseline: string,
  costsOf: (first: string, second: string) => Promise<readonly Costs[]>,
): Promise<Costs[]> {
  const ownFirst = await costsOf(thisCheckout, baseline);
  const baselineFirst = await costsOf(baseline, thisCheckout);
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
  for (const line of tableLines(['load', 'µs', 'µs of the baseline'], rows)) print(`  ${line}`);
  return printTargets(
    print,
    costs.map(([load, own, baseline]) => {
      const ratio = median(own.map((micros, round) => micros / baseline[round]!));
      assert(ratio > 0, `${load}: no processor time was measured`);
      return [`${load}: processor time, over the baseline`, ratio, '≤', ratioMax];
    }),
  );
}

/** Measures the servers only, since the load generator is no part of the product. */
async function storeCosts(first: string, second: string, roundMs: number): Promise<Costs[]> {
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
      const [own, other] = await measureStores(contenders, workload, roundMs);
      costs.push([name, own!, other!]);
    }
  } finally {
    for (const { cluster } of contenders) await cluster.killAll();
  }
  return costs;
}

/**
 * Returns each cluster's processor time of an operation in each round, in µs. A round consists of
 * short turns, so that a change of the machine's speed affects all clusters alike. It includes what
 * a cluster does between its turns, such as the rest of a snapshot.
 */
async function measureStores(
  contenders: readonly Contender[],
  { kind, connections, outstanding }: Workload,
  roundMs: number,
): Promise<number[][]> {
  const sides: { pids: readonly number[]; load: StoreLoad; micros: number[] }[] = [];
  try {
    for (const contender of contenders) {
      const port = await contender.cluster.leaderPort();
      const load = await contender.generator(connections).open(port, kind, outstanding);
      sides.push({ pids: contender.cluster.pids, load, micros: [] });
      await load.run({ ms: storeWarmUpMs });
    }
    for (const _ of range(roundCount)) {
      const totals = sides.map((side) => ({
        ...side,
        before: processCpuSeconds(side.pids),
        count: 0,
      }));
      for (const turn of range(storeTurnsPerRound)) {
        for (const total of turn % 2 === 0 ? totals : totals.toReversed())
          total.count += (await total.load.run({ ms: roundMs / storeTurnsPerRound })).operations;
      }
      for (const { pids, micros, before, count } of totals)
        micros.push((1e6 * (processCpuSeconds(pids) - before)) / count);
    }
    return sides.map(({ micros }) => micros);
  } finally {
    for (const { load } of sides) load.close();
  }
}

/** Measures the servers together with the client, which uses `connect`. */
async function actorCosts(first: string, second: string, roundMs: number): Promise<Costs[]> {
  const options = { serverCount: 3, watches: true };
  const systems = [
    ['raftchart', { ...options, checkout: first }],
    ['baseline', { ...options, checkout: second }],
  ] as const;
  const costs: Costs[] = [];
  await withSystems(systems, async (clients) => {
    for (const [name, load] of Object.entries(actorLoads)) {
      const results = await measure(clients, load, roundMs, roundCount);
      const microsOf = (side: SystemName) => results.get(side)!.map((round) => round.totalMicros);
      costs.push([name, microsOf('raftchart'), microsOf('baseline')]);
    }
  });
  return costs;
}
