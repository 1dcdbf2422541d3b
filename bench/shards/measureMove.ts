/** Measures the speed of moving 100,000 keys between groups, and its effect on other writes. */
import { sleep } from '../../cli/polling.js';
import { slotCount } from '../../services/kv/store/keySlot.js';
import { type Load, runAndClose } from '../cluster/load.js';
import { RespClient } from '../cluster/respClient.js';
import { respGenerator } from '../cluster/respLoad.js';
import { valueBytes } from '../cluster/workload.js';
import type { RaftchartCluster } from '../harness/raftchartCluster.js';
import { median } from '../percentile.js';
import { formatNumber, type Print, tableLines } from '../table.js';
import {
  applyPlanChange,
  keysInSlots,
  leaderPort,
  prepareMove,
  settledGroups,
} from './shardedCluster.js';

const movingKeyCount = 100_000;
/** These slots do not move, and receive the concurrent writes. */
const stationarySlots = { first: 12_288, last: slotCount - 1 };
const movingSlots = { first: 0, last: stationarySlots.first - 1 };
const outstanding = 16;
const baselineMs = 1_000;

/** Regression thresholds, relative to the time to write the keys, so that they fit any machine. */
const [speedupMin, downtimePercentMax] = [1.8, 5];

/** Number of timed moves after the first, and also of moves that are probed for unavailability. */
const repeats = 4;

/** Performs a move, and resolves with its duration in ms. */
type Move = () => Promise<number>;

interface MoveResult {
  readonly megabytesPerSecond: number;
  readonly speedup: number;
  readonly p99Ratio: number;
}

/**
 * Moves the keys back and forth, prints a table, and returns a line for each missed target. The
 * first move warms up the JIT and does not count.
 */
export async function measureMove(cluster: RaftchartCluster, print: Print): Promise<string[]> {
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
    while (moves.length <= repeats)
      moves.push(await timeMove(load, bytes, writeMs, await nextMove()));
    // The probes add load, so they run only during untimed moves.
    const unavailableMs = await measureUnavailability(port, keys.slice(0, 32), load, nextMove);
    return report(moves, unavailableMs, writeMs, print);
  } finally {
    load.close();
  }
}

async function timeMove(load: Load, bytes: number, writeMs: number, move: Move) {
  await load.run({ ms: baselineMs });
  const before = await load.run({ ms: baselineMs });
  const moved = move();
  const [durationMs, during] = await Promise.all([moved, load.run({ ended: moved })]);
  return {
    megabytesPerSecond: bytes / 1e6 / (durationMs / 1_000),
    speedup: writeMs / durationMs,
    p99Ratio: during.p99Ms / before.p99Ms,
  };
}

/** Returns the longest unavailability of a moving key, less its longest earlier wait, in ms. */
async function measureUnavailability(
  port: number,
  keys: readonly string[],
  load: Load,
  nextMove: () => Promise<Move>,
): Promise<number> {
  const probe = new AvailabilityProbe(port, keys);
  let longestMs = 0;
  try {
    for (let remaining = repeats; remaining > 0; remaining--) {
      const move = await nextMove();
      probe.takeLongestMs();
      await load.run({ ms: baselineMs });
      const baselineWaitMs = probe.takeLongestMs();
      const moved = move();
      await Promise.all([moved, load.run({ ended: moved })]);
      // Lets the probes of the last slots receive their responses.
      await sleep(200);
      longestMs = Math.max(longestMs, probe.takeLongestMs() - baselineWaitMs);
    }
    return longestMs;
  } finally {
    await probe.stop();
  }
}

function report(
  [first, ...later]: readonly MoveResult[],
  unavailableMs: number,
  writeMs: number,
  print: Print,
): string[] {
  const medianOf = (field: keyof MoveResult) => median(later.map((move) => move[field]));
  const cellsOf = (field: keyof MoveResult) => [
    formatNumber(first![field]),
    formatNumber(medianOf(field)),
  ];
  const speedup = medianOf('speedup');
  const percent = (100 * unavailableMs) / writeMs;
  print(
    `${movingKeyCount} keys of ${valueBytes} bytes move while ${outstanding} SETs are in flight`,
  );
  print(`Writing these keys took ${formatNumber(writeMs)} ms`);
  const rows = [
    ['MB/s', ...cellsOf('megabytesPerSecond'), ''],
    ['speed relative to writing the keys', ...cellsOf('speedup'), `≥ ${speedupMin}`],
    ['p99 of other slots, relative to before', ...cellsOf('p99Ratio'), ''],
    ['longest unavailability of a slot, ms', '', formatNumber(unavailableMs), ''],
    [
      'the same in % of the time to write the keys',
      '',
      formatNumber(percent),
      `≤ ${downtimePercentMax}`,
    ],
  ];
  for (const line of tableLines(['', 'first move', 'later', 'target'], rows)) print(line);
  const slow = `missed: a move is ${formatNumber(speedup)} times as fast as writing`;
  const unavailable = `missed: a slot was unavailable for ${formatNumber(unavailableMs)} ms`;
  return [
    ...(speedup >= speedupMin ? [] : [slow]),
    ...(percent <= downtimePercentMax ? [] : [unavailable]),
  ];
}

/** Writes the keys, and returns the time taken in ms. */
async function writeKeys(port: number, keys: readonly string[]): Promise<number> {
  const load = await respGenerator(1, keys).open(port, 'set', 256);
  return 1_000 * (await runAndClose(load, { operations: keys.length })).seconds;
}

const probeIntervalMs = 10;

/** Writes some keys at a low rate, and tracks the longest time between two responses. */
export class AvailabilityProbe {
  readonly #loops: readonly Promise<void>[];
  #longestMs = 0;
  #isStopped = false;

  /** Opens one connection per key to the process at `port`. */
  constructor(port: number, keys: readonly string[]) {
    this.#loops = keys.map((key) => this.#probe(port, key));
  }

  /** Returns the longest time between two responses since the last call, sleep included. */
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
