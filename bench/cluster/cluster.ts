/**
 * Compares raftchart with etcd: durable replicated writes and linearizable reads, three servers
 * each, on this machine and the same disk. Both must first pass the durability checks, since a
 * system that acknowledges before fsync would win every comparison. Then they run the same
 * workloads in alternating rounds. All targets are ratios within one run.
 */
import assert from 'node:assert';
import { sleep } from '../../cli/polling.js';
import { maxOf } from '../../machines/basics/arrays.js';
import { processCpuSeconds, residentBytes } from '../cpuTime.js';
import { etcdVersion } from '../harness/etcdCluster.js';
import { makeBenchFolder } from '../harness/processes.js';
import { formatNumber, type Print, tableLines } from '../table.js';
import { runAndClose } from './closedLoop.js';
import {
  type Comparison,
  type Contender,
  compareWithTarget,
  etcdContender,
  measureAlternately,
  type RatioTarget,
  raftchartContender,
  workloadLabel,
} from './measurement.js';
import {
  countSyncedWrites,
  flushesBetween,
  type Interval,
  readFlushCounts,
  traceSyncs,
  wallClockOffsetMs,
} from './syncTrace.js';
import { benchKeyCount, benchValue } from './workload.js';

const targets: readonly RatioTarget[] = [
  { kind: 'set', connections: 64, outstanding: 64, ratioMin: 1 },
  { kind: 'get', connections: 64, outstanding: 64, ratioMin: 1 },
  { kind: 'set', connections: 1, outstanding: 64, ratioMin: 2 },
  { kind: 'get', connections: 1, outstanding: 64, ratioMin: 2 },
  { kind: 'set', connections: 1, outstanding: 1, ratioMin: 1.2, latencyRatioMax: 0.6 },
  { kind: 'get', connections: 1, outstanding: 1, ratioMin: 1.2 },
];
/** The ratios of single calls are aims, for which the benchmark does not fail. */
const isAim = ({ outstanding }: RatioTarget): boolean => outstanding === 1;
const idleMs = 3000;
const idleMegabytesMax = 120;
/** If other processes use more cores than this, the comparison of the two systems is unreliable. */
const backgroundCoresMax = 0.3;

/** Returns whether all targets were met. Throws if a system is not durable or a request fails. */
export async function run(print: Print): Promise<boolean> {
  if (process.platform !== 'linux') {
    print(`skipped: processor time is read from /proc, which ${process.platform} does not have`);
    return true;
  }
  const version = etcdVersion();
  if (version === undefined) {
    print('skipped: there is no etcd to compare with (Debian: apt-get install etcd-server)');
    return true;
  }
  print(`etcd ${version}, node ${process.version}`);
  const folder = makeBenchFolder();
  const [subject, baseline] = [await raftchartContender(folder), await etcdContender(folder)];
  const missedTargets = await compareContenders(subject, baseline, folder, print);
  for (const line of missedTargets) print(line);
  return missedTargets.length === 0;
}

/** Runs all workloads on both systems. Returns a message for each performance target missed. */
async function compareContenders(
  subject: Contender,
  baseline: Contender,
  folder: string,
  print: Print,
): Promise<string[]> {
  const contenders = [subject, baseline];
  try {
    const idleMegabytes = await prepareContender(subject, folder, print);
    await prepareContender(baseline, folder, print);
    const comparisons: Comparison[] = [];
    let otherCores = 0;
    for (const target of targets) {
      const [subjectResult, baselineResult] = await measureAlternately(contenders, target, print);
      comparisons.push(compareWithTarget(target, subjectResult!, baselineResult!));
      otherCores = Math.max(otherCores, subjectResult!.otherCores, baselineResult!.otherCores);
    }
    printRatios(subject, baseline, comparisons, print);
    if (otherCores > backgroundCoresMax) {
      print(`Other processes used ${formatNumber(otherCores)} cores: repeat on a quiet machine.`);
    }
    const missedMessages = comparisons
      .filter(({ target }) => !isAim(target))
      .flatMap((ratio) => ratio.missedTargetMessage ?? []);
    if (maxOf(idleMegabytes) < idleMegabytesMax) return missedMessages;
    return [`missed: an idle server takes ${idleMegabytesMax} MB or more`, ...missedMessages];
  } finally {
    for (const contender of contenders) await contender.cluster.killAll();
  }
}

/** Starts a system, checks its durability and writes every key. Returns its idle memory in MB. */
async function prepareContender(contender: Contender, folder: string, print: Print) {
  await contender.cluster.startAll({ bootstrap: true });
  const { pids } = contender.cluster;
  const cpuSecondsBefore = processCpuSeconds(pids);
  await sleep(idleMs);
  const cpuPercent = ((processCpuSeconds(pids) - cpuSecondsBefore) / (idleMs / 1000)) * 100;
  const idleMegabytes = pids.map((pid) => residentBytes(pid) / 1e6);
  print(
    `${contender.name}: idle servers use ${formatNumber(cpuPercent)} % of one processor ` +
      `together, and ${idleMegabytes.map((size) => size.toFixed(0)).join(', ')} MB of memory`,
  );
  await checkSyncs(contender, folder, print);
  await checkCrashRecovery(contender, print);
  const load = await contender.generator(1).open(await contender.cluster.leaderPort(), 'set', 64);
  await runAndClose(load, { operations: benchKeyCount });
  return idleMegabytes;
}

function printRatios(
  subject: Contender,
  baseline: Contender,
  comparisons: readonly Comparison[],
  print: Print,
): void {
  const rows = comparisons.map(
    ({ target, throughputRatio, cpuEfficiencyRatio, latencyRatio, missedTargetMessage }) => [
      workloadLabel(target),
      ...[throughputRatio, cpuEfficiencyRatio, target.ratioMin].map((ratio) => ratio.toFixed(2)),
      latencyRatio.toFixed(2),
      target.latencyRatioMax?.toFixed(2) ?? '',
      missedTargetMessage === undefined ? 'met' : isAim(target) ? 'not reached' : 'missed',
    ],
  );
  const header = ['', 'operations/s', 'per server-CPU-s', 'at least', 'p50', 'at most', ''];
  print('');
  print(`${subject.name} as a multiple of ${baseline.name}`);
  for (const line of tableLines(header, rows)) print(line);
}

const majoritySize = 2;
const tracedWriteCount = 200;
/** How long the crash check writes before it kills the servers. */
const killDelayMs = 1000;
/** Maximum number of writes in the crash check, in case killing the servers is delayed. */
const writesBeforeKillMax = 10_000;

/**
 * Checks that a majority of the servers syncs between each write's request and its response.
 * Without strace, checks that the disk received at least one flush per write.
 */
async function checkSyncs(contender: Contender, folder: string, print: Print) {
  const { name, cluster } = contender;
  const trace = await traceSyncs(cluster.pids, folder);
  const flushesBefore = readFlushCounts();
  const writes = await writeSequentially(contender, tracedWriteCount);
  const flushCount = flushesBetween(flushesBefore, readFlushCounts());
  if (trace !== undefined) {
    const syncs = await trace.stop();
    const syncedWriteCount = countSyncedWrites(writes, syncs, majoritySize);
    const syncCounts = syncs.map((serverSyncs) => serverSyncs.length).join(', ');
    print(
      `${name}: ${syncedWriteCount} of ${writes.length} acknowledged writes were synced ` +
        `on a majority before the response (strace; syncs per server: ${syncCounts}; flushes of ` +
        `the busiest disk: ${flushCount})`,
    );
    assert(
      syncedWriteCount === writes.length,
      `${name} acknowledged a write before it was durable`,
    );
  } else if (flushesBefore.size > 0) {
    print(
      `${name}: ${flushCount} flushes of the busiest disk for ${writes.length} ` +
        'acknowledged writes (/proc/diskstats; strace cannot trace here)',
    );
    assert(flushCount >= writes.length, `${name}: fewer flushes than acknowledged writes`);
  } else {
    print(`${name}: syncs not counted: neither strace nor /proc/diskstats is available`);
  }
}

/** Kills all servers during writes, and checks that every acknowledged write survives. */
async function checkCrashRecovery(contender: Contender, print: Print): Promise<void> {
  const { name, cluster } = contender;
  const writer = contender.connect(await cluster.leaderPort());
  const acknowledgedKeys: string[] = [];
  let killPromise: Promise<void> | undefined;
  const timer = setTimeout(() => {
    killPromise = cluster.killAll();
  }, killDelayMs);
  try {
    while (acknowledgedKeys.length < writesBeforeKillMax) {
      const key = `kill:${acknowledgedKeys.length}`;
      await writer.set(key, key);
      acknowledgedKeys.push(key);
    }
  } catch (error) {
    if (killPromise === undefined) throw error;
  } finally {
    clearTimeout(timer);
    writer.close();
  }
  await (killPromise ?? cluster.killAll());
  await cluster.startAll();
  const reader = contender.connect(await cluster.leaderPort());
  let survivorCount = 0;
  for (const key of acknowledgedKeys) if ((await reader.get(key)) === key) survivorCount++;
  reader.close();
  print(
    `${name}: ${survivorCount} of ${acknowledgedKeys.length} ` +
      'acknowledged writes were there after ' +
      'a kill -9 of all three servers',
  );
  assert(acknowledgedKeys.length > 0, `${name} acknowledged nothing within ${killDelayMs} ms`);
  assert(survivorCount === acknowledgedKeys.length, `${name} lost acknowledged writes`);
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
