/** One server's view of a deploy in its group. It comes from counters, and reads no instance. */
import type { LogAhead } from '../../../../actors/applying/logAhead.js';
import type { VersionStatus } from '../../../../actors/versionStatus.js';
import { type ChartsInUse, chartsInUse } from '../../log/sharding/chartsInUse.js';
import type { InstanceStore } from '../../model/state/instanceStore.js';
import type { Unsubscribe } from '../../reads/changes/watchable.js';

export interface DeployReport {
  readonly version: number;
  readonly charts: string | undefined;
  readonly chartsInUse: ChartsInUse | undefined;
  readonly hasLeader: boolean;
  /** Whether the report shows a past state, because the server has just restarted. */
  readonly isReplaying?: boolean;
  /** A member that has not responded has no versions. */
  readonly members: readonly {
    readonly id: string;
    readonly versions?: VersionStatus | undefined;
  }[];
  /** `pending` instances await the sweep, and `refused` ones have failed in it. */
  readonly instances: Readonly<Record<'total' | 'pending' | 'refused', number>>;
  /** The undelivered messages, by the receiver's shard. */
  readonly messages: readonly {
    readonly shard: number;
    readonly count: number;
    readonly ageMs: number;
  }[];
}

/** Responds once the members have named their code. It needs no leader. */
export function reportDeploy(
  log: LogAhead<unknown>,
  getStore: () => InstanceStore,
  isReplaying: () => boolean,
  respond: (report: DeployReport) => void,
): Unsubscribe {
  let isCancelled = false;
  log.pollVersions((servers) => {
    if (isCancelled) return;
    const store = getStore();
    respond({
      version: store.machinesVersion,
      charts: store.charts?.deployId,
      chartsInUse: chartsInUse(store),
      hasLeader: log.role() !== 'leaderless',
      isReplaying: isReplaying(),
      members: [...servers.keys()]
        .sort()
        .map((id) => ({ id, versions: servers.get(id) as VersionStatus })),
      instances: countInstances(store),
      messages: store.outbox.destinations().map((shard) => {
        const { count, oldestMs } = store.outbox.backlog([shard]);
        return { shard, count, ageMs: log.clock.wallMs() - oldestMs };
      }),
    });
  });
  return () => void (isCancelled = true);
}

function countInstances(store: InstanceStore): DeployReport['instances'] {
  const counts = { total: store.instanceCount, pending: 0, refused: 0 };
  for (const {
    machine,
    release: machinesVersion,
    layout,
    condition,
    count,
  } of store.index.buckets()) {
    const hasLayout = store.charts?.hasActiveLayout({ address: `${machine}/`, layout }) ?? true;
    if (machinesVersion === store.machinesVersion && hasLayout) continue;
    counts[condition === 'failed' && store.upgradedFrom === 0 ? 'refused' : 'pending'] += count;
  }
  return counts;
}
