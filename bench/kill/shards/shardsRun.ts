/** Scenario that keeps moving slots between groups, under load and while processes are killed. */

import { mkdirSync } from 'node:fs';
import { waitFor } from '../../../cli/polling.js';
import { slotCount } from '../../../services/kv/store/keySlot.js';
import { draw } from '../../../sim/random.js';
import { withCluster } from '../../harness/processCluster.js';
import { RaftchartCluster } from '../../harness/raftchartCluster.js';
import { fetchGroups } from '../../shards/shardedCluster.js';
import type { Print } from '../../table.js';
import { gapMs, longestGap } from '../gaps.js';
import type { KillOptions } from '../killOptions.js';
import { PeriodicKiller } from '../periodicKiller.js';
import { randomStreams } from '../randomStreams.js';
import { retryCommand } from '../retryCommand.js';
import { Accounts } from './accounts.js';
import { CounterClients, readCounters, SlotCounters } from './slotCounters.js';

const groupCount = 3;
const clientCount = 64;
/** Maximum number of slots per move. */
const slotsMax = 4_096;
/** Timeout for the first acknowledgement, and for fetching the plan. */
const waitTimeoutMs = 30_000;
/** The error of `shards move` if the slots have already arrived at the destination group. */
const alreadyMovedPattern = /^raftchart: (?:slot \d+ is|slots \d+ to \d+ are) in \S+ already$/u;

/** Returns a line for each violated guarantee. Data and logs go under `folder`. */
export async function runShards(options: KillOptions, folder: string, print: Print) {
  mkdirSync(folder);
  const { seed, pauseMs } = options;
  const cluster = await RaftchartCluster.create(folder, [], groupCount);
  const ports = cluster.clientPorts;
  return withCluster(cluster, async () => {
    const counters = new SlotCounters();
    const acknowledgedMs: number[] = [];
    const onAcknowledged = () => void acknowledgedMs.push(performance.now());
    const clientOptions = { ports, counters, clients: clientCount, seed, pauseMs, onAcknowledged };
    const counterClients = new CounterClients(clientOptions);
    const accounts = new Accounts(ports, seed, pauseMs);
    print(`${clientCount} connections of ioredis count in ${slotCount} slots; seed ${seed}`);
    try {
      await waitFor('an acknowledgement', waitTimeoutMs, () => acknowledgedMs[0]);
      await moveRepeatedly(cluster, options, folder, acknowledgedMs, print);
    } finally {
      await Promise.all([counterClients.stop(), accounts.stop()]);
    }
    const { done, notDone, unknown } = counters.counts;
    print(`${done} acknowledged, ${notDone} not done, ${unknown} unknown`);
    print(accounts.summary);
    // The process that was killed last may not be listening yet.
    await cluster.caughtUp();
    const violations = [...accounts.violations];
    for (const port of ports) violations.push(...counters.verify(await readCounters(port)));
    return [...new Set(violations)];
  });
}

/** Moves random slot ranges until the time is up. Throws if a move does not complete. */
async function moveRepeatedly(
  cluster: RaftchartCluster,
  { seed, changeSeconds }: KillOptions,
  folder: string,
  acknowledgedMs: readonly number[],
  print: Print,
): Promise<void> {
  const { clientPorts } = cluster;
  const killer = new PeriodicKiller(cluster, seed);
  const endMs = performance.now() + changeSeconds * 1_000;
  let movedSlots = 0;
  try {
    for (let moveIndex = 0; performance.now() < endMs; moveIndex++) {
      const move = await pickMove(cluster, seed, moveIndex);
      const fromMs = performance.now();
      const args = ['shards', 'move', `${move.first}-${move.last}`, move.group];
      const logName = `move${moveIndex}`;
      const errors = await retryCommand(args, clientPorts, folder, logName, alreadyMovedPattern);
      movedSlots += move.last - move.first + 1;
      const nowMs = performance.now();
      const gap = gapMs(longestGap(acknowledgedMs, fromMs, nowMs));
      const retries = errors.length === 0 ? '' : `  retried ${errors.length} times`;
      const duration = `${((nowMs - fromMs) / 1_000).toFixed(2).padStart(6)} s`;
      print(
        `${args.join(' ').padEnd(36)}${duration}  gap ${gap.toFixed(0).padStart(5)} ms${retries}`,
      );
    }
  } finally {
    await killer.stop();
  }
  print(`${killer.kills} kills; ${movedSlots} slots were moved`);
}

/** Picks a random slot range, and a destination group that does not own its first slot. */
async function pickMove(cluster: RaftchartCluster, seed: number, moveIndex: number) {
  const random = (drawIndex: number) => draw(seed, randomStreams.slots, moveIndex, drawIndex);
  const first = random(0) % slotCount;
  const last = Math.min(slotCount - 1, first + (random(1) % slotsMax));
  const candidates = await waitFor('the plan', waitTimeoutMs, () => groupsWithout(cluster, first));
  return { first, last, group: candidates[random(2) % candidates.length]! };
}

/** Returns the groups not planned to own `slot`, according to the first server that responds. */
async function groupsWithout(cluster: RaftchartCluster, slot: number) {
  for (const port of cluster.clientPorts) {
    const plan = await fetchGroups(port).catch(() => undefined);
    const candidates = plan?.filter(
      ({ rangesPlanned }) =>
        !rangesPlanned.some(({ first, last }) => first <= slot && slot <= last),
    );
    if (candidates?.length === groupCount - 1) return candidates.map(({ name }) => name);
  }
  return undefined;
}
