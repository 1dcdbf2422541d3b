/** What moving 100,000 keys costs while clients write: how fast, and what they notice. */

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
/** These slots stay where they are, and are written to. */
const staying = { first: 12_288, last: slotCount - 1 };
const moving = { first: 0, last: staying.first - 1 };
const outstanding = 16;
const calmMs = 1_000;

const targets = { megabytesMin: 20, refusedMsMax: 50, p99RatioMax: 1.5 };

/** So many moves are timed, after the first, and as many are watched for refusals. */
const repeats = 4;

/** Has the keys moved, and answers how long that took, ms. */
type Move = () => Promise<number>;

interface Measured {
  readonly megabytes: number;
  readonly p99Ratio: number;
}

/**
 * Moves the keys there and back a few times. Prints a table, and answers a line for each target
 * that is missed by the moves after the first, whose code has yet to be compiled.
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
  await fill(port, keys);

  const load = await respGenerator(1, keysIn(staying, 1_000)).open(port, 'set', outstanding);
  const bytes = keys.length * (valueBytes + keys[0]!.length);
  let taker = from;
  const nextMove = () => {
    taker = taker === from ? to : from;
    return preparedMove(cluster, { ...moving, group: taker });
  };
  try {
    const moves: Measured[] = [];
    while (moves.length <= repeats) moves.push(await measured(load, bytes, await nextMove()));
    // Whoever watches is a load as well, and not the one that is meant.
    const refusedMs = await longestRefusal(port, keys.slice(0, 32), load, nextMove);
    return report(moves, refusedMs, print);
  } finally {
    load.close();
  }
}

async function measured(load: Load, bytes: number, move: Move): Promise<Measured> {
  await load.drive({ ms: calmMs });
  const before = await load.drive({ ms: calmMs });
  const moved = move();
  const [tookMs, during] = await Promise.all([moved, load.drive({ ended: moved })]);
  return {
    megabytes: bytes / 1e6 / (tookMs / 1_000),
    p99Ratio: during.p99Ms / before.p99Ms,
  };
}

/** For how long keys had no answer while they moved, beyond what they wait at other times, ms. */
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
      // Whoever waits for the last slots has an answer then.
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
  print: (line: string) => void,
): string[] {
  const megabytes = median(later.map((move) => move.megabytes));
  const p99Ratio = median(later.map((move) => move.p99Ratio));
  print(`${movingKeys} keys of ${valueBytes} bytes move while ${outstanding} SETs are under way`);
  const rows = [
    ['MB a second', first!.megabytes, megabytes, `≥ ${targets.megabytesMin}`],
    ['p99 of other slots, times', first!.p99Ratio, p99Ratio, `≤ ${targets.p99RatioMax}`],
    ['a slot is refused for, ms', undefined, refusedMs, `< ${targets.refusedMsMax}`],
  ] as const;
  const lines = rows.map(([what, once, then, target]) => [
    what,
    once === undefined ? '' : figure(once),
    figure(then),
    target,
  ]);
  for (const line of tableLines(['', 'first move', 'later', 'target'], lines)) print(line);
  return [
    ...(megabytes >= targets.megabytesMin ? [] : [`missed: ${figure(megabytes)} MB/s`]),
    ...(refusedMs < targets.refusedMsMax ? [] : [`missed: refused for ${figure(refusedMs)} ms`]),
    ...(p99Ratio <= targets.p99RatioMax ? [] : [`missed: p99 is ${figure(p99Ratio)} times`]),
  ];
}

async function fill(port: number, keys: readonly string[]): Promise<void> {
  const load = await respGenerator(1, keys).open(port, 'set', 256);
  try {
    await load.drive({ operations: keys.length });
  } finally {
    load.close();
  }
}
