/**
 * Scenario that moves slots between groups continuously, under load and while processes are killed.
 */
import { mkdirSync } from 'node:fs';
import { waitFor } from '../../../cli/polling.js';
import { slotCount } from '../../../services/kv/store/keySlot.js';
import { draw } from '../../../sim/chance.js';
import { groupsAt } from '../../shards/groupsView.js';
import { gapMs, longestGap } from '../gaps.js';
import { giveUntilDone } from '../giveUntilDone.js';
import { whileFounded } from '../killableServers.js';
import { KillCluster } from '../killCluster.js';
import { Killer } from '../killer.js';
import type { KillOptions } from '../killOptions.js';
import { killPurposes } from '../killPurposes.js';
import type { Print } from '../trial.js';
import { Accounts } from './accounts.js';
import { counterValues } from './counterValues.js';
import { Counting } from './counting.js';
import { SlotCounters } from './slotCounters.js';

const groups = 3;
const clients = 64;
/** Maximum number of slots per move. */
const slotsMax = 4_096;
/** Timeout for the first acknowledgement, and for fetching the plan. */
const answeredMsMax = 30_000;
/** The error of `shards move` if the slots have already arrived at the destination group. */
const arrived = /^raftchart: (?:slot \d+ is|slots \d+ to \d+ are) in \S+ already$/u;

/** Returns a line for each violated guarantee. Data and logs go under `folder`. */
export async function shardsRun(
  options: KillOptions,
  folder: string,
  print: Print,
): Promise<readonly string[]> {
  mkdirSync(folder);
  const { seed, pauseMs } = options;
  const cluster = await KillCluster.create(folder, [], groups);
  const ports = cluster.clientPorts;
  return whileFounded(cluster, async () => {
    const counters = new SlotCounters();
    const acknowledgedMs: number[] = [];
    const counted = () => void acknowledgedMs.push(performance.now());
    const counting = new Counting({ ports, counters, clients, seed, pauseMs, counted });
    const accounts = new Accounts(ports, seed, pauseMs);
    print(`${clients} connections of ioredis count in ${slotCount} slots; seed ${seed}`);
    try {
      await waitFor('an acknowledgement', answeredMsMax, () => acknowledgedMs[0]);
      await moveAll(cluster, options, folder, acknowledgedMs, print);
    } finally {
      await Promise.all([counting.stop(), accounts.stop()]);
    }
    const { done, notDone, unknown } = counters.counts;
    print(`${done} acknowledged, ${notDone} not done, ${unknown} unknown`);
    print(accounts.summary);
    // The process that was killed last may not be listening yet.
    await cluster.caughtUp();
    const broken = [...accounts.broken];
    for (const port of ports) broken.push(...counters.verify(await counterValues(port)));
    return [...new Set(broken)];
  });
}

/** Moves random slot ranges until the time is up. Throws if a move does not complete. */
async function moveAll(
  cluster: KillCluster,
  { seed, changeSeconds }: KillOptions,
  folder: string,
  acknowledgedMs: readonly number[],
  print: Print,
): Promise<void> {
  const { clientPorts } = cluster;
  const killer = new Killer(cluster, seed);
  const endMs = performance.now() + changeSeconds * 1_000;
  let slots = 0;
  try {
    for (let number = 0; performance.now() < endMs; number++) {
      const move = await moveAt(cluster, seed, number);
      const fromMs = performance.now();
      const words = ['shards', 'move', `${move.first}-${move.last}`, move.group];
      const refusals = await giveUntilDone(words, clientPorts, folder, `move${number}`, arrived);
      slots += move.last - move.first + 1;
      const nowMs = performance.now();
      const gap = gapMs(longestGap(acknowledgedMs, fromMs, nowMs));
      const again = refusals.length === 0 ? '' : `  retried ${refusals.length} times`;
      const took = `${((nowMs - fromMs) / 1_000).toFixed(2).padStart(6)} s`;
      print(`${words.join(' ').padEnd(36)}${took}  gap ${gap.toFixed(0).padStart(5)} ms${again}`);
    }
  } finally {
    await killer.stop();
  }
  print(`${killer.kills} kills; ${slots} slots were moved`);
}

/** Picks a random slot range, and a destination group that does not own its first slot. */
async function moveAt(cluster: KillCluster, seed: number, number: number) {
  const drawn = (what: number) => draw(seed, killPurposes.slots, number, what);
  const first = drawn(0) % slotCount;
  const last = Math.min(slotCount - 1, first + (drawn(1) % slotsMax));
  const others = await waitFor('the plan', answeredMsMax, () => groupsWithout(cluster, first));
  return { first, last, group: others[drawn(2) % others.length]! };
}

/**
 * Returns the groups to which the plan does not assign `slot`, according to the first server that
 * responds.
 */
async function groupsWithout(cluster: KillCluster, slot: number): Promise<string[] | undefined> {
  for (const port of cluster.clientPorts) {
    const plan = await groupsAt(port).catch(() => undefined);
    const others = plan?.filter(
      ({ rangesPlanned }) =>
        !rangesPlanned.some(({ first, last }) => first <= slot && slot <= last),
    );
    if (others?.length === groups - 1) return others.map(({ name }) => name);
  }
  return undefined;
}
