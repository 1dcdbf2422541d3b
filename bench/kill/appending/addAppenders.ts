/** Creates the workers of a run, each with its own client. */
import { draw } from '../../../sim/chance.js';
import { killPurposes } from '../killPurposes.js';
import { ClerkAppender } from './clerkAppender.js';
import { EtcdAppender } from './etcdAppender.js';
import { RedisAppender } from './redisAppender.js';
import type { RovingOptions } from './rovingAppender.js';
import type { Workers } from './workers.js';

const redisWorkers = 64;
const clerkWorkers = 16;
/** Half of the workers give up on a silent server early; the others wait for its response. */
const answerMsMaxes = [1_000, 10_000];

/** The addresses of the cluster under test. */
export interface AppendingSite {
  /** The cluster name and the Raft addresses, for native clients. */
  readonly name: string;
  readonly addresses: readonly string[];
  /** The client ports of the current members. */
  readonly memberPorts: readonly number[];
}

/** Starts the ioredis and Clerk workers, and returns their description. */
export function addAppenders(workers: Workers, cluster: AppendingSite, seed: number): string {
  for (let worker = 0; worker < redisWorkers; worker++) {
    const options = rovingOptions(cluster, seed, worker);
    workers.add(`r${worker}`, new RedisAppender(options));
  }
  for (let worker = 0; worker < clerkWorkers; worker++) {
    workers.add(`c${worker}`, new ClerkAppender(cluster.name, cluster.addresses));
  }
  return `${redisWorkers} connections of ioredis and ${clerkWorkers} clerks append`;
}

/** Starts the same number of workers against etcd, with the timeouts of the ioredis workers. */
export function addEtcdAppenders(
  workers: Workers,
  cluster: Pick<AppendingSite, 'memberPorts'>,
  seed: number,
): string {
  const count = redisWorkers + clerkWorkers;
  for (let worker = 0; worker < count; worker++) {
    workers.add(`e${worker}`, new EtcdAppender(rovingOptions(cluster, seed, worker)));
  }
  return `${count} connections write to etcd`;
}

function rovingOptions(
  cluster: Pick<AppendingSite, 'memberPorts'>,
  seed: number,
  worker: number,
): RovingOptions {
  let attempts = 0;
  return {
    ports: () => cluster.memberPorts,
    choose: (below) => draw(seed, killPurposes.server, worker, attempts++) % below,
    answerMsMax: answerMsMaxes[worker % answerMsMaxes.length]!,
  };
}
