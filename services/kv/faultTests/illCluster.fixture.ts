/** Three servers, each a process of its own, to which the world can be unkind. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import {
  ClusterPoller,
  fetchStatus,
  type ServerStatus,
} from '../../../cli/cluster/clusterPolling.js';
import { freePorts } from '../../../cli/freePorts.js';
import { patienceMs } from '../../../properties/support/eventually.js';
import { IllServer, type Wrapping } from './illServer.fixture.js';

const ids = ['s1', 's2', 's3'] as const;
/** The shortest, ms: a busy machine keeps nobody waiting for so long, and so nobody is elected. */
export const electionTimeoutMs = 1_500;
/** One of the servers. */
export type Id = (typeof ids)[number];

type LeaderStatus = ServerStatus & { readonly id: Id };

/** A client that never sends anything twice, and waits for no connection. */
export function redisClient(port: number): Redis {
  const client = new Redis({
    host: '127.0.0.1',
    port,
    lazyConnect: true,
    enableReadyCheck: false,
    enableOfflineQueue: false,
    autoResendUnfulfilledCommands: false,
    maxRetriesPerRequest: 0,
    retryStrategy: () => null,
    disableClientInfo: true,
  });
  client.on('error', () => {});
  return client;
}

/** One that says again what was not answered, as after an election: for what may be said twice. */
export function patientClient(port: number): Redis {
  const options = { enableReadyCheck: false, disableClientInfo: true, lazyConnect: true };
  const client = new Redis({ host: '127.0.0.1', port, ...options });
  client.on('error', () => {});
  return client;
}

/** The cluster of one file of tests. Whoever has it ends it. */
export class IllCluster {
  readonly ids = ids;
  readonly #root = mkdtempSync(join(tmpdir(), 'raftchart-ill-'));
  readonly #ports: readonly number[];
  readonly #servers = new Map<Id, IllServer>();
  readonly #started: IllServer[] = [];

  /** Founds the cluster; answers when all follow one leader. `start` starts a server. */
  static async found(
    start = (cluster: IllCluster, id: Id): unknown => cluster.start(id, ['--bootstrap']),
  ): Promise<IllCluster> {
    const cluster = new IllCluster(await freePorts(ids.length * 2));
    try {
      for (const id of ids) start(cluster, id);
      await cluster.caughtUp();
      return cluster;
    } catch (error) {
      await cluster.end();
      throw error;
    }
  }

  private constructor(ports: readonly number[]) {
    this.#ports = ports;
  }

  /** Where a server keeps its data, unless it is told otherwise. */
  folder(id: Id): string {
    return join(this.#root, id);
  }

  redisPort(id: Id): number {
    return this.#ports[ids.indexOf(id)]!;
  }

  /** What `serve` is told of a server. A later word of the same name counts instead. */
  words(id: Id, more: readonly string[] = []): string[] {
    const raftPorts = this.#ports.slice(ids.length);
    const servers = ids.map((other, i) => `${other}=127.0.0.1:${raftPorts[i]}`);
    return [
      `--id=${id}`,
      `--servers=${servers.join(',')}`,
      '--cluster=ill',
      `--data=${this.folder(id)}`,
      `--redis=127.0.0.1:${this.redisPort(id)}`,
      `--election-timeout-ms=${electionTimeoutMs}`,
      ...more,
    ];
  }

  /** Starts a server that does not run, told further words, inside `wrapping`. */
  start(id: Id, more: readonly string[] = [], wrapping: Wrapping = []): IllServer {
    const server = new IllServer(this.words(id, more), wrapping);
    this.#servers.set(id, server);
    this.#started.push(server);
    return server;
  }

  /** The process that was started last for a server. */
  server(id: Id): IllServer {
    return this.#servers.get(id)!;
  }

  /** Ends a server at once; answers when it is gone. */
  kill(id: Id): Promise<void> {
    return this.server(id).kill();
  }

  /** A port that nobody listens on at this moment. */
  async freePort(): Promise<number> {
    return (await freePorts(1))[0]!;
  }

  others(id: Id): Id[] {
    return ids.filter((other) => other !== id);
  }

  /** The leader that most servers follow, as soon as there is one among `among`. */
  leader(among: readonly Id[] = ids): Promise<LeaderStatus> {
    return this.#poller(among).leader() as Promise<LeaderStatus>;
  }

  /** Waits until a server wants to lead, and nobody lets it: whenever it is asked, it does so. */
  async standsInVain(id: Id): Promise<void> {
    for (let times = 0; times < 20; ) {
      const status = await fetchStatus(this.redisPort(id));
      times = status?.role === 'preCandidate' ? times + 1 : 0;
    }
  }

  /** Answers the leader when all follow it, and have applied all that was committed. */
  async caughtUp(): Promise<LeaderStatus> {
    try {
      return (await this.#poller(ids).caughtUp()) as LeaderStatus;
    } catch (cause) {
      throw new Error(`not caught up: ${ids.map((id) => this.server(id).stderr).join('')}`, {
        cause,
      });
    }
  }

  /** Whatever has happened: all are well again, run, and have caught up. */
  async recover(): Promise<LeaderStatus> {
    for (const id of ids) {
      const server = this.server(id);
      server.signal('SIGCONT');
      if (!server.isRunning) this.start(id);
      else {
        await server.disk({ type: 'well' });
        await server.suffers({ type: 'clock', shiftMs: 0 });
      }
    }
    return this.caughtUp();
  }

  /**
   * The longest time, ms, for which the machine itself kept one of these servers waiting since this
   * was asked last: beyond an election timeout, there may be elections that nobody has caused here.
   */
  async hinderedMs(of: readonly Id[]): Promise<number> {
    return Math.max(...(await Promise.all(of.map((id) => this.server(id).hinderedMs()))));
  }

  /** The terms in which any of those that were started has led, as far as it was printed. */
  termsLed(): Set<string> {
    const output = this.#started.map(({ stdout }) => stdout).join('');
    return new Set(Array.from(output.matchAll(/: leader in term (\d+)/gu), ([, term]) => term!));
  }

  async end(): Promise<void> {
    await Promise.all([...this.#servers.keys()].map((id) => this.kill(id)));
    rmSync(this.#root, { recursive: true, force: true, maxRetries: 5 });
  }

  /** Polls only `polledIds`, since a request to a suspended server would block. */
  #poller(polledIds: readonly Id[]): ClusterPoller {
    const statusOf = (id: Id) =>
      polledIds.includes(id) ? fetchStatus(this.redisPort(id)) : undefined;
    return new ClusterPoller(() => Promise.all(ids.map(statusOf)), patienceMs);
  }
}
