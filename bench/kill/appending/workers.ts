/** Workers that append unique strings (tags), one at a time, and record each outcome. */
import { sleep } from '../../../cli/polling.js';
import { draw } from '../../../sim/random.js';
import type { ProcessCluster } from '../../harness/processCluster.js';
import type { AppendHistory } from '../history.js';
import { randomStreams } from '../randomStreams.js';
import type { Appender, FailoverOptions } from './appender.js';
import { ClerkAppender, EtcdAppender, RedisAppender } from './appender.js';

export const tagKeyCount = 16;

/** How long `stop` waits for appends in flight. */
const drainTimeoutMs = 15_000;

/** The keys to which the workers append their unique strings (tags). */
export const tagKeys = Array.from({ length: tagKeyCount }, (_, i) => `tags:${i}`);

export interface WorkersOptions {
  readonly history: AppendHistory;
  /** The seed for the random choice of the key that each tag is appended to. */
  readonly seed: number;
  /** Delay between a response and the worker's next append. */
  readonly pauseMs: number;
}

export class Workers {
  readonly #options: WorkersOptions;
  readonly #appenders = new Map<string, Appender>();
  readonly #loops: Promise<void>[] = [];
  #isStopped = false;

  constructor(options: WorkersOptions) {
    this.#options = options;
  }

  get names(): readonly string[] {
    return [...this.#appenders.keys()];
  }

  /** Starts a worker. `name` must be unique, because it prefixes the worker's tags. */
  add(name: string, appender: Appender): void {
    this.#appenders.set(name, appender);
    this.#loops.push(this.#appendRepeatedly(name, this.#loops.length, appender));
  }

  /** Waits for the appends in flight, up to a timeout, and closes all connections. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    const loopsEnded = Promise.all(this.#loops);
    await Promise.race([loopsEnded, sleep(drainTimeoutMs)]);
    for (const appender of this.#appenders.values()) appender.close();
    await loopsEnded;
  }

  async #appendRepeatedly(name: string, workerIndex: number, appender: Appender): Promise<void> {
    const { history, seed, pauseMs } = this.#options;
    for (let count = 0; !this.#isStopped && (await appender.whenReady()); count++) {
      const random = draw(seed, randomStreams.key, workerIndex, count);
      const sentTag = history.recordSend(name, tagKeys[random % tagKeyCount]!);
      history.recordOutcome(sentTag, await appender.append(sentTag.key, sentTag.tag));
      if (pauseMs > 0) await sleep(pauseMs);
    }
  }
}

const redisWorkerCount = 64;
const clerkWorkerCount = 16;
/** The workers' response timeouts. Half of the workers use the short one, the rest the long one. */
const responseTimeoutsMs = [1_000, 10_000];

/** A cluster with the name and the Raft addresses that native clients need. */
type NamedCluster = ProcessCluster & { name: string; addresses: readonly string[] };

/** Starts the workers that use ioredis and the native client, and returns a description of them. */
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

/** Starts the same workload as `addAppenders` against etcd, and returns a description of it. */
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
