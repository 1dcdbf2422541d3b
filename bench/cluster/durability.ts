/**
 * Checks that a contender makes acknowledged writes durable, before anything is timed. A system
 * that acknowledges before fsync would win every comparison. Each check prints its evidence and
 * throws if it is insufficient.
 */

import { diskFlushes, flushesBetween } from '../diskFlushes.js';
import type { Contender } from './contender.js';
import { type Interval, syncedWrites, wallClockOffsetMs } from './interval.js';
import { traceSyncs } from './syncTrace.js';
import { value } from './workload.js';

type Print = (line: string) => void;

const majority = 2;
/** Number of sequential writes whose syncs are traced. */
const countedWrites = 200;
/** Duration of writing before the servers are killed. */
const untilKillMs = 1000;
/** Bounds the writes in case the kill is delayed. */
const killedWritesMax = 10_000;

/**
 * Checks that a majority of the servers syncs between each write's request and its response.
 * Without strace, checks that the disk received at least one flush per write.
 */
export async function showSyncs(contender: Contender, folder: string, print: Print): Promise<void> {
  const trace = await traceSyncs(contender.cluster.pids, folder);
  const flushesBefore = diskFlushes();
  const writes = await writeInTurn(contender, countedWrites);
  const flushes = flushesBetween(flushesBefore, diskFlushes());
  if (trace !== undefined) {
    const syncs = await trace.stop();
    const synced = syncedWrites(writes, syncs, majority);
    const counts = syncs.map((own) => own.length).join(', ');
    print(
      `${contender.name}: ${synced} of ${writes.length} acknowledged writes were synced ` +
        `on a majority before the response (strace; syncs per server: ${counts}; flushes of ` +
        `the busiest disk: ${flushes})`,
    );
    demand(
      synced === writes.length,
      `${contender.name} acknowledged a write before it was durable`,
    );
  } else if (flushesBefore.size > 0) {
    print(
      `${contender.name}: ${flushes} flushes of the busiest disk for ${writes.length} ` +
        'acknowledged writes (/proc/diskstats; strace cannot trace here)',
    );
    demand(flushes >= writes.length, `${contender.name}: fewer flushes than acknowledged writes`);
  } else {
    print(`${contender.name}: syncs not counted: neither strace nor /proc/diskstats is available`);
  }
}

/**
 * Kills all servers during writes, and checks that every acknowledged write survives the restart.
 */
export async function showKill(contender: Contender, print: Print): Promise<void> {
  const { cluster } = contender;
  const writer = contender.connect(await cluster.leaderPort());
  const acknowledged: string[] = [];
  let killed: Promise<void> | undefined;
  const timer = setTimeout(() => {
    killed = cluster.killAll();
  }, untilKillMs);
  try {
    while (acknowledged.length < killedWritesMax) {
      const key = `kill:${acknowledged.length}`;
      await writer.set(key, key);
      acknowledged.push(key);
    }
  } catch (error) {
    if (killed === undefined) throw error;
  } finally {
    clearTimeout(timer);
    writer.close();
  }
  await (killed ?? cluster.killAll());
  await cluster.startAll();
  const reader = contender.connect(await cluster.leaderPort());
  let found = 0;
  for (const key of acknowledged) if ((await reader.get(key)) === key) found++;
  reader.close();
  print(
    `${contender.name}: ${found} of ${acknowledged.length} acknowledged writes were there after ` +
      'a kill -9 of all three servers',
  );
  demand(
    acknowledged.length > 0,
    `${contender.name} acknowledged nothing within ${untilKillMs} ms`,
  );
  demand(found === acknowledged.length, `${contender.name} lost acknowledged writes`);
}

async function writeInTurn(contender: Contender, count: number): Promise<Interval[]> {
  const client = contender.connect(await contender.cluster.leaderPort());
  const offsetMs = wallClockOffsetMs();
  const writes: Interval[] = [];
  for (let number = 0; number < count; number++) {
    const beganMs = offsetMs + performance.now();
    await client.set(`sync:${number}`, value);
    writes.push({ beganMs, endedMs: offsetMs + performance.now() });
  }
  client.close();
  return writes;
}

function demand(held: boolean, otherwise: string): void {
  if (!held) throw new Error(otherwise);
}
