/** A counter on three servers that survives the loss of its leader: `node examples/counter.js`. */
import { createCluster, fromReducer } from 'raftchart';

const counter = fromReducer({
  initial: 0,
  apply: (total, amount) => ({ state: total + amount, result: total + amount }),
});

const cluster = await createCluster({ servers: 3, stateMachine: counter });
try {
  console.log(await cluster.execute(41)); // 41: committed on a majority
  await cluster.leader()?.stop(); // any one server may fail
  console.log(await cluster.execute(1)); // 42: applied once, by the new leader
  console.log(await cluster.query()); // 42: a linearizable read
} finally {
  await cluster.stop();
}
