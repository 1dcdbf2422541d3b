/**
 * Benchmarks replicated actors on three server processes with durable folders. The load comes from
 * the leader's process, as in an app that embeds its server, and from a client in a fourth process.
 *
 * The same run measures a plain `createActor` that commits each snapshot to SQLite with full sync,
 * on the same disk. History is off, except in the rows that show its cost. If the environment
 * variable BASELINE names a built checkout of release 0.3.0, it measures that release too.
 */
import { once } from 'node:events';
import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { freePorts } from '../../cli/freePorts.js';
import { ManagedProcess } from '../../cli/managedProcess.js';
import { waitFor } from '../../cli/polling.js';
import { nodeOptions } from '../../services/kv/process/nodeProcessFlags.js';
import { processCpuSeconds } from '../cpuTime.js';
import { makeBenchFolder } from '../harness/processes.js';
import { formatNumber, type Print, tableLines } from '../table.js';
import { eventsInFlight, type LoadKind } from './eventLoad.js';
import type { ProcessMethods, ProcessOptions } from './instancesProcess.js';
import { installSqlite } from './sqlite.js';

const thisCheckout = fileURLToPath(new URL('../../..', import.meta.url));
const processPath = fileURLToPath(new URL('instancesProcess.js', import.meta.url));

const warmUpMs = 2_000;
const measureMs = 4_000;
const defaultIdleInstances = 50_000;
const targets = { overBaseline: 0.95, overSqlite: 5, burstShare: 0.5, idleBytes: 2_000 } as const;

const sources = ['leader', 'client'] as const;
const loadNames: Readonly<Record<LoadKind, string>> = {
  concurrent: `execute, ${eventsInFlight} in flight`,
  bursts: 'bursts of send',
  sequential: 'execute, one at a time',
};

interface Rate {
  readonly perSecond: number;
  /** CPU time per event, summed over all processes, in µs. */
  readonly cpuMicros: number;
}

/** The measured event rates of one release, keyed by the load's origin and kind. */
type Rates = Map<`${(typeof sources)[number]} ${LoadKind}`, Rate>;

type Methods = Required<ProcessMethods>;

/** A child process that runs `instancesProcess.ts`. It exits when the benchmark does. */
class BenchProcess {
  readonly process: ManagedProcess;
  readonly ready: Promise<unknown>;

  constructor(options: ProcessOptions) {
    const commandLine = [process.execPath, ...nodeOptions, processPath, JSON.stringify(options)];
    const env = { ...process.env, NODE_ENV: 'production' };
    this.process = new ManagedProcess(commandLine, { env, ipc: true });
    this.ready = this.#response();
  }

  call<K extends keyof Methods>(name: K, ...args: Parameters<Methods[K]>) {
    this.process.child.send([name, ...args]);
    return this.#response() as Promise<Awaited<ReturnType<Methods[K]>>>;
  }

  async #response(): Promise<unknown> {
    const { child, ended } = this.process;
    const message = await Promise.race([once(child, 'message'), ended]);
    this.process.assertRunning();
    return (message as [{ readonly value: unknown }])[0].value;
  }
}

export async function run(print: Print, idleInstances = defaultIdleInstances): Promise<boolean> {
  const { BASELINE: baselineCheckout } = process.env;
  const sqlite = await measureSqlite(print);
  const { rates, idleBytes } = await withCluster(thisCheckout, async (cluster) => ({
    // Measure memory before the load. Compacting the load's log entries would distort the result.
    idleBytes: await measureIdleBytes(cluster, idleInstances),
    rates: await measureRates(cluster, ['concurrent', 'bursts', 'sequential']),
  }));
  const withHistory = await withCluster(
    thisCheckout,
    (item) => measureRates(item, ['concurrent']),
    true,
  );
  const baseline = baselineCheckout
    ? await withCluster(resolve(baselineCheckout), (item) => measureRates(item, ['concurrent']))
    : undefined;

  const rowOf = (loadName: string, from: string, { perSecond, cpuMicros }: Rate) => [
    loadName,
    from,
    formatNumber(perSecond),
    formatNumber(cpuMicros),
  ];
  const rowsOf = (prefix: string, measuredRates: Rates = new Map()) =>
    Array.from(measuredRates, ([name, rate]) => {
      const [from, kind] = name.split(' ');
      return rowOf(prefix + loadNames[kind as LoadKind], from!, rate);
    });
  const header = ['load', 'from', 'events/s', 'µs of CPU per event, all processes'];
  const rows = [
    ...rowsOf('', rates),
    ...rowsOf('with history: ', withHistory),
    ...rowsOf('0.3.0: ', baseline),
    rowOf('createActor and SQLite', 'one process', sqlite),
  ];
  for (const line of tableLines(header, rows)) print(`  ${line}`);

  const checks = sources.flatMap((from) => {
    const { perSecond } = rates.get(`${from} concurrent`)!;
    const burstShare = rates.get(`${from} bursts`)!.perSecond / perSecond;
    const baselineRate = baseline?.get(`${from} concurrent`)!.perSecond;
    return [
      checkMinimum(`${from}, times SQLite`, perSecond / sqlite.perSecond, targets.overSqlite),
      checkMinimum(`${from}, send over execute`, burstShare, targets.burstShare),
      ...(baselineRate
        ? [checkMinimum(`${from}, times 0.3.0`, perSecond / baselineRate, targets.overBaseline)]
        : []),
    ];
  });
  checks.push({
    row: ['bytes per idle instance and server', formatNumber(idleBytes), `<${targets.idleBytes}`],
    isMet: idleBytes <= targets.idleBytes,
  });
  for (const from of sources) {
    const [off, on] = [rates, withHistory].map((item) => item.get(`${from} concurrent`)!.cpuMicros);
    print(`  History adds ${formatNumber(100 * (on! / off! - 1))} % of CPU time from the ${from}.`);
  }
  print('');
  const verdicts = checks.map(({ row, isMet }) => [...row, isMet ? 'met' : 'MISSED']);
  for (const line of tableLines(['target', 'measured', 'limit', ''], verdicts)) print(`  ${line}`);
  if (baseline === undefined)
    print('  To compare with 0.3.0, set BASELINE to a built checkout of commit a9ad82e.');
  return checks.every(({ isMet }) => isMet);
}

function checkMinimum(name: string, value: number, min: number) {
  return { row: [name, formatNumber(value), `≥${min}`], isMet: value >= min };
}

async function measureSqlite(print: Print): Promise<Rate> {
  const folder = makeBenchFolder();
  installSqlite(folder, print);
  const sqlite = new BenchProcess({ role: 'sqlite', checkout: thisCheckout, folder, servers: {} });
  try {
    await sqlite.ready;
    return await measureRate(sqlite, 'sequential', [sqlite]);
  } finally {
    await sqlite.process.kill();
  }
}

interface BenchCluster {
  readonly leader: BenchProcess;
  readonly client: BenchProcess;
  readonly processes: readonly BenchProcess[];
}

async function withCluster<T>(
  checkout: string,
  use: (cluster: BenchCluster) => Promise<T>,
  hasHistory = false,
) {
  const folder = makeBenchFolder();
  const ports = await freePorts(3);
  const servers = Object.fromEntries(ports.map((port, n) => [`s${n + 1}`, `127.0.0.1:${port}`]));
  const start = (role: string) => new BenchProcess({ role, checkout, folder, servers, hasHistory });
  const [members, client] = [Object.keys(servers).map(start), start('client')];
  const processes = [...members, client];
  try {
    await Promise.all(processes.map(({ ready }) => ready));
    const leader = await waitFor('a leader', 30_000, async () => {
      const leaderFlags = await Promise.all(members.map((member) => member.call('isLeader')));
      return members[leaderFlags.indexOf(true)];
    });
    return await use({ leader, client, processes });
  } finally {
    await Promise.all(processes.map((item) => item.process.kill()));
  }
}

async function measureRates(cluster: BenchCluster, kinds: readonly LoadKind[]): Promise<Rates> {
  const rates: Rates = new Map();
  for (const from of sources) {
    for (const kind of kinds)
      rates.set(`${from} ${kind}`, await measureRate(cluster[from], kind, cluster.processes));
  }
  return rates;
}

async function measureRate(
  source: BenchProcess,
  kind: LoadKind,
  processes: readonly BenchProcess[],
): Promise<Rate> {
  const cpuSeconds = () => processCpuSeconds(processes.map((item) => item.process.pid!));
  await source.call('load', kind, kind === 'concurrent' ? warmUpMs : warmUpMs / 4);
  const secondsBefore = cpuSeconds();
  const { events, ms } = await source.call('load', kind, measureMs);
  const cpuMicros = ((cpuSeconds() - secondsBefore) * 1e6) / events;
  return { perSecond: (events * 1_000) / ms, cpuMicros };
}

/** Returns the bytes of leader memory per idle instance, including the instance's log entry. */
async function measureIdleBytes({ leader, client }: BenchCluster, count: number): Promise<number> {
  const bytesBefore = await leader.call('liveBytes');
  await client.call('create', count);
  return ((await leader.call('liveBytes')) - bytesBefore) / count;
}
