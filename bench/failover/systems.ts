/** The clusters of the failover benchmark, and the clients that show when their work goes on. */
import { request } from 'node:http';
import { fileURLToPath } from 'node:url';
import { createActor } from 'xstate';
import { connect } from '../../services/replicated/server/client/nodeConnect.js';
import { startWorker } from '../../services/replicated/server/client/nodeWorker.js';
import { EtcdCluster } from '../harness/etcdCluster.js';
import { ioredisClient } from '../harness/ioredisClient.js';
import type { ProcessCluster, ServerIndex } from '../harness/processCluster.js';
import { makeBenchFolder } from '../harness/processes.js';
import { RaftchartCluster } from '../harness/raftchartCluster.js';
import { EtcdClient } from '../kill/appending/etcdClient.js';
import { machines } from './machines.js';
import type { Relays } from './relays.js';

/** The timeout of a request, in ms. It exceeds every pause that the benchmark waits for. */
export const timeoutMs = 20_000;

export interface Clients {
  /** Starts one request of each kind. */
  send(): Promise<unknown>;
  stop(): Promise<void> | void;
}

export interface System {
  readonly cluster: ProcessCluster;
  readonly columns: readonly string[];
  /** Connects the clients for a fault of `victim`. They report each success with its column. */
  connect(victim: ServerIndex, onSuccess: (column: string) => void): Promise<Clients>;
}

async function raftchartBehind(relays: Relays): Promise<RaftchartCluster> {
  const cluster = await RaftchartCluster.create(makeBenchFolder());
  const ports = await relays.open(cluster.addresses.map((it) => Number(it.split(':')[1])));
  cluster.advertisedAddresses = ports.map((port) => `127.0.0.1:${port}`);
  return cluster;
}

/** The writer, the watcher and the worker get only the address of the server that will fail. */
export async function actors(relays: Relays): Promise<System & { cluster: RaftchartCluster }> {
  const cluster = await raftchartBehind(relays);
  cluster.extraArgs = [`--machines=${fileURLToPath(new URL('machines.js', import.meta.url))}`];
  const watchedKeys = { watchers: 'call', messages: 'receiver', 'new activities': 'activity' };
  return {
    cluster,
    columns: ['calls', ...Object.keys(watchedKeys)],
    async connect(victim, onSuccess) {
      const open = () => connect(cluster.advertisedAddresses[victim]!, { timeoutMs });
      const [writing, watching, working] = await Promise.all([open(), open(), open()]);
      const worker = startWorker(machines, working, { log: () => {} });
      await worker.ready;
      const watchers = Object.entries(watchedKeys).map(([column, key]) => {
        const watcher = createActor(machines.actor(watching, 'probe', key));
        let count = 0;
        watcher.subscribe(({ context }) => {
          if ((context?.count ?? 0) <= count) return;
          ({ count } = context);
          onSuccess(column);
        });
        return watcher.start();
      });
      // The probe ignores a request for an activity while it runs one.
      const options = { timeoutMs, rejectUnhandled: false };
      const send = (type: string) =>
        writing.actor('probe', type).execute({ type, to: 'receiver' }, options);
      return {
        send: () =>
          Promise.all([
            send('call').then(() => onSuccess('calls')),
            send('message'),
            send('activity'),
          ]),
        async stop() {
          for (const watcher of watchers) watcher.stop();
          await worker.stop();
          await Promise.all([writing, watching, working].map((client) => client.stop()));
        },
      };
    },
  };
}

/** Redis clients have timeouts of their own for a silent server, so these use the other two. */
export async function store(relays: Relays): Promise<System> {
  const cluster = await raftchartBehind(relays);
  return {
    cluster,
    columns: ['store: SET', 'store: subscribers'],
    async connect(victim, onSuccess) {
      const [first, second] = survivingPorts(cluster, victim);
      const [writer, subscriber] = [ioredisClient(first!), ioredisClient(second!)];
      await subscriber.on('message', () => onSuccess('store: subscribers')).subscribe('probe');
      return {
        send: () =>
          Promise.all([
            writer.set('probe', 'x').then(() => onSuccess('store: SET')),
            writer.publish('probe', 'x'),
          ]),
        stop: () => [writer, subscriber].forEach((client) => client.disconnect()),
      };
    },
  };
}

/** The clients use the surviving servers, as those of the store do. */
export async function etcd(relays: Relays): Promise<System> {
  const cluster = await EtcdCluster.create(makeBenchFolder());
  cluster.advertisedPeerPorts = await relays.open(cluster.advertisedPeerPorts);
  return {
    cluster,
    columns: ['etcd: put', 'etcd: watchers'],
    async connect(victim, onSuccess) {
      const [first, second] = survivingPorts(cluster, victim);
      const writer = await EtcdClient.connect(first!, timeoutMs);
      const watch = request(`http://127.0.0.1:${second}/v3/watch`, { method: 'POST' }, (events) =>
        events.on('data', () => onSuccess('etcd: watchers')).on('error', () => {}),
      );
      watch.on('error', () => {}).end(JSON.stringify({ create_request: { key: btoa('probe') } }));
      return {
        send: () => writer.put('probe', 'x', timeoutMs).then(() => onSuccess('etcd: put')),
        stop() {
          writer.close();
          watch.destroy();
        },
      };
    },
  };
}

function survivingPorts(cluster: ProcessCluster, victim: ServerIndex): number[] {
  return cluster.otherMembers(victim).map((server) => cluster.clientPorts[server]!);
}
