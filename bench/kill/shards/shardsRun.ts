/** Scenario that keeps moving slots between groups, under load and while processes are killed. */
import type { Redis } from 'ioredis';
import { sleep, waitFor } from '../../../cli/polling.js';
import { pushAll } from '../../../machines/basics/arrays.js';
import { slotCount } from '../../../services/platform/redis/protocol/keySlot.js';
import { rangeContaining } from '../../../services/platform/sharding/shardable/shardRanges.js';
import { draw } from '../../../sim/random.js';
import { withCluster } from '../../harness/processCluster.js';
import { RaftchartCluster } from '../../harness/raftchartCluster.js';
import { fetchShardsReport } from '../../shards/shardedCluster.js';
import type { Print } from '../../table.js';
import { gapMs, longestGap } from '../availabilityGaps.js';
import type { KillOptions } from '../killOptions.js';
import { repeatUnderKills } from '../periodicKiller.js';
import { randomStreams } from '../randomStreams.js';
import { readValues } from '../readFinalValues.js';
import { retryCommand } from '../retryCommand.js';
import { violationLine } from '../verify.js';
import { type ClientWorkload, startClients } from './reconnectingClients.js';
import { counterKeys, counterWorkload, SlotCounters } from './slotCounters.js';

const groupCount = 3;
const readBatchSize = 1_024;
const slotsPerMoveMax = 4_096;
/** Timeout for the first acknowledgement, and for fetching the shard plan. */
const waitTimeoutMs = 30_000;
/** The error of `shards move` if the slots have already arrived at the destination group. */
export const alreadyMovedPattern =
  /^raftchart: (?:slot \d+ is|slots \d+ to \d+ are) in \S+ already$/u;

/** Runs the scenario in `folder`, and returns a message for each violated guarantee. */
export async function runShards(options: KillOptions, folder: string, print: Print) {
  const cluster = await RaftchartCluster.create(folder, [], groupCount);
  const ports = cluster.clientPorts;
  return withCluster(cluster, async () => {
    const counters = new SlotCounters();
    const acknowledgedMs: number[] = [];
    const onAcknowledged = () => void acknowledgedMs.push(performance.now());
    const counting = counterWorkload(counters, options, onAcknowledged);
    const bank = new BankWorkload(options);
    const stopFunctions = [counting, bank].map((workload) => startClients(ports, workload));
    const clientsText = `${counting.clientCount} connections of ioredis`;
    print(`${clientsText} count in ${slotCount} slots; seed ${options.seed}`);
    try {
      await waitFor('an acknowledgement', waitTimeoutMs, () => acknowledgedMs[0]);
      await moveRepeatedly(cluster, options, folder, acknowledgedMs, print);
    } finally {
      await Promise.all(stopFunctions.map((stop) => stop()));
    }
    const { done, notDone, unknown } = counters.counts;
    print(`${done} acknowledged, ${notDone} not done, ${unknown} unknown`);
    print(bank.summary);
    // The process that was killed last may not be listening yet.
    await cluster.waitUntilCaughtUp();
    const violations = [...bank.violations];
    for (const port of ports) {
      const values = await readValues(port, counterKeys, readBatchSize);
      pushAll(violations, counters.verify([...values.values()].map(Number)));
    }
    return [...new Set(violations)];
  });
}

/** Moves random slot ranges until the time is up. Throws if a move does not complete. */
async function moveRepeatedly(
  cluster: RaftchartCluster,
  options: KillOptions,
  folder: string,
  acknowledgedMs: readonly number[],
  print: Print,
): Promise<void> {
  const { clientPorts } = cluster;
  let movedSlots = 0;
  const killCount = await repeatUnderKills(cluster, options, async (moveIndex) => {
    const move = await pickMove(cluster, options.seed, moveIndex);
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
  });
  print(`${killCount} kills; ${movedSlots} slots were moved`);
}

/** Picks a random slot range, and a destination group that does not own its first slot. */
async function pickMove(cluster: RaftchartCluster, seed: number, moveIndex: number) {
  const random = (drawIndex: number) => draw(seed, randomStreams.slots, moveIndex, drawIndex);
  const first = random(0) % slotCount;
  const last = Math.min(slotCount - 1, first + (random(1) % slotsPerMoveMax));
  const candidates = await waitFor('the plan', waitTimeoutMs, () =>
    groupsNotOwning(cluster, first),
  );
  return { first, last, group: candidates[random(2) % candidates.length]! };
}

/** Returns the groups that do not own `slot`, according to the first server that responds. */
async function groupsNotOwning(cluster: RaftchartCluster, slot: number) {
  for (const port of cluster.clientPorts) {
    const report = await fetchShardsReport(port).catch(() => undefined);
    const candidates = report?.groups.filter(
      (group) => !rangeContaining(group.rangesPlanned, slot),
    );
    if (candidates?.length === groupCount - 1) return candidates.map(({ name }) => name);
  }
  return undefined;
}

const accounts: readonly string[] = Array.from({ length: 24 }, (_, i) => `account:${i}`);
const senderCount = 12;
const readerCount = 4;

/** The bank workload: transfers between accounts in all groups must never change the total. */
class BankWorkload implements ClientWorkload {
  readonly clientCount = senderCount + readerCount;
  readonly #options: KillOptions;
  readonly #wrongTotals: string[] = [];
  #transferCount = 0;
  #readCount = 0;

  constructor(options: KillOptions) {
    this.#options = options;
  }

  get summary(): string {
    const reads = `${this.#readCount} reads of all of them`;
    return `${this.#transferCount} transfers between accounts, ${reads}`;
  }

  /** A message about the reads that found a wrong total balance, if any did. */
  get violations(): readonly string[] {
    return this.#wrongTotals.length === 0
      ? []
      : [violationLine('all or nothing', this.#wrongTotals)];
  }

  drawServer(client: number, connection: number): number {
    return draw(this.#options.seed, randomStreams.account, client, connection, 0);
  }

  async send(redis: Redis, client: number, connection: number, request: number): Promise<void> {
    const { seed, pauseMs } = this.#options;
    const random = draw(seed, randomStreams.account, client, connection, request + 1);
    await (client < senderCount ? this.#transfer(redis, random) : this.#readTotal(redis));
    await sleep(pauseMs);
  }

  async #transfer(redis: Redis, random: number): Promise<void> {
    const from = accounts[random % accounts.length]!;
    const to = accounts[(random + 1 + ((random >>> 8) % (accounts.length - 1))) % accounts.length]!;
    const amount = 1 + ((random >>> 16) % 100);
    const results = await redis.multi().decrby(from, amount).incrby(to, amount).exec();
    const failedResult = results?.find(([error]) => error !== null);
    if (failedResult !== undefined) throw failedResult[0]!;
    this.#transferCount++;
  }

  async #readTotal(redis: Redis): Promise<void> {
    const balances = (await redis.mget(...accounts)).map(Number);
    this.#readCount++;
    const sum = balances.reduce((total, balance) => total + balance, 0);
    if (sum !== 0) this.#wrongTotals.push(`the sum is ${sum} instead of 0`);
  }
}
