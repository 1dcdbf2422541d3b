/**
 * RxJS streams carry the RPCs between three servers. This program delays them all, cuts the leader
 * off, and prints the election that follows, in virtual time: `node examples/isolateLeader.js`.
 */
import { fromReducer } from 'raftchart';
import { createTestCluster } from 'raftchart/testing';
import { delay, filter } from 'rxjs';

const isolated = new Set();
const isConnected = ({ from, to }) => !isolated.has(from) && !isolated.has(to);

const cluster = createTestCluster({
  servers: 3,
  stateMachine: fromReducer({ initial: 0, apply: (state) => ({ state, result: state }) }),
  // A link turns the RPCs that one server sends to another into the RPCs that arrive.
  link: (rpcs$) => rpcs$.pipe(delay(5), filter(isConnected)),
});
const oldLeader = await cluster.eventually(() => cluster.leader());
await cluster.advance(1_000);

// `rpcs$` emits each RPC when it is sent (outbound), and again if it arrives (inbound).
cluster.rpcs$
  .pipe(filter(({ type, direction }) => type.includes('Vote') && direction === 'inbound'))
  .subscribe(({ atMs, from, to, type, message }) =>
    console.log(`${Math.round(atMs)} ms: ${from} → ${to} ${type}, term ${message.term}`),
  );

console.log(`${oldLeader} leads, and is cut off`);
isolated.add(oldLeader);
await cluster.eventually(() => ![oldLeader, undefined].includes(cluster.leader()));
console.log(`${cluster.leader()} leads`);
await cluster.stop();
