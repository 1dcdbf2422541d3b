/** Runs a case: kills the leader of raftchart, then of etcd, under the same adverse condition. */
import { mkdirSync } from 'node:fs';
import { EtcdCluster, etcdVersion } from '../../cluster/etcdServers.js';
import { addAppenders, addEtcdAppenders } from '../appending/addAppenders.js';
import { keys, type Workers } from '../appending/workers.js';
import { whileFounded } from '../killableServers.js';
import { KillCluster } from '../killCluster.js';
import { takeReadings } from '../readings.js';
import { type Print, type Trial, type TrialOptions, trial } from '../trial.js';
import { type Reading, verifyReadings } from '../verifyReadings.js';
import { interruptionLines, interruptionsOf, verifyInterruptions } from './interruptions.js';
import type { Beside, BesideSite, EtcdShare, KillCase } from './killCase.js';
import { etcdClient, redisClient } from './systemClients.js';

interface OwnTrial extends Trial {
  /** A line for each violated data guarantee. */
  readonly broken: readonly string[];
}

/** Returns a line for each violated guarantee. Data and logs go under `folder`. */
export async function caseRun(
  killCase: KillCase,
  options: TrialOptions,
  folder: string,
  print: Print,
): Promise<readonly string[]> {
  mkdirSync(folder);
  print(killCase.what);
  const { broken, ...own } = await ownTrial(killCase, options, folder, print);
  const ownGaps = interruptionsOf(own);
  const share = killCase.etcd();
  const etcd = await etcdTrial(killCase, share, options, folder, print).catch(
    ({ message }: Error) => message,
  );
  const etcdGaps = typeof etcd === 'string' ? undefined : interruptionsOf(etcd);
  for (const line of ['', ...interruptionLines(ownGaps, etcdGaps)]) print(line);
  if (typeof etcd === 'string') print(`No comparison: ${etcd}`);
  else if (share.without !== undefined) print(`etcd ran without this condition: ${share.without}`);
  if (etcdGaps === undefined || share.isUnfair) return broken;
  return [...broken, ...verifyInterruptions(ownGaps, etcdGaps)];
}

async function ownTrial(
  { preload, beside }: KillCase,
  options: TrialOptions,
  folder: string,
  print: Print,
): Promise<OwnTrial> {
  const preloading = preload === undefined ? [] : [`--import=${preload.href}`];
  const cluster = await KillCluster.create(folder, preloading);
  return whileFounded(cluster, async () => {
    const going = await beside?.({ cluster, client: redisClient, folder });
    const append = (workers: Workers) => addAppenders(workers, cluster, options.seed);
    const played = await whileGoing(going, () => trial(cluster, append, options, print));
    const readings = await takeReadings(cluster, [...keys, ...(going?.keys ?? [])]);
    const verifyBeside = ({ by, values }: Reading) =>
      going?.verify(values).map((line) => `${by}: ${line}`) ?? [];
    const broken = [
      ...verifyReadings(played.history.sent, readings.map(tagsOnly)),
      ...readings.flatMap(verifyBeside),
    ];
    return { ...played, broken };
  });
}

/** Runs the trial, then stops the background load. */
async function whileGoing(going: Beside | undefined, play: () => Promise<Trial>): Promise<Trial> {
  try {
    return await play();
  } finally {
    await going?.stop();
  }
}

/** Drops the keys of the background load from a reading. */
function tagsOnly({ by, values }: Reading): Reading {
  return { by, values: new Map([...values].filter(([key]) => keys.includes(key))) };
}

async function etcdTrial(
  { beside }: KillCase,
  share: EtcdShare,
  options: TrialOptions,
  folder: string,
  print: Print,
): Promise<Trial> {
  if (etcdVersion() === undefined) {
    throw new Error('etcd is not installed (Debian: apt-get install etcd-server)');
  }
  const cluster = await EtcdCluster.create(folder, share);
  return whileFounded(cluster, async () => {
    const site: BesideSite = { cluster, client: etcdClient, folder };
    const going = share.without === undefined ? await beside?.(site) : undefined;
    const append = (workers: Workers) => addEtcdAppenders(workers, cluster, options.seed);
    return whileGoing(going, () => trial(cluster, append, options, print));
  });
}
