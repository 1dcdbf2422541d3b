/**
 * The whole cluster stops while a timer is pending, restarts from its disks, and then fires the
 * timer: `node examples/order/wholeClusterRestarts.js`.
 */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { bootstrapServer, createServer, memoryNetwork, replicate, systemClock } from 'raftchart';
import { directoryStore } from 'raftchart/node';
import { createActor, waitFor } from 'xstate';
import { orderMachine } from './orderMachine.js';
import { orderTable } from './orderTable.js';

const order = orderMachine({ remindMs: 300, giveUpMs: 900, packMs: 300 });
const machines = replicate({ order });
const cluster = 'shop';
const servers = { s1: 's1', s2: 's2', s3: 's3' };
const ids = Object.keys(servers);

/** Starts all servers in this process, with an in-memory network and one folder each. */
async function startAll(folder) {
  const network = memoryNetwork(systemClock());
  const started = ids.map((id) => {
    const store = directoryStore(path.join(folder, id));
    const transport = network.transport(id);
    return createServer({ id, cluster, servers, stateMachine: machines, transport, store });
  });
  await Promise.all(started.map((server) => server.start()));
  return started;
}

const folder = await mkdtemp(path.join(tmpdir(), 'raftchart-order-'));
try {
  // Bootstrap each server once, before its first start.
  for (const id of ids) {
    await bootstrapServer({ id, cluster, servers, store: directoryStore(path.join(folder, id)) });
  }
  const firstRun = await startAll(folder);
  await machines.actor(firstRun[0], 'order', 'ann').execute({ type: 'place', item: 'tea' });
  await Promise.all(firstRun.map((server) => server.stop()));
  console.log('an order is placed, and all servers have stopped');

  const secondRun = await startAll(folder);
  const ann = createActor(machines.actor(secondRun[0], 'order', 'ann')).start();
  console.log(orderTable([['ann', await waitFor(ann, ({ status }) => status === 'done')]]));
  await Promise.all(secondRun.map((server) => server.stop()));
} finally {
  await rm(folder, { recursive: true, force: true });
}
