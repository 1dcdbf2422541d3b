/**
 * Three etcd servers with their default durability: each acknowledged write is synced on a
 * majority.
 */
import type { BenchProcess } from '../benchProcess.js';
import { until } from '../until.js';
import { type Contender, electionMsMax } from './contender.js';
import { EtcdServers, etcdCall } from './etcdServers.js';
import { grpcGenerator } from './grpcLoad.js';

/** Servers that are not started yet, with their data under `folder`. */
export async function etcdCluster(folder: string): Promise<Contender> {
  return new EtcdCluster(await EtcdServers.plan(folder));
}

class EtcdCluster implements Contender {
  readonly name = 'etcd';
  readonly generator = grpcGenerator;
  readonly #planned: EtcdServers;
  #servers: BenchProcess[] = [];
  #leaderPort = 0;

  constructor(planned: EtcdServers) {
    this.#planned = planned;
  }

  async start(): Promise<void> {
    this.#servers = this.#planned.clientPorts.map((_, i) => this.#planned.start(i));
    await this.leaderPort();
  }

  async kill(): Promise<void> {
    await Promise.all(this.#servers.map((server) => server.end('SIGKILL')));
  }

  pids(): number[] {
    return this.#servers.map((server) => server.pid);
  }

  async leaderPort(): Promise<number> {
    this.#leaderPort = await until('a leader of etcd', electionMsMax, () => this.#findLeader());
    return this.#leaderPort;
  }

  async set(key: string, value: string): Promise<void> {
    await etcdCall(this.#leaderPort, 'kv/put', { key: btoa(key), value: btoa(value) });
  }

  async get(key: string): Promise<string | undefined> {
    const answer = await etcdCall(this.#leaderPort, 'kv/range', { key: btoa(key) });
    const stored = (answer as { kvs?: { value: string }[] }).kvs?.[0];
    return stored === undefined ? undefined : atob(stored.value);
  }

  async #findLeader(): Promise<number | undefined> {
    for (const server of this.#servers) server.assertRuns();
    for (const port of this.#planned.clientPorts) {
      const status = await etcdCall(port, 'maintenance/status', {}).catch(() => undefined);
      const { header, leader } = (status ?? {}) as Status;
      if (leader !== undefined && leader === header?.member_id) return port;
    }
    return undefined;
  }
}

interface Status {
  /** The member id of the leader. */
  readonly leader?: string;
  readonly header?: { readonly member_id?: string };
}
