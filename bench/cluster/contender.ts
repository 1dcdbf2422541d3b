/** The systems that the cluster benchmark compares, behind one interface. */

import { EtcdCluster, etcdCall } from '../harness/etcdCluster.js';
import type { ProcessCluster } from '../harness/processCluster.js';
import { RaftchartCluster } from '../harness/raftchartCluster.js';
import { grpcGenerator } from './grpcLoad.js';
import type { LoadGenerator } from './load.js';
import { RespClient } from './respClient.js';
import { respGenerator } from './respLoad.js';

/** A system under test: a cluster of three durable servers, and its clients. */
export interface Contender {
  readonly name: string;
  readonly cluster: ProcessCluster;
  /** Returns a load generator that speaks the system's protocol over this many connections. */
  generator(connections: number): LoadGenerator;
  connect(port: number): KeyValueClient;
}

/** A client for requests that are not timed, one at a time. */
export interface KeyValueClient {
  /** Resolves when the write is acknowledged. Rejects if it failed or its outcome is unknown. */
  set(key: string, value: string): Promise<unknown>;
  /** A linearizable read. */
  get(key: string): Promise<string | undefined>;
  close(): void;
}

/** The cluster is not started yet. Its data goes under `folder`. */
export async function raftchartContender(folder: string): Promise<Contender> {
  return {
    name: 'raftchart',
    cluster: await RaftchartCluster.create(folder),
    generator: respGenerator,
    connect(port) {
      const client = new RespClient(port);
      return {
        set: (key, value) => client.command('SET', key, value),
        async get(key) {
          const reply = await client.command('GET', key);
          return reply.type === 'bulk' ? new TextDecoder().decode(reply.bytes) : undefined;
        },
        close: () => client.close(),
      };
    },
  };
}

/** The cluster is not started yet. Its data goes under `folder`. */
export async function etcdContender(folder: string): Promise<Contender> {
  return {
    name: 'etcd',
    cluster: await EtcdCluster.create(folder),
    generator: grpcGenerator,
    connect: (port) => ({
      set: (key, value) => etcdCall(port, 'kv/put', { key: btoa(key), value: btoa(value) }),
      async get(key) {
        const request = { key: btoa(key) };
        const { kvs } = await etcdCall<{ kvs?: { value: string }[] }>(port, 'kv/range', request);
        return kvs?.[0] && atob(kvs[0].value);
      },
      close() {},
    }),
  };
}
