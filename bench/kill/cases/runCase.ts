/** Runs one kill test case: kills raftchart leaders, then etcd leaders, in an adverse condition. */
import { connect } from 'node:net';
import { maxOf } from '../../../machines/basics/arrays.js';
import { encodeRespCommand, withClient } from '../../cluster/respLoad.js';
import { EtcdCluster, etcdVersion } from '../../harness/etcdCluster.js';
import { withCluster } from '../../harness/processCluster.js';
import { RaftchartCluster } from '../../harness/raftchartCluster.js';
import { type Print, tableLines } from '../../table.js';
import { EtcdClient } from '../appending/etcdClient.js';
import { addAppenders, addEtcdAppenders, tagKeys } from '../appending/workers.js';
import { gapMs, gapsWithin } from '../availabilityGaps.js';
import type { KillOptions } from '../killOptions.js';
import { takeReadings } from '../readFinalValues.js';
import { runTrial, type TrialResult, withCleanup } from '../trial.js';
import { type ValuesReading, verifyReadings } from '../verify.js';
import type { BackgroundContext, EtcdSetup, KillCase, SystemClient } from './killCases.js';

/** Runs one case in `folder`, and returns a message for each violated guarantee. */
export async function runCase(
  killCase: KillCase,
  options: KillOptions,
  folder: string,
  print: Print,
): Promise<readonly string[]> {
  print(killCase.description);
  const raftchart = await runRaftchartTrial(killCase, options, folder, print);
  const { violations } = raftchart;
  const raftchartGaps = interruptionsOf(raftchart);
  const etcdSetup = killCase.etcd();
  const etcd = await runEtcdTrial(killCase, etcdSetup, options, folder, print).catch(
    ({ message }: Error) => message,
  );
  const etcdGaps = typeof etcd === 'string' ? undefined : interruptionsOf(etcd);
  for (const line of ['', ...interruptionLines(raftchartGaps, etcdGaps)]) print(line);
  if (typeof etcd === 'string') print(`No comparison: ${etcd}`);
  else if (etcdSetup.unsupportedReason !== undefined)
    print(`etcd ran without this condition: ${etcdSetup.unsupportedReason}`);
  if (etcdGaps === undefined || etcdSetup.isUnfair) return violations;
  return [...violations, ...verifyInterruptions(raftchartGaps, etcdGaps)];
}

async function runRaftchartTrial(
  { preload, startBackground }: KillCase,
  options: KillOptions,
  folder: string,
  print: Print,
): Promise<TrialResult & { readonly violations: readonly string[] }> {
  const nodeArgs = preload === undefined ? [] : [`--import=${preload.href}`];
  const cluster = await RaftchartCluster.create(folder, nodeArgs);
  return withCluster(cluster, async () => {
    const background = await startBackground?.({ cluster, client: redisClient, folder });
    const result = await withCleanup(
      runTrial(cluster, addAppenders, options, print),
      background?.stop,
    );
    const readings = await takeReadings(cluster, [...tagKeys, ...(background?.keys ?? [])]);
    const verifyBackground = ({ source, values }: ValuesReading) =>
      background?.verify(values).map((line) => `${source}: ${line}`) ?? [];
    const violations = [
      ...verifyReadings(result.history.sent, readings.map(withOnlyTagKeys)),
      ...readings.flatMap(verifyBackground),
    ];
    return { ...result, violations };
  });
}

/** Keeps only the keys that the workers appended to, and drops those of the background load. */
function withOnlyTagKeys({ source, values }: ValuesReading): ValuesReading {
  return { source, values: new Map([...values].filter(([key]) => tagKeys.includes(key))) };
}

async function runEtcdTrial(
  { startBackground }: KillCase,
  etcdSetup: EtcdSetup,
  options: KillOptions,
  folder: string,
  print: Print,
): Promise<TrialResult> {
  if (etcdVersion() === undefined) {
    throw new Error('etcd is not installed (Debian: apt-get install etcd-server)');
  }
  const cluster = await EtcdCluster.create(folder, etcdSetup);
  return withCluster(cluster, async () => {
    const context: BackgroundContext = { cluster, client: etcdClient, folder };
    const background =
      etcdSetup.unsupportedReason === undefined ? await startBackground?.(context) : undefined;
    return withCleanup(runTrial(cluster, addEtcdAppenders, options, print), background?.stop);
  });
}

const responseTimeoutMs = 5_000;

const redisClient: SystemClient = {
  async set(port, key, value) {
    await withClient(port, (client) => client.command('SET', key, value));
  },
  async openSlowReader(port, keys) {
    // Without a data listener, Node stops reading after a few kilobytes.
    const socket = connect({ host: '127.0.0.1', port });
    socket.on('error', () => {});
    for (const key of keys) socket.write(encodeRespCommand('GET', key));
    return { close: () => void socket.destroy() };
  },
};

const etcdClient: SystemClient = {
  async set(port, key, value) {
    const client = await EtcdClient.connect(port, responseTimeoutMs);
    await client.put(key, value, responseTimeoutMs).finally(() => client.close());
  },
  async openSlowReader(port, keys) {
    const client = await EtcdClient.connect(port, responseTimeoutMs);
    for (const key of keys) client.getWithoutReading(key);
    return client;
  },
};

/**
 * Maximum ratio of raftchart's downtime to etcd's. Both systems pick election timeouts at random,
 * up to twice the minimum. Over a few kills, downtimes can thus differ twofold by chance.
 */
const gapRatioMax = 2;

/** The longest gaps of a trial: intervals in which no write was acknowledged. */
export interface Interruptions {
  /** The longest time without an acknowledgement between a leader kill and full recovery. */
  readonly afterKillMs: number;
  /** The longest time without an acknowledgement in the whole trial. */
  readonly overallMs: number;
}

const interruptionTitles = [
  ['afterKillMs', 'after a leader kill'],
  ['overallMs', 'overall'],
] as const;

/** Returns the longest gaps in acknowledgements of a trial whose only faults are leader kills. */
export function interruptionsOf({
  history: { acknowledgedMs },
  gaps,
}: Pick<TrialResult, 'gaps'> & {
  readonly history: { readonly acknowledgedMs: readonly number[] };
}) {
  const gapsAfterKills = gaps.flatMap(({ round: { beganMs, recoveredMs, endedMs } }) =>
    gapsWithin(acknowledgedMs, beganMs, endedMs).filter(({ fromMs }) => fromMs < recoveredMs),
  );
  const firstMs = acknowledgedMs[0] ?? 0;
  const allGaps = gapsWithin(acknowledgedMs, firstMs, gaps.at(-1)?.round.endedMs ?? firstMs);
  return {
    afterKillMs: maxOf([0, ...gapsAfterKills.map(gapMs)]),
    overallMs: maxOf([0, ...allGaps.map(gapMs)]),
  };
}

/** Formats the longest interruptions of both systems side by side. etcd's column may be empty. */
export function interruptionLines(raftchart: Interruptions, etcd?: Interruptions): string[] {
  const rows = interruptionTitles.map(([kind, title]) => [
    title,
    ...[raftchart, etcd].map((system) => system?.[kind].toFixed(0) ?? '-'),
  ]);
  return tableLines(['longest time without an acknowledged write, ms', 'raftchart', 'etcd'], rows);
}

/** Returns a message for each interruption of raftchart that is too long compared with etcd's. */
export function verifyInterruptions(raftchart: Interruptions, etcd: Interruptions): string[] {
  return interruptionTitles.flatMap(([kind, title]) => {
    const [raftchartMs, etcdMs] = [raftchart[kind], etcd[kind]];
    if (raftchartMs <= gapRatioMax * etcdMs) return [];
    return [
      `gaps at most ${gapRatioMax} times as long as in etcd: violated ${title}: ` +
        `${raftchartMs.toFixed(0)} ms, and ${etcdMs.toFixed(0)} ms in etcd`,
    ];
  });
}
