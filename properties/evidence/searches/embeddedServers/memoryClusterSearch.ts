/**
 * The workload of the search `sessions` that uses `createCluster`. Calls and watches are
 * in flight while servers are added, removed and stopped. A majority stays, so no call may fail.
 */
import { delay, firstValueFrom, timer } from 'rxjs';
import { type Cluster, createCluster } from '../../../../actors/cluster.js';
import type { Link } from '../../../../actors/observing/linkOperators.js';
import { assertNothingLingers } from '../../../../testSupport/runs/nodeLeftovers.js';
import { VirtualNode } from '../../../../testSupport/virtualNode/nodeVirtualNode.js';
import { type LedgerCommand, ledger } from './ledger.js';

type LedgerCluster = Cluster<LedgerCommand, number, number, readonly number[]>;

const law = 'Honest Administration';
const ignore = (): void => {};
const stateMachine = () => ledger(ignore, () => ignore);
const slowLink: Link = (rpcs$, { scheduler }) => rpcs$.pipe(delay(2, scheduler));

/** Plays one run. Returns a description of what went wrong, if anything did. */
export function playMemoryCluster(seed: number): Promise<string | undefined> {
  const node = new VirtualNode(seed);
  return node.run(async () => {
    await startWrongly(node);
    const { dice } = node;
    const [servers, link] = [dice.pick([1, 1, 2, 3, 3, 3, 7]), dice.pick([undefined, slowLink])];
    const cluster = await createCluster({ servers, link, stateMachine });
    node.checkEqual(law, 'the role of the leader', cluster.leader()?.status().role, 'leader');
    await useCluster(node, cluster);
  });
}

function startWrongly(node: VirtualNode): Promise<void> {
  const shared = stateMachine();
  const [mistake, message] = node.dice.pick<[object, RegExp]>([
    [{ servers: node.dice.pick([0, 1.5, 8]) }, /from 1 to 7/u],
    [{ stateMachine: () => shared }, /two servers got one object/u],
    [{ link: ignore }, /no Observable/u],
  ]);
  return node.checkRejects(law, createCluster({ servers: 2, stateMachine, ...mistake }), message);
}

async function useCluster(node: VirtualNode, cluster: LedgerCluster): Promise<void> {
  const ids: number[] = [];
  let [endedStreams, rpcCount] = [0, 0];
  cluster.events$.subscribe({ complete: () => endedStreams++ });
  cluster.rpcs$.subscribe({ next: () => rpcCount++, complete: () => endedStreams++ });
  const append = async (id: number): Promise<void> => {
    const { length } = ids;
    const watched = cluster.watch(length);
    await firstValueFrom(timer(node.dice.pick([0, 3, 30]), cluster.scheduler));
    ids[await cluster.execute({ id })] = id;
    node.check((await cluster.query(0)).includes(id), 'Fresh Reads', `a query lacks ${id}`);
    node.check((await watched).length > length, 'Watches Wait', 'a watch ended early');
  };
  for (let round = 0; round < 3; round++) {
    const calls = node.dice.list(1, 4, (n) => append(10 * round + n));
    await Promise.all([...calls, changeMembers(node, cluster, `n${round}`)]);
  }
  await assertNothingLingers(node.clock, () => [cluster]);
  if (cluster.servers.size > 2) await Promise.all([append(99), cluster.leader()?.stop()]);
  node.checkEqual('Exactly Once', 'the ledger', await cluster.query(0), ids);
  const [survivor, ...others] = [...cluster.servers.values()].filter(
    (server) => server.status().role !== 'stopped',
  );
  await Promise.all(others.map((server) => server.stop()));
  const local = await cluster.query(0, { consistency: 'local' });
  node.checkEqual('Equal State', `the ledger of ${survivor!.id}`, local, ids);
  const checkStopped = (call: Promise<unknown>) =>
    node.checkRejects('Clean Stop', call, /^RAFT_STOPPED/u);
  await Promise.all([checkStopped(cluster.watch(ids.length)), cluster.stop()]);
  await checkStopped(cluster.execute({ id: -1 }));
  await checkStopped(cluster.query(0));
  await checkStopped(cluster.changeMembers({ add: ['late'] }));
  node.check(endedStreams === 2, 'Clean Stop', 'a stream has not ended');
  node.check(rpcCount > 0 || others.length === 0, 'True Events', 'no RPC was reported');
}

async function changeMembers(node: VirtualNode, cluster: LedgerCluster, id: string): Promise<void> {
  const before = [...cluster.servers.values()];
  const [add, remove] = [[id], node.dice.subset(0, 1, before).map((server) => server.id)];
  let expected = before.map((server) => server.id);
  const kind = node.dice.pick(['invalid', 'aborted', 'valid', 'valid', 'valid']);
  if (kind === 'invalid')
    await node.checkRejects(law, cluster.changeMembers({ add, remove: ['s9'] }), /REFUSED/u);
  else if (kind === 'aborted') {
    const signal = AbortSignal.abort(new Error('too late'));
    await node.checkRejects(law, cluster.changeMembers({ add }, { signal }), /too late/u);
  } else if (before.length < 7) {
    await cluster.changeMembers({ add, remove });
    expected = [...expected, id].filter((other) => !remove.includes(other));
  }
  node.checkEqual(law, 'the servers', [...cluster.servers.keys()], expected);
}
