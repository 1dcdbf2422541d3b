/** Measures the throughput of several groups, the cost of a slot move, and how many slots move. */
import { sleep } from '../../cli/polling.js';
import { maxOf } from '../../machines/basics/arrays.js';
import { slotCount } from '../../services/platform/redis/protocol/keySlot.js';
import { subtractRange } from '../../services/platform/sharding/shardable/shardRanges.js';
import { type Load, type LoadResult, runAndClose } from '../cluster/closedLoop.js';
import { RespClient, respGenerator } from '../cluster/respLoad.js';
import { benchKeys, valueBytes } from '../cluster/workload.js';
import { withCluster } from '../harness/processCluster.js';
import { makeBenchFolder } from '../harness/processes.js';
import { RaftchartCluster } from '../harness/raftchartCluster.js';
import { median } from '../percentile.js';
import { formatNumber, type Print, tableLines } from '../table.js';
import {
  applyPlanChange,
  isKeyInRanges,
  keysInSlots,
  leaderPort,
  prepareMove,
  settledGroups,
} from './shardedCluster.js';

export async function run(print: Print): Promise<boolean> {
  const [oneGroup, threeGroups] = await Promise.all([
    RaftchartCluster.create(makeBenchFolder()),
    RaftchartCluster.create(makeBenchFolder(), [], 3),
  ]);
  const missedTargets = await withCluster(threeGroups, async () => {
    const missedThroughput = await withCluster(oneGroup, () =>
      compareThroughput(oneGroup, threeGroups, print),
    );
    print('');
    const missedMoves = await measureMove(threeGroups, print);
    print('');
    return [...missedThroughput, ...missedMoves, ...(await measureJoin(threeGroups, print))];
  });
  for (const line of missedTargets) print(line);
  return missedTargets.length === 0;
}

const movedSlotsMax = Math.ceil(slotCount / 3);

/** Removes the third group and adds it again. Returns a failure message if too many slots move. */
async function measureJoin(cluster: RaftchartCluster, print: Print): Promise<string[]> {
  const { name, servers } = (await settledGroups(cluster)).at(-1)!;
  const before = await applyPlanChange(cluster, { type: 'leave', groups: [name] });
  const after = await applyPlanChange(cluster, { type: 'join', groups: { [name]: servers } });
  const moved = after
    .flatMap((group) => {
      const previousRanges = before.find((previous) => previous.name === group.name)?.ranges ?? [];
      return previousRanges.reduce(subtractRange, group.ranges);
    })
    .reduce((sum, { first, last }) => sum + last - first + 1, 0);
  print(`A third group joins two: ${moved} slots move (≤ ${movedSlotsMax})`);
  return moved <= movedSlotsMax ? [] : [`missed: a join moves ${moved} slots`];
}

/** `ratioMin` is the lowest acceptable throughput of three groups, relative to one group. */
const workloads = [
  { outstanding: 64, ratioMin: 0.65 },
  { outstanding: 256, ratioMin: 0.8 },
];
/** The comparison uses many short rounds, so that noise affects both clusters equally. */
const roundCount = 40;
const roundMs = 400;
/** Long enough for the JIT to compile the leader and follower code in every process. */
const warmUpMs = 10_000;

/** Compares the write throughput of three groups with that of one. Returns missed targets. */
async function compareThroughput(
  oneGroup: RaftchartCluster,
  threeGroups: RaftchartCluster,
  print: Print,
): Promise<readonly string[]> {
  const missedTargets: string[] = [];
  const rows: string[][] = [];
  for (const { outstanding, ratioMin } of workloads) {
    const [baselineRate, rate] = await measureRates([oneGroup, threeGroups], outstanding);
    const ratio = rate! / baselineRate!;
    const rates = [baselineRate!, rate!].map(formatNumber);
    rows.push([`${outstanding}`, ...rates, ratio.toFixed(2), `${ratioMin}`]);
    if (ratio < ratioMin) {
      const label = `SET, ${outstanding} outstanding`;
      missedTargets.push(
        `missed: ${label}: three groups reach ${ratio.toFixed(2)} of the throughput of one`,
      );
    }
  }
  print('SETs per second over all alternating rounds; both clusters have three processes');
  const header = ['outstanding', 'one group', 'three groups', 'ratio', 'at least'];
  for (const line of tableLines(header, rows)) print(line);
  return missedTargets;
}

/** Returns the SETs per second of each cluster. */
async function measureRates(clusters: readonly RaftchartCluster[], outstanding: number) {
  const totals: { readonly load: Load; operations: number; seconds: number }[] = [];
  try {
    for (const cluster of clusters) {
      const load = await openGroupLoad(cluster, outstanding);
      totals.push({ load, operations: 0, seconds: 0 });
      await load.run({ ms: warmUpMs });
    }
    for (let round = 0; round < roundCount; round++) {
      for (const total of totals) {
        const { operations, seconds } = await total.load.run({ ms: roundMs });
        total.operations += operations;
        total.seconds += seconds;
      }
    }
    return totals.map(({ operations, seconds }) => operations / seconds);
  } finally {
    for (const { load } of totals) load.close();
  }
}

/** Divides the `outstanding` requests among the leaders, as a cluster-aware client would. */
async function openGroupLoad(cluster: RaftchartCluster, outstanding: number): Promise<Load> {
  const groups = await settledGroups(cluster);
  const loads: Load[] = [];
  for (const [i, group] of groups.entries()) {
    const share =
      Math.floor(outstanding / groups.length) + (i < outstanding % groups.length ? 1 : 0);
    const keys = benchKeys.filter((key) => isKeyInRanges(key, group.ranges));
    loads.push(await respGenerator(1, keys).open(leaderPort(cluster, group), 'set', share));
  }
  return {
    run: async (stop) => combineResults(await Promise.all(loads.map((load) => load.run(stop)))),
    close: () => {
      for (const load of loads) load.close();
    },
  };
}

/** Combines the results of concurrent loads. The latencies are those of the slowest load. */
function combineResults(results: readonly LoadResult[]): LoadResult {
  const largest = (field: keyof LoadResult) => maxOf(results.map((result) => result[field]));
  return {
    operations: results.reduce((sum, { operations }) => sum + operations, 0),
    seconds: largest('seconds'),
    // All loads run in this process and report the same CPU time, so take it only once.
    cpuSeconds: largest('cpuSeconds'),
    p50Ms: largest('p50Ms'),
    p99Ms: largest('p99Ms'),
  };
}

const movingKeyCount = 100_000;
/** The slots that stay in their group. During a move, the benchmark writes only to these slots. */
const stationarySlots = { first: 12_288, last: slotCount - 1 };
const movingSlots = { first: 0, last: stationarySlots.first - 1 };
const outstanding = 16;
const baselineMs = 1_000;

/**
 * The targets for a move. It must be `speedupMin` times as fast as writing the same keys, and its
 * downtime must be at most `downtimePercentMax` percent of the time that the writing took.
 */
const [speedupMin, downtimePercentMax] = [1.8, 5];

/** The number of timed moves after the warm-up. The downtime is measured on this many more. */
const moveCount = 4;

/** Performs a move, and resolves with its duration in ms. */
type Move = () => Promise<number>;

interface MoveResult {
  readonly megabytesPerSecond: number;
  readonly speedup: number;
  readonly p99Ratio: number;
}

/** Moves keys back and forth between two groups, prints a table, and returns the missed targets. */
async function measureMove(cluster: RaftchartCluster, print: Print): Promise<string[]> {
  const [from, to] = (await settledGroups(cluster)).map(({ name }) => name) as [string, string];
  await applyPlanChange(cluster, { type: 'move', first: 0, last: slotCount - 1, group: from });
  const [group] = await settledGroups(cluster);
  const port = leaderPort(cluster, group!);
  const keys = keysInSlots(movingSlots, movingKeyCount);
  const writeMs = await writeKeys(port, keys);

  const stationaryKeys = keysInSlots(stationarySlots, 1_000);
  const load = await respGenerator(1, stationaryKeys).open(port, 'set', outstanding);
  const bytes = keys.length * (valueBytes + keys[0]!.length);
  let destination = from;
  const nextMove = () => {
    destination = destination === from ? to : from;
    return prepareMove(cluster, { ...movingSlots, group: destination });
  };
  try {
    const moves: MoveResult[] = [];
    while (moves.length <= moveCount)
      moves.push(await timeMove(load, bytes, writeMs, await nextMove()));
    // The availability probes add load, so they run only during moves that are not timed.
    const unavailableMs = await measureUnavailability(port, keys.slice(0, 32), load, nextMove);
    return reportMoves(moves, unavailableMs, writeMs, print);
  } finally {
    load.close();
  }
}

async function timeMove(load: Load, bytes: number, writeMs: number, move: Move) {
  await load.run({ ms: baselineMs });
  const before = await load.run({ ms: baselineMs });
  const moved = move();
  const [durationMs, resultDuringMove] = await Promise.all([moved, load.run({ ended: moved })]);
  return {
    megabytesPerSecond: bytes / 1e6 / (durationMs / 1_000),
    speedup: writeMs / durationMs,
    p99Ratio: resultDuringMove.p99Ms / before.p99Ms,
  };
}

/** Returns by how many ms a move increases the longest wait for a response. */
async function measureUnavailability(
  port: number,
  keys: readonly string[],
  load: Load,
  nextMove: () => Promise<Move>,
): Promise<number> {
  const probe = new AvailabilityProbe(port, keys);
  let longestMs = 0;
  try {
    for (let remaining = moveCount; remaining > 0; remaining--) {
      const move = await nextMove();
      probe.takeLongestMs();
      await load.run({ ms: baselineMs });
      const baselineWaitMs = probe.takeLongestMs();
      const moved = move();
      await Promise.all([moved, load.run({ ended: moved })]);
      // Give the probes time to receive their responses from the slots that moved last.
      await sleep(200);
      longestMs = Math.max(longestMs, probe.takeLongestMs() - baselineWaitMs);
    }
    return longestMs;
  } finally {
    await probe.stop();
  }
}

function reportMoves(
  [first, ...timedMoves]: readonly MoveResult[],
  unavailableMs: number,
  writeMs: number,
  print: Print,
): string[] {
  const medianOf = (field: keyof MoveResult) => median(timedMoves.map((move) => move[field]));
  const tableCellsFor = (field: keyof MoveResult) => [
    formatNumber(first![field]),
    formatNumber(medianOf(field)),
  ];
  const speedup = medianOf('speedup');
  const downtimePercent = (100 * unavailableMs) / writeMs;
  print(
    `${movingKeyCount} keys of ${valueBytes} bytes move while ${outstanding} SETs are in flight`,
  );
  print(`Writing these keys took ${formatNumber(writeMs)} ms`);
  const rows = [
    ['MB/s', ...tableCellsFor('megabytesPerSecond'), ''],
    ['speed relative to writing the keys', ...tableCellsFor('speedup'), `≥ ${speedupMin}`],
    ['p99 of other slots, relative to before', ...tableCellsFor('p99Ratio'), ''],
    ['longest unavailability of a slot, ms', '', formatNumber(unavailableMs), ''],
    [
      'the same in % of the time to write the keys',
      '',
      formatNumber(downtimePercent),
      `≤ ${downtimePercentMax}`,
    ],
  ];
  for (const line of tableLines(['', 'first move', 'later', 'target'], rows)) print(line);
  const slowMoveMessage = `missed: a move is ${formatNumber(speedup)} times as fast as writing`;
  const downtimeMessage = `missed: a slot was unavailable for ${formatNumber(unavailableMs)} ms`;
  return [
    ...(speedup >= speedupMin ? [] : [slowMoveMessage]),
    ...(downtimePercent <= downtimePercentMax ? [] : [downtimeMessage]),
  ];
}

/** Writes the keys, and returns the time taken in ms. */
async function writeKeys(port: number, keys: readonly string[]): Promise<number> {
  const load = await respGenerator(1, keys).open(port, 'set', 256);
  return 1_000 * (await runAndClose(load, { operations: keys.length })).seconds;
}

const probeIntervalMs = 10;

/** Writes some keys at a low rate, and tracks the longest time between two responses. */
class AvailabilityProbe {
  readonly #loops: readonly Promise<void>[];
  #longestMs = 0;
  #isStopped = false;

  /** Opens one connection per key to the process at `port`. */
  constructor(port: number, keys: readonly string[]) {
    this.#loops = keys.map((key) => this.#probe(port, key));
  }

  /**
   * Returns the longest time between two responses since the previous call, and resets it. The time
   * includes the probe's own pause between requests.
   */
  takeLongestMs(): number {
    const longestMs = this.#longestMs;
    this.#longestMs = 0;
    return longestMs;
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#loops);
  }

  async #probe(port: number, key: string): Promise<void> {
    const client = new RespClient(port);
    let lastResponseMs = performance.now();
    while (!this.#isStopped) {
      await sleep(probeIntervalMs);
      await client.command('SET', key, 'written');
      const nowMs = performance.now();
      this.#longestMs = Math.max(this.#longestMs, nowMs - lastResponseMs);
      lastResponseMs = nowMs;
    }
    client.close();
  }
}
