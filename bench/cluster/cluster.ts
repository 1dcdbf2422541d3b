/**
 * Compares raftchart with etcd: durable replicated writes and linearizable reads, three servers
 * each, on this machine and the same disk. Both must first pass the durability checks. Then they
 * run the same workloads in alternating rounds. All targets are ratios within one run.
 */

import { sleep } from '../../cli/polling.js';
import { processCpuSeconds, residentBytes } from '../cpuTime.js';
import { etcdVersion } from '../harness/etcdCluster.js';
import { makeBenchFolder } from '../harness/processes.js';
import { formatNumber, type Print, tableLines } from '../table.js';
import { type Contender, etcdContender, raftchartContender } from './contender.js';
import { checkCrashRecovery, checkSyncs } from './durability.js';
import { runAndClose } from './load.js';
import {
  type Comparison,
  compareWithTarget,
  measureAlternately,
  type RatioTarget,
  workloadLabel,
} from './measurement.js';
import { benchKeyCount } from './workload.js';

const targets: readonly RatioTarget[] = [
  { kind: 'set', connections: 64, outstanding: 64, ratioMin: 1 },
  { kind: 'get', connections: 64, outstanding: 64, ratioMin: 1 },
  { kind: 'set', connections: 1, outstanding: 64, ratioMin: 2 },
  { kind: 'get', connections: 1, outstanding: 64, ratioMin: 2 },
  { kind: 'set', connections: 1, outstanding: 1, ratioMin: 1.2 },
  { kind: 'get', connections: 1, outstanding: 1, ratioMin: 1.2 },
];
const idleMs = 3000;
const idleMegabytesMax = 120;
/** If other processes use more cores than this, the ratios are unreliable. */
const otherCoresMax = 0.3;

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

/** Runs all workloads. Returns a line for each target that `subject` misses against `baseline`. */
async function compareContenders(
  subject: Contender,
  baseline: Contender,
  folder: string,
  print: Print,
): Promise<string[]> {
  const contenders = [subject, baseline];
  try {
    const megabytes = await prepareContender(subject, folder, print);
    await prepareContender(baseline, folder, print);
    const ratios: Comparison[] = [];
    let otherCores = 0;
    for (const target of targets) {
      const [subjectResult, baselineResult] = await measureAlternately(contenders, target, print);
      ratios.push(compareWithTarget(target, subjectResult!, baselineResult!));
      otherCores = Math.max(otherCores, subjectResult!.otherCores, baselineResult!.otherCores);
    }
    printRatios(subject, baseline, ratios, print);
    if (otherCores > otherCoresMax) {
      print(`Other processes used ${formatNumber(otherCores)} cores: repeat on a quiet machine.`);
    }
    const missed = ratios.flatMap((ratio) => ratio.missed ?? []);
    if (Math.max(...megabytes) < idleMegabytesMax) return missed;
    return [`missed: an idle server takes ${idleMegabytesMax} MB or more`, ...missed];
  } finally {
    for (const contender of contenders) await contender.cluster.killAll();
  }
}

/** Starts a contender, checks durability and writes every key. Returns idle MB per server. */
async function prepareContender(
  contender: Contender,
  folder: string,
  print: Print,
): Promise<number[]> {
  await contender.cluster.startAll({ bootstrap: true });
  const { pids } = contender.cluster;
  const cpuSecondsBefore = processCpuSeconds(pids);
  await sleep(idleMs);
  const cpuPercent = ((processCpuSeconds(pids) - cpuSecondsBefore) / (idleMs / 1000)) * 100;
  const megabytes = pids.map((pid) => residentBytes(pid) / 1e6);
  print(
    `${contender.name}: idle servers use ${formatNumber(cpuPercent)} % of one processor ` +
      `together, and ${megabytes.map((size) => size.toFixed(0)).join(', ')} MB of memory`,
  );
  await checkSyncs(contender, folder, print);
  await checkCrashRecovery(contender, print);
  const load = await contender.generator(1).open(await contender.cluster.leaderPort(), 'set', 64);
  await runAndClose(load, { operations: benchKeyCount });
  return megabytes;
}

function printRatios(
  subject: Contender,
  baseline: Contender,
  ratios: readonly Comparison[],
  print: Print,
): void {
  const rows = ratios.map(({ target, throughputRatio, cpuEfficiencyRatio, missed }) => [
    workloadLabel(target),
    ...[throughputRatio, cpuEfficiencyRatio, target.ratioMin].map((ratio) => ratio.toFixed(2)),
    missed === undefined ? 'met' : 'missed',
  ]);
  const header = ['', 'operations/s', 'per server-CPU-s', 'at least', ''];
  print('');
  print(`${subject.name} as a multiple of ${baseline.name}`);
  for (const line of tableLines(header, rows)) print(line);
}
