/**
 * Compares three raftchart servers with one `redis-server` that syncs every write, on this machine
 * and the same disk. Both run the same loads in alternating rounds, and the median round counts.
 */
import { execFile, spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { sendRedisCommands } from '../../cli/cluster/client/redisClient.js';
import { freePorts } from '../../cli/freePorts.js';
import { sleep } from '../../cli/polling.js';
import { processCpuSeconds } from '../cpuTime.js';
import { withCluster } from '../harness/processCluster.js';
import { makeBenchFolder, spawnLogged } from '../harness/processes.js';
import { RaftchartCluster } from '../harness/raftchartCluster.js';
import { formatNumber, type Print, tableLines } from '../table.js';
import { runJobs } from './bullmqLoad.js';

interface Load {
  readonly label: string;
  readonly count: number;
  /** Runs one round, and returns the operations per second. */
  readonly run: (port: number, count: number) => Promise<number>;
  /** The minimum throughput, as a ratio to that of Redis or to that of raftchart's own SET. */
  readonly target: readonly [ratioMin: number, baseline: 'Redis' | 'own SET'];
}

interface System {
  readonly port: () => Promise<number>;
  readonly pids: readonly number[];
}

interface Round {
  readonly perSecond: number;
  /** Processor time of all servers for one operation, in microseconds. */
  readonly cpuUs: number;
}

const roundCount = 3;
const connectionCount = 50;
const keyCount = 100_000;

const redisBenchmark =
  (test: string, pipelineLength = 1): Load['run'] =>
  async (port, count) => {
    const options = {
      p: port,
      c: connectionCount,
      n: count,
      P: pipelineLength,
      r: keyCount,
      t: test,
    };
    const args = Object.entries(options).flatMap(([name, value]) => [`-${name}`, String(value)]);
    const { stdout } = await promisify(execFile)('redis-benchmark', [...args, '--csv']);
    const perSecond = Number(/^"[^"]+","([\d.]+)"/mu.exec(stdout)?.[1]);
    if (Number.isNaN(perSecond)) throw new Error(`redis-benchmark printed no result: ${stdout}`);
    return perSecond;
  };

/** The loads, in the order in which they run. GET runs after the SETs, so that its keys exist. */
const loads: readonly Load[] = [
  { label: 'SET', count: 100_000, run: redisBenchmark('set'), target: [0.6, 'Redis'] },
  {
    label: 'SET, pipelines of 16',
    count: 500_000,
    run: redisBenchmark('set', 16),
    target: [0.35, 'Redis'],
  },
  { label: 'GET', count: 200_000, run: redisBenchmark('get'), target: [0.6, 'Redis'] },
  { label: 'LPUSH', count: 100_000, run: redisBenchmark('lpush'), target: [0.8, 'own SET'] },
  { label: 'HSET', count: 100_000, run: redisBenchmark('hset'), target: [0.8, 'own SET'] },
  { label: 'ZADD', count: 100_000, run: redisBenchmark('zadd'), target: [0.8, 'own SET'] },
  { label: 'BullMQ jobs, concurrency 50', count: 10_000, run: runJobs, target: [0.35, 'Redis'] },
];

/** Runs the benchmark. `setCount` is the number of SETs per round; other loads scale with it. */
export async function run(print: Print, setCount = loads[0]!.count): Promise<boolean> {
  const versions = ['redis-server', 'redis-benchmark'].map((name) =>
    spawnSync(name, ['--version']),
  );
  if (process.platform !== 'linux' || versions.some(({ error }) => error !== undefined)) {
    print('skipped: this needs Linux, redis-server and redis-benchmark');
    return true;
  }
  print(`Redis ${/v=(\S+)/u.exec(String(versions[0]!.stdout))?.[1]}, node ${process.version}`);
  const folder = makeBenchFolder();
  const cluster = await RaftchartCluster.create(folder);
  const [port = 0] = await freePorts(1);
  const settings = {
    port,
    bind: '127.0.0.1',
    dir: folder,
    save: '',
    appendonly: 'yes',
    appendfsync: 'always',
  };
  const args = Object.entries(settings).flatMap(([name, value]) => [`--${name}`, String(value)]);
  const redis = spawnLogged(['redis-server', ...args], join(folder, 'redis.log'));
  try {
    return await withCluster(cluster, async () => {
      while (!(await isServing(port))) {
        redis.assertRunning();
        await sleep(50);
      }
      const subject = { port: () => cluster.leaderPort(), pids: cluster.pids };
      const baseline = { port: () => Promise.resolve(port), pids: [redis.pid!] };
      return compare([subject, baseline], setCount / loads[0]!.count, print);
    });
  } finally {
    // Stop Redis's child process that rewrites the log, or it would outlive the kill and add files.
    const stopRewrite = ['CONFIG', 'SET', 'appendonly', 'no'];
    await sendRedisCommands({ host: '127.0.0.1', port }, [stopRewrite]).catch(() => {});
    await redis.kill();
  }
}

const isServing = (port: number): Promise<boolean> =>
  sendRedisCommands({ host: '127.0.0.1', port }, [['PING']]).then(
    () => true,
    () => false,
  );

async function compare(systems: readonly System[], scale: number, print: Print): Promise<boolean> {
  const rows: string[][] = [];
  let ownSetPerSecond: number | undefined;
  for (const load of loads) {
    const [raftchartRound, redisRound] = await measure(
      systems,
      load,
      Math.ceil(load.count * scale),
    );
    ownSetPerSecond ??= raftchartRound!.perSecond;
    const [ratioMin, baseline] = load.target;
    const ratio =
      raftchartRound!.perSecond / (baseline === 'Redis' ? redisRound!.perSecond : ownSetPerSecond);
    rows.push([
      load.label,
      ...[
        raftchartRound!.perSecond,
        redisRound!.perSecond,
        raftchartRound!.cpuUs,
        redisRound!.cpuUs,
      ].map(formatNumber),
      ratio.toFixed(2),
      baseline,
      ratioMin.toFixed(2),
      ratio >= ratioMin ? 'met' : 'missed',
    ]);
  }
  const header = [
    '',
    'raftchart/s',
    'Redis/s',
    'CPU µs',
    'Redis CPU µs',
    'ratio',
    'to',
    'at least',
    '',
  ];
  for (const line of tableLines(header, rows)) print(line);
  return rows.every((row) => row.at(-1) === 'met');
}

/** Warms up each system with a short round, and then returns each system's median round. */
async function measure(systems: readonly System[], load: Load, count: number): Promise<Round[]> {
  for (const { port } of systems) await load.run(await port(), Math.ceil(count / 4));
  const rounds = systems.map((): Round[] => []);
  for (let round = 0; round < roundCount; round++) {
    for (const [index, { port, pids }] of systems.entries()) {
      const clientPort = await port();
      const cpuSecondsBefore = processCpuSeconds(pids);
      const perSecond = await load.run(clientPort, count);
      const cpuUs = ((processCpuSeconds(pids) - cpuSecondsBefore) * 1e6) / count;
      rounds[index]!.push({ perSecond, cpuUs });
    }
  }
  return rounds.map(
    (systemRounds) => systemRounds.toSorted((a, b) => a.perSecond - b.perSecond)[roundCount >> 1]!,
  );
}
