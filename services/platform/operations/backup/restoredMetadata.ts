/** Rewrites a group's shard metadata for a new cluster, with new names, addresses and ids. */

import type { PackedGroupShards } from '../../sharding/shards/groupShardMetadata.js';
import { memberNames } from '../../sharding/shards/identity/groupIdentity.js';
import type { ShardConfiguration, ShardGroups } from '../../sharding/shards/shardConfiguration.js';
import {
  identityRecord,
  incarnationOf,
  incarnationsOf,
  plannedIdOf,
  recoveryFields,
  withoutLastRecovery,
} from '../../sharding/shards/shardConfiguration.js';
import type { PackedTransactions } from '../../sharding/transactions/participant.js';

/** Describes the new cluster. Each function takes a group's name in the backup. */
export interface NewCluster {
  readonly nameOf: (group: string) => string;
  readonly addressesOf: (group: string) => readonly string[];
  readonly idOf: (group: string) => string;
}

/**
 * Returns a group's shard metadata for the new cluster. Unfinished moves and transactions are kept.
 * Redis addresses and sites are dropped. So are the records of finished recoveries, which every
 * group has applied (`validateGroups` checks that).
 */
export function restoredMetadata(
  group: string,
  metadata: PackedGroupShards,
  cluster: NewCluster,
): PackedGroupShards {
  const { owned, open, gone, nextMove, sources, plan, identity } = metadata;
  const transactions = metadata.transactions as PackedTransactions<unknown, unknown> | undefined;
  const withNewNames = <T extends { readonly group: string }>(items: readonly T[]): readonly T[] =>
    items.map((item) => ({ ...item, group: cluster.nameOf(item.group) }));
  return {
    owned,
    open: open.map((move) => ({ ...move, to: cluster.nameOf(move.to) })),
    gone: withNewNames(gone),
    nextMove,
    sources: withNewNames(sources),
    ...(plan && {
      plan: { ...restoredPlan(plan, cluster), ranges: withNewNames(plan.ranges) },
      anew: 0,
    }),
    ...(identity && { identity: { id: cluster.idOf(group) } }),
    ...(transactions && {
      transactions: {
        open: transactions.open.map((record) => ({ ...record, parts: withNewNames(record.parts) })),
        next: transactions.next,
        sources: withNewNames(transactions.sources),
        closed: [],
      } satisfies typeof transactions,
    }),
  };
}

function restoredPlan(
  plan: ShardConfiguration,
  { nameOf, addressesOf, idOf }: NewCluster,
): Omit<ShardConfiguration, 'ranges'> {
  const { epoch: _, passedOnBy: __, ...keptFields } = withoutLastRecovery(plan);
  const { groups, leaving, lost, identities, planner } = plan;
  const incarnations = incarnationsOf(plan);
  const byNewName = <T>(names: readonly string[], valueOf: (name: string) => T) =>
    Object.fromEntries(names.map((name) => [nameOf(name), valueOf(name)]));
  const withNewAddresses = (old: ShardGroups) => byNewName(Object.keys(old), addressesOf);
  const incarnation = (name: string) => incarnationOf(plan, name);
  const groupsWithId = memberNames(plan).filter((name) => plannedIdOf(plan, name) !== undefined);
  return {
    ...keptFields,
    groups: withNewAddresses(groups),
    ...(planner !== undefined && { planner: nameOf(planner) }),
    ...(leaving && { leaving: withNewAddresses(leaving) }),
    ...(lost && { lost: byNewName(Object.keys(lost), () => []) }),
    ...(incarnations &&
      recoveryFields({ incarnations: byNewName(Object.keys(incarnations), incarnation) })),
    ...(identities && {
      identities: byNewName(groupsWithId, (name) => identityRecord(idOf(name), incarnation(name))),
    }),
  };
}
