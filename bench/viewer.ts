/**
 * Measures what one viewer of the live view costs a cluster of three servers.
 *
 * Under load, rounds with and without a viewer alternate. Their throughputs differ by more than the
 * target from noise alone, so the target applies to a second figure: the CPU time that a viewer
 * adds to an idle cluster, as a share of the CPU time that the servers use under load. The work for
 * a frame does not grow with the load, because a frame holds only counters and states.
 */
import { once } from 'node:events';
import { get, type IncomingMessage } from 'node:http';
import { sleep } from '../cli/polling.js';
import { maxOf, minOf } from '../machines/basics/arrays.js';
import type { Load } from './cluster/closedLoop.js';
import { respGenerator } from './cluster/respLoad.js';
import { preciseCpuSeconds } from './cpuTime.js';
import { serverIndexOf, withCluster } from './harness/processCluster.js';
import { makeBenchFolder } from './harness/processes.js';
import { RaftchartCluster } from './harness/raftchartCluster.js';
import { median } from './percentile.js';
import { formatNumber, type Print, tableLines } from './table.js';

const costPercentMax = 2;
const roundCount = 6;
const roundMs = 2_000;
const warmUpMs = 3_000;
const connections = 64;

interface Round {
  readonly operationsPerSecond: number;
  /** The average number of cores that the three servers used. */
  readonly serverCores: number;
}

export async function run(print: Print): Promise<boolean> {
  if (process.platform !== 'linux') {
    print(`skipped: processor time is read from /proc, which ${process.platform} does not have`);
    return true;
  }
  const cluster = await RaftchartCluster.create(makeBenchFolder());
  await cluster.enableHttp();
  return withCluster(cluster, async () => {
    const leader = serverIndexOf((await cluster.leader()).id);
    // Viewers: none, on the leader (the busiest server), and on a follower (it asks the leader).
    const viewedServers = [undefined, leader, cluster.otherMembers(leader)[0]!];
    const ports = viewedServers.map((server) => cluster.httpPorts[server ?? -1]);
    const load = await respGenerator(connections).open(cluster.clientPorts[leader]!, 'set', 64);
    try {
      const warmUp = () => load.run({ ms: warmUpMs });
      await withViewer(ports[1], () => withViewer(ports[2], warmUp));
      const loaded = await measureInTurn(ports, () => measureRound(cluster, load));
      const idle = await measureInTurn(ports, () => measureRound(cluster, undefined));
      return report(loaded, idle, print);
    } finally {
      load.close();
    }
  });
}

/** Measures with a viewer on each port in rotation. Returns each port's measurements. */
async function measureInTurn(
  ports: readonly (number | undefined)[],
  measure: () => Promise<Round>,
): Promise<Round[][]> {
  const rounds = ports.map((): Round[] => []);
  for (let round = 0; round < roundCount; round++) {
    for (let turn = 0; turn < ports.length; turn++) {
      const index = (round + turn) % ports.length;
      rounds[index]!.push(await withViewer(ports[index], measure));
    }
  }
  return rounds;
}

/** Runs `use` while a viewer reads the stream on `port`, if given. Rejects if no frames arrive. */
async function withViewer<T>(port: number | undefined, use: () => Promise<T>): Promise<T> {
  if (port === undefined) return use();
  const request = get({ host: '127.0.0.1', port, path: '/events' });
  try {
    const [response] = (await once(request, 'response')) as [IncomingMessage];
    let frameCount = 0;
    response.on('data', (chunk) => (frameCount += String(chunk).split('\n\n').length - 1));
    // Leave the cost of connecting out of the measurement.
    await sleep(200);
    const result = await use();
    if (frameCount < roundMs / 500) throw new Error(`the viewer got only ${frameCount} frames`);
    return result;
  } finally {
    request.destroy();
  }
}

async function measureRound({ pids }: RaftchartCluster, load: Load | undefined): Promise<Round> {
  const [startMs, startCpuSeconds] = [performance.now(), preciseCpuSeconds(pids)];
  let operations = 0;
  if (load === undefined) await sleep(roundMs);
  else ({ operations } = await load.run({ ms: roundMs }));
  const seconds = (performance.now() - startMs) / 1_000;
  const serverCores = (preciseCpuSeconds(pids) - startCpuSeconds) / seconds;
  return { operationsPerSecond: operations / seconds, serverCores };
}

function report(loaded: readonly Round[][], idle: readonly Round[][], print: Print): boolean {
  const coresOf = (rounds: readonly Round[]) => median(rounds.map((it) => it.serverCores));
  const costPercents = idle.map(
    (rounds) => (100 * (coresOf(rounds) - coresOf(idle[0]!))) / coresOf(loaded[0]!),
  );
  const rows = ['no viewer', 'viewer of the leader', 'viewer of a follower'].map((name, n) => {
    const rates = loaded[n]!.map((round) => round.operationsPerSecond);
    const figures = [median(rates), minOf(rates), maxOf(rates)];
    const cpuMs = [loaded[n]!, idle[n]!].map((rounds) => 1_000 * coresOf(rounds));
    return [name, ...[...figures, ...cpuMs].map(formatNumber), costPercents[n]!.toFixed(2)];
  });
  print(`SET, ${connections} connections: medians of ${roundCount} rounds of ${roundMs / 1_000} s`);
  const header = ['', 'operations/s', 'min', 'max', 'CPU ms/s', 'idle CPU ms/s', 'cost %'];
  for (const line of tableLines(header, rows)) print(line);
  const isTargetMet = maxOf(costPercents) <= costPercentMax;
  if (!isTargetMet)
    print(`missed: a viewer costs more than ${costPercentMax} % of the servers' CPU time`);
  return isTargetMet;
}
