/** An idle cluster needs snapshots while none can be written, and must recover by itself. */
import { internalsOf } from '../../../../actors/server.js';
import type { EmbeddedCluster } from './embeddedCluster.js';

const law = 'Snapshots When Due';
/** The time for the retry of a snapshot, and for any election that a full log causes, in ms. */
const recoveryMs = 2_000;

/** Adds negative ids to the ledger. */
export async function playSnapshotOutage(cluster: EmbeddedCluster): Promise<void> {
  const { dice, running, snapshotFaults } = cluster;
  const actors = running.map((server) => internalsOf(server).actor);
  const { lastIndex } = cluster.leader!.status();
  const [hasBudget, entries] = [dice.oneIn(2), dice.between(1, 3)];
  snapshotFaults.setOutage(true);
  for (const { stateMachine } of actors)
    if (hasBudget)
      Object.assign(stateMachine, {
        stateReports: { logBudget: () => ({ entries, bytes: Infinity }) },
      });
    else
      Object.assign(stateMachine, {
        stateReports: { snapshotNeed: (index: number) => (index <= lastIndex ? 'due' : undefined) },
      });
  for (let n = 1; n <= 2 * entries + 1; n++) {
    const { leader } = cluster;
    if (leader && !internalsOf(leader).actor.diskFullReason) leader.propose({ id: -n });
    await cluster.sleep(200);
  }
  const hasFullLog = () => actors.some(({ diskFullReason }) => diskFullReason !== undefined);
  cluster.checkEqual('Limits Hold', 'whether a log is full', hasFullLog(), hasBudget);
  snapshotFaults.setOutage(false);
  await cluster.sleep(recoveryMs);
  cluster.check(!hasFullLog(), law, 'a log stays full');
  for (const { id, snapshotIndex, lastApplied } of running.map((server) => server.status())) {
    const indexMin = hasBudget ? lastApplied - 2 * entries : lastIndex;
    cluster.check(snapshotIndex > indexMin, law, `${id} keeps its snapshot at`, snapshotIndex);
  }
}
