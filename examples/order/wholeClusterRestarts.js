/**
 * The whole cluster stops while a timer is pending, restarts from its disks, and then fires the
 * timer: `node examples/order/wholeClusterRestarts.js`.
 */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { replicate } from 'raftchart';
import { serveMachines } from 'raftchart/node';
import { orderMachine } from './orderMachine.js';
import { orderTable } from './orderTable.js';

const order = orderMachine({ remindMs: 300, giveUpMs: 900, packMs: 300 });
const machines = replicate({ order });
const servers = { s1: '127.0.0.1:7461', s2: '127.0.0.1:7462', s3: '127.0.0.1:7463' };

/** Starts all servers in this process, with one folder each. */
function startAll(folder, { bootstrap }) {
  const start = (id) =>
    serveMachines(machines, { id, servers, folder: path.join(folder, id), bootstrap });
  return Promise.all(Object.keys(servers).map(start));
}

const folder = await mkdtemp(path.join(tmpdir(), 'raftchart-order-'));
try {
  const firstRun = await startAll(folder, { bootstrap: true });
  const placed = machines.actor(firstRun[0], 'order', 'ann');
  await placed.start({ timeoutMs: 60_000 });
  await placed.execute({ type: 'place', item: 'tea' }, { timeoutMs: 60_000 });
  await Promise.all(firstRun.map((server) => server.stop()));
  console.log('an order is placed, and all servers have stopped');

  const secondRun = await startAll(folder, { bootstrap: false });
  const ann = machines.actor(secondRun[0], 'order', 'ann');
  console.log(orderTable([['ann', await ann.result()]]));
  await Promise.all(secondRun.map((server) => server.stop()));
} finally {
  await rm(folder, { recursive: true, force: true });
}
