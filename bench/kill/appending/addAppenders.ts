/** Creates the workers of a run, each with its own client. */

import { draw } from '../../../sim/random.js';
import type { ProcessCluster } from '../../harness/processCluster.js';
import { randomStreams } from '../randomStreams.js';
import type { FailoverOptions } from './appender.js';
import { ClerkAppender } from './clerkAppender.js';
import { EtcdAppender } from './etcdAppender.js';
import { RedisAppender } from './redisAppender.js';
import type { Workers } from './workers.js';

const redisWorkerCount = 64;
const clerkWorkerCount = 16;
/** Half of the workers give up on a silent server early; the others wait for its response. */
const responseTimeoutsMs = [1_000, 10_000];

/** A cluster with the name and the Raft addresses that native clients need. */
type NamedCluster = ProcessCluster & { name: string; addresses: readonly string[] };

/** Starts the ioredis and Clerk workers, and returns their description. */
export function addAppenders(workers: Workers, cluster: NamedCluster, seed: number): string {
  for (let worker = 0; worker < redisWorkerCount; worker++) {
    const options = failoverOptions(cluster, seed, worker);
    workers.add(`r${worker}`, new RedisAppender(options));
  }
  for (let worker = 0; worker < clerkWorkerCount; worker++) {
    workers.add(`c${worker}`, new ClerkAppender(cluster.name, cluster.addresses));
  }
  return `${redisWorkerCount} connections of ioredis and ${clerkWorkerCount} clerks append`;
}

/** Starts the same number of workers against etcd, with the timeouts of the ioredis workers. */
export function addEtcdAppenders(workers: Workers, cluster: ProcessCluster, seed: number): string {
  const count = redisWorkerCount + clerkWorkerCount;
  for (let worker = 0; worker < count; worker++) {
    workers.add(`e${worker}`, new EtcdAppender(failoverOptions(cluster, seed, worker)));
  }
  return `${count} connections write to etcd`;
}

function failoverOptions(cluster: ProcessCluster, seed: number, worker: number): FailoverOptions {
  let attempts = 0;
  return {
    ports: () => cluster.memberPorts,
    choose: (count) => draw(seed, randomStreams.server, worker, attempts++) % count,
    responseTimeoutMs: responseTimeoutsMs[worker % responseTimeoutsMs.length]!,
  };
}
