/**
 * Checks that a contender makes acknowledged writes durable, before anything is timed. A system
 * that acknowledges before fsync would win every comparison. Each check prints its evidence and
 * throws if it is insufficient.
 */

import { flushesBetween, readFlushCounts } from '../diskFlushes.js';
import type { Print } from '../table.js';
import type { Contender } from './contender.js';
import { countSyncedWrites, type Interval, traceSyncs, wallClockOffsetMs } from './syncTrace.js';
import { benchValue } from './workload.js';

const majority = 2;
/** Number of sequential writes whose syncs are traced. */
const tracedWriteCount = 200;
/** Duration of writing before the servers are killed. */
const killDelayMs = 1000;
/** Bounds the writes in case the kill is delayed. */
const writesBeforeKillMax = 10_000;

/**
 * Checks that a majority of the servers syncs between each write's request and its response.
 * Without strace, checks that the disk received at least one flush per write.
 */
export async function checkSyncs(contender: Contender, folder: string, print: Print) {
  const { name, cluster } = contender;
  const trace = await traceSyncs(cluster.pids, folder);
  const flushesBefore = readFlushCounts();
  const writes = await writeSequentially(contender, tracedWriteCount);
  const flushes = flushesBetween(flushesBefore, readFlushCounts());
  if (trace !== undefined) {
    const syncs = await trace.stop();
    const synced = countSyncedWrites(writes, syncs, majority);
    const counts = syncs.map((serverSyncs) => serverSyncs.length).join(', ');
    print(
      `${name}: ${synced} of ${writes.length} acknowledged writes were synced ` +
        `on a majority before the response (strace; syncs per server: ${counts}; flushes of ` +
        `the busiest disk: ${flushes})`,
    );
    assertThat(synced === writes.length, `${name} acknowledged a write before it was durable`);
  } else if (flushesBefore.size > 0) {
    print(
      `${name}: ${flushes} flushes of the busiest disk for ${writes.length} ` +
        'acknowledged writes (/proc/diskstats; strace cannot trace here)',
    );
    assertThat(flushes >= writes.length, `${name}: fewer flushes than acknowledged writes`);
  } else {
    print(`${name}: syncs not counted: neither strace nor /proc/diskstats is available`);
  }
}

/** Kills all servers during writes, and checks that every acknowledged write survives. */
export async function checkCrashRecovery(contender: Contender, print: Print): Promise<void> {
  const { name, cluster } = contender;
  const writer = contender.connect(await cluster.leaderPort());
  const acknowledged: string[] = [];
  let killed: Promise<void> | undefined;
  const timer = setTimeout(() => {
    killed = cluster.killAll();
  }, killDelayMs);
  try {
    while (acknowledged.length < writesBeforeKillMax) {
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
  let survivorCount = 0;
  for (const key of acknowledged) if ((await reader.get(key)) === key) survivorCount++;
  reader.close();
  print(
    `${name}: ${survivorCount} of ${acknowledged.length} acknowledged writes were there after ` +
      'a kill -9 of all three servers',
  );
  assertThat(acknowledged.length > 0, `${name} acknowledged nothing within ${killDelayMs} ms`);
  assertThat(survivorCount === acknowledged.length, `${name} lost acknowledged writes`);
}

async function writeSequentially(contender: Contender, count: number): Promise<Interval[]> {
  const client = contender.connect(await contender.cluster.leaderPort());
  const offsetMs = wallClockOffsetMs();
  const writes: Interval[] = [];
  for (let i = 0; i < count; i++) {
    const beganMs = offsetMs + performance.now();
    await client.set(`sync:${i}`, benchValue);
    writes.push({ startMs: beganMs, endMs: offsetMs + performance.now() });
  }
  client.close();
  return writes;
}

function assertThat(condition: boolean, message: string): void {
  if (!condition) throw new Error(message);
}
