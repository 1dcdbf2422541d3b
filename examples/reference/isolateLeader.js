/**
 * Isolates the leader and watches the election, with RxJS:
 * `node examples/reference/isolateLeader.js`.
 */
import { fromReducer } from 'raftchart';
import { createTestCluster, isolateServer } from 'raftchart/testing';
import { filter, Subject } from 'rxjs';

const isolated$ = new Subject();
const cluster = createTestCluster({
  stateMachine: fromReducer({ initial: 0, apply: (state) => ({ state, result: state }) }),
  link: isolateServer(isolated$),
});
const oldLeader = await cluster.eventually(() => cluster.leader());
await cluster.advance(1_000);

cluster.rpcs$
  .pipe(filter(({ type, direction }) => type.includes('Vote') && direction === 'inbound'))
  .subscribe(({ atMs, from, to, type, message }) =>
    console.log(`${Math.round(atMs)} ms: ${from} → ${to} ${type}, term ${message.term}`),
  );

console.log(`${oldLeader} leads, and is cut off`);
isolated$.next(oldLeader);
await cluster.eventually(() => ![oldLeader, undefined].includes(cluster.leader()));
console.log(`${cluster.leader()} leads`);
await cluster.stop();
