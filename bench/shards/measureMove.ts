/**
 * Measures the speed of moving 100,000 keys between groups, and its effect on concurrent writes.
 */

import { sleep } from '../../cli/polling.js';
import { slotCount } from '../../services/kv/store/keySlot.js';
import type { Load } from '../cluster/load.js';
import { respGenerator } from '../cluster/respLoad.js';
import { valueBytes } from '../cluster/workload.js';
import type { KillCluster } from '../kill/killCluster.js';
import { median } from '../percentile.js';
import { figure, tableLines } from '../table.js';
import { changePlan, leaderPort, preparedMove, settledGroups } from './groupsView.js';
import { keysIn } from './keysIn.js';
import { LongestWait } from './longestWait.js';

const movingKeys = 100_000;
/** These slots do not move, and receive the concurrent writes. */
const staying = { first: 12_288, last: slotCount - 1 };
const moving = { first: 0, last: staying.first - 1 };
const outstanding = 16;
const calmMs = 1_000;

/**
 * Regression thresholds. Both are relative to the time that writing the keys took in the same run,
 * so they depend little on the speed of the machine.
 */
const thresholds = { speedupMin: 1.8, unavailablePercentMax: 5 };

/** Number of timed moves after the first, and also of moves that are probed for unavailability. */
const repeats = 4;

/** Performs a move, and resolves with its duration in ms. */
type Move = () => Promise<number>;

interface Measured {
  readonly megabytes: number;
  readonly speedup: number;
  readonly p99Ratio: number;
}

/**
 * Moves the keys back and forth, prints a table, and returns a line for each missed target. The
 * first move warms up the JIT and does not count.
 */
export async function measureMove(
  cluster: KillCluster,
  print: (line: string) => void,
): Promise<readonly string[]> {
  const [from, to] = (await settledGroups(cluster)).map(({ name }) => name) as [string, string];
  await changePlan(cluster, { type: 'move', first: 0, last: slotCount - 1, group: from });
  const [group] = await settledGroups(cluster);
  const port = leaderPort(cluster, group!);
  const keys = keysIn(moving, movingKeys);
  const writeMs = await fill(port, keys);

  const load = await respGenerator(1, keysIn(staying, 1_000)).open(port, 'set', outstanding);
  const bytes = keys.length * (valueBytes + keys[0]!.length);
  let taker = from;
  const nextMove = () => {
    taker = taker === from ? to : from;
    return preparedMove(cluster, { ...moving, group: taker });
  };
  try {
    const moves: Measured[] = [];
    while (moves.length <= repeats)
      moves.push(await measured(load, bytes, writeMs, await nextMove()));
    // The probes add load, so they run only during untimed moves.
    const refusedMs = await longestRefusal(port, keys.slice(0, 32), load, nextMove);
    return report(moves, refusedMs, writeMs, print);
  } finally {
    load.close();
  }
}

async function measured(load: Load, bytes: number, writeMs: number, move: Move): Promise<Measured> {
  await load.drive({ ms: calmMs });
  const before = await load.drive({ ms: calmMs });
  const moved = move();
  const [tookMs, during] = await Promise.all([moved, load.drive({ ended: moved })]);
  return {
    megabytes: bytes / 1e6 / (tookMs / 1_000),
    speedup: writeMs / tookMs,
    p99Ratio: during.p99Ms / before.p99Ms,
  };
}

/**
 * Returns the longest time that a moving key was unavailable, minus its longest wait before the
 * move, in ms.
 */
async function longestRefusal(
  port: number,
  keys: readonly string[],
  load: Load,
  nextMove: () => Promise<Move>,
): Promise<number> {
  const waits = new LongestWait(port, keys);
  let longestMs = 0;
  try {
    for (let left = repeats; left > 0; left--) {
      const move = await nextMove();
      waits.takeMs();
      await load.drive({ ms: calmMs });
      const calmWaitMs = waits.takeMs();
      const moved = move();
      await Promise.all([moved, load.drive({ ended: moved })]);
      // Lets the probes of the last slots receive their responses.
      await sleep(200);
      longestMs = Math.max(longestMs, waits.takeMs() - calmWaitMs);
    }
    return longestMs;
  } finally {
    await waits.stop();
  }
}

function report(
  [first, ...later]: readonly Measured[],
  refusedMs: number,
  writeMs: number,
  print: (line: string) => void,
): string[] {
  const { speedupMin, unavailablePercentMax } = thresholds;
  const medianOf = (field: keyof Measured) => median(later.map((move) => move[field]));
  const cellsOf = (field: keyof Measured) => [figure(first![field]), figure(medianOf(field))];
  const speedup = medianOf('speedup');
  const percent = (100 * refusedMs) / writeMs;
  print(`${movingKeys} keys of ${valueBytes} bytes move while ${outstanding} SETs are in flight`);
  print(`Writing these keys took ${figure(writeMs)} ms`);
  const rows = [
    ['MB/s', ...cellsOf('megabytes'), ''],
    ['speed relative to writing the keys', ...cellsOf('speedup'), `≥ ${speedupMin}`],
    ['p99 of other slots, relative to before', ...cellsOf('p99Ratio'), ''],
    ['longest unavailability of a slot, ms', '', figure(refusedMs), ''],
    [
      'the same in % of the time to write the keys',
      '',
      figure(percent),
      `≤ ${unavailablePercentMax}`,
    ],
  ];
  for (const line of tableLines(['', 'first move', 'later', 'target'], rows)) print(line);
  return [
    ...(speedup >= speedupMin
      ? []
      : [`missed: a move is ${figure(speedup)} times as fast as writing`]),
    ...(percent <= unavailablePercentMax
      ? []
      : [`missed: a slot was unavailable for ${figure(refusedMs)} ms`]),
  ];
}

/** Writes the keys, and returns the time taken in ms. */
async function fill(port: number, keys: readonly string[]): Promise<number> {
  const load = await respGenerator(1, keys).open(port, 'set', 256);
  try {
    return 1_000 * (await load.drive({ operations: keys.length })).seconds;
  } finally {
    load.close();
  }
}
