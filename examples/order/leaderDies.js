/**
 * Runs four orders on three servers, and stops the leader while all timers are pending: `node
 * examples/order/leaderDies.js`. Each timer still fires exactly once.
 */
import { createCluster, replicate } from 'raftchart';
import { createActor, waitFor } from 'xstate';
import { orderMachine } from './orderMachine.js';
import { orderTable } from './orderTable.js';

const order = orderMachine({ remindMs: 200, giveUpMs: 5_000, packMs: 200 });
const machines = replicate({ order });
const cluster = await createCluster({ servers: 3, stateMachine: machines });
try {
  const orders = ['ann', 'bob', 'cora', 'dave'].map((key) => {
    const logic = machines.actor(cluster, 'order', key);
    return { key, logic, actor: createActor(logic).start() };
  });
  await Promise.all(orders.map(({ logic }) => logic.start()));
  await Promise.all(orders.map(({ logic }) => logic.execute({ type: 'place', item: 'tea' })));

  const leader = cluster.leader();
  await leader.stop();
  console.log(`leader ${leader.id} has stopped; ${orders.length} orders wait for their timers`);

  // Two customers pay after the reminder; the other two never pay.
  const payments = orders.slice(0, 2).map(async ({ actor, logic }) => {
    await waitFor(actor, (snapshot) => snapshot.matches({ placed: 'reminded' }));
    await logic.execute({ type: 'pay' });
  });
  await Promise.all(payments);
  const snapshots = await Promise.all(orders.map(({ logic }) => logic.result()));
  console.log(orderTable(orders.map(({ key }, i) => [key, snapshots[i]])));
} finally {
  await cluster.stop();
}
