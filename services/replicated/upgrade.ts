/**
 * Upgrades the log to a new version of the machines, after checking that the new version can
 * resolve the state of every instance.
 */
import type { CallOptions } from '../../actors/client/promisingClient.js';
import { RaftError } from '../../actors/raftError.js';
import type { ActorConnection } from './changes/follow.js';
import { type IncompatibleCounts, upgradeProblem } from './unfit.js';

/** Counts the instances that are incompatible with an upgrade, a few pages at a time. */
export interface UpgradeQuery {
  readonly upgrade: number;
  /** The first page: 0, or `next` of the previous response. */
  readonly page: number;
}

export interface UpgradeCheckResult {
  readonly unfit: IncompatibleCounts;
  /** The number of the last change to any instance at the time of this response. */
  readonly version: number;
  /** The next page; absent after the last one. */
  readonly next?: number;
}

/**
 * Checks all instances in small batches, so that no server blocks, and then proposes the upgrade.
 * Instances that change meanwhile are checked again when the upgrade is applied.
 */
export async function upgrade(
  connection: ActorConnection,
  release: number,
  callOptions?: CallOptions,
): Promise<void> {
  const counts: Record<string, number> = {};
  let since: number | undefined;
  for (let page: number | undefined = 0; page !== undefined; ) {
    const response: UpgradeCheckResult = await checkPages(
      connection,
      { upgrade: release, page },
      callOptions,
    );
    since ??= response.version;
    for (const [label, count] of Object.entries(response.unfit)) {
      counts[label] = (counts[label] ?? 0) + count;
    }
    page = response.next;
  }
  const problem = upgradeProblem(release, counts);
  if (problem !== undefined) throw new RaftError('RAFT_VERSION', 'notDone', problem);
  await connection.execute({ duty: 'upgrade', release, since } as never, callOptions);
}

async function checkPages(
  connection: ActorConnection,
  query: UpgradeQuery,
  callOptions?: CallOptions,
) {
  return (await connection.query(query as never, callOptions)) as unknown as UpgradeCheckResult;
}
