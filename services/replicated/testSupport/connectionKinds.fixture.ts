/** Every kind of connection to replicated machines, for the contract that they share. */
import { createCluster } from '../../../actors/cluster.js';
import { bootstrapServer, createServer } from '../../../actors/server.js';
import { memoryStore } from '../../../actors/store/memoryStore.js';
import { memoryNetwork } from '../../../actors/transport/memoryTransport.js';
import { createTestCluster } from '../../../testing/cluster/createTestCluster.js';
import { eventually } from '../../../testSupport/eventually.js';
import { shardsAt } from '../../platform/sharding/shards/moveShards.js';
import { type ActorConnection, groupsOf } from '../client/followChanges.js';
import type { Replicated } from '../replicate.js';
import { connect } from '../server/client/nodeConnect.js';
import { devServer } from '../server/dev/nodeDevServer.js';
import {
  localServer,
  patient,
  stoppedLater,
  temporaryFolder,
} from '../server/testSupport/localServer.fixture.js';

export interface OpenConnection {
  readonly connection: ActorConnection & { stop(): Promise<void> };
  /** Waits for a promise, in virtual time if the connection has that. */
  readonly settled?: <T>(promise: Promise<T>) => Promise<T>;
}

type Open = (machines: Replicated<any>) => Promise<OpenConnection>;

async function twoGroups(machines: Replicated<any>) {
  const local = await localServer(machines, { groups: 2 });
  await eventually(async () => {
    const statuses = await Promise.all(
      (await groupsOf(local.server)).map((it) => shardsAt<never>(it)),
    );
    const counts = statuses.map(({ owned }) =>
      owned.reduce((sum, { first, last }) => sum + last - first + 1, 0),
    );
    if (counts.join() !== '128,128') throw new Error('the shards are still moving');
  });
  return local;
}

async function development(machines: Replicated<any>) {
  return stoppedLater(await devServer(machines, { folder: temporaryFolder(), port: 0 }));
}

async function connectTo(address: string): Promise<OpenConnection> {
  return { connection: stoppedLater(await connect(address, patient)) };
}

/** Each connection stops when the test ends. */
export const connectionKinds = {
  createCluster: async (stateMachine) => ({
    connection: stoppedLater(await createCluster({ servers: 3, stateMachine })),
  }),
  async createServer(stateMachine) {
    const defer = (run: () => void): void => void setImmediate(run);
    const member = { id: 's1', cluster: 'c', servers: { s1: 's1' }, store: memoryStore({ defer }) };
    await bootstrapServer(member);
    const transport = memoryNetwork({ defer }).transport('s1');
    const connection = stoppedLater(createServer({ ...member, stateMachine, transport }));
    await connection.start();
    return { connection };
  },
  async createTestCluster(stateMachine) {
    const connection = stoppedLater(createTestCluster({ stateMachine, seed: 1 }));
    return { connection, settled: (promise) => connection.settled(promise) };
  },
  serveMachines: async (machines) => ({ connection: (await localServer(machines)).server }),
  'serveMachines with two groups': async (machines) => ({
    connection: (await twoGroups(machines)).server,
  }),
  connect: async (machines) => connectTo((await localServer(machines)).address),
  'connect with two groups': async (machines) => connectTo((await twoGroups(machines)).address),
  devServer: async (machines) => ({ connection: await development(machines) }),
  'connect to devServer': async (machines) => connectTo((await development(machines)).url!),
} satisfies Record<string, Open>;
