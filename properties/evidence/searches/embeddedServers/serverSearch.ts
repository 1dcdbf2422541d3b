/**
 * The workload of the search `sessions` that uses `createServer` and `createClient` as a program
 * does. Requests and administration fall into one tick, and half of them come from listeners. Every
 * outcome is compared with the final ledger. A seed determines a run.
 */
import { internalsOf } from '../../../../actors/server.js';
import { assertNothingLingers } from '../../../../testSupport/runs/nodeLeftovers.js';
import { EmbeddedCluster } from './embeddedCluster.js';
import { drawActions, Operator } from './operatorProgram.js';
import { Requests } from './requestPrograms.js';
import { playSnapshotOutage } from './snapshotOutage.js';

/** Plays one run. Returns a description of what went wrong, if anything did. */
export async function playServers(seed: number): Promise<string | undefined> {
  const cluster = new EmbeddedCluster(seed);
  await cluster.run(() => runPrograms(cluster, seed));
  cluster.check(cluster.openHookCount === 0, 'Clean Stop', 'a hook or a stream has not ended');
  return cluster.violation;
}

async function runPrograms(cluster: EmbeddedCluster, seed: number): Promise<void> {
  await cluster.startFounders();
  const [operator, requests] = [new Operator(cluster), new Requests(cluster)];
  const calls: Promise<void>[] = [];
  const sendRequests = () =>
    cluster.dice.list(1, 8, () => {
      const server = operator.pickMember();
      return calls.push(cluster.callSoon(server, () => requests.send(server)));
    });
  sendRequests();
  // A client learns of new servers only while it is connected.
  await requests.client.query(0);
  for (const action of drawActions(seed)) await operator.perform(action, sendRequests);
  await Promise.all(calls);
  // The timers of aborted calls end meanwhile.
  await cluster.sleep(400);
  await requests.sendBurst();
  await assertNothingLingers(cluster.clock, () => [
    requests.client,
    ...cluster.running.map(internalsOf),
  ]);
  await requests.client.stop();
  const { unappliedBytes } = internalsOf(await operator.settle()).actor;
  cluster.checkEqual('Nothing Lingers', 'the unapplied bytes of the leader', unappliedBytes, 0);
  const local = { consistency: 'local' } as const;
  const ledgers = await Promise.all(cluster.running.map((server) => server.query(0, local)));
  cluster.check(new Set(ledgers.map(String)).size === 1, 'Equal State', 'they have', ledgers);
  requests.checkAgainst(ledgers[0]!);
  if (cluster.options.codec === 'json') await playSnapshotOutage(cluster);
  await Promise.all([...cluster.servers.values()].map((server) => server.stop()));
  await cluster.sleep(1);
  for (const [id, { size }] of cluster.snapshotFaults.openFiles)
    cluster.check(size === 0, 'Clean Stop', `${id} has not closed a snapshot`);
}
