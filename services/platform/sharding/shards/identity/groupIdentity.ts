/**
 * Group identity and recovery: how a group proves who it is, and how it rejoins the others after
 * its log has been rolled back.
 *
 * A name and an address do not identify a group: a second group can be bootstrapped under the same
 * name, and a backup can be started beside its original. Three replicated facts tell them apart:
 *
 * - The group's *id* is random and permanent. The plan records it, and requests from other groups
 *   state the id that they expect.
 * - The plan's *epoch* is renewed when the operator gives groups new addresses. Requests state it
 *   too, so a relocated copy and its original reject each other.
 * - A server's *site* is the address at which it last ran. A group whose servers have all changed
 *   their sites may be a copy. It is *displaced*, and contacts no other group until a relocation.
 *
 * A group that has lost committed entries is *recovering*: it serves no shard, and neither sends
 * nor accepts a move. Its leader settles its transactions and asks the planner to reconcile
 * (`peerMonitor.ts`). The planner pauses all moves, collects every group's claims, and assigns each
 * shard to one group (`reconcileOwners.ts`). With that plan the group gets a new incarnation
 * number, because its log indexes, which identify its moves and transactions, are used again.
 *
 * All of this needs feature level 4. A group has an identity record only after an entry that lower
 * levels cannot read, so the record also proves that all its servers apply the rules of level 4.
 */
import type { ServerId } from '../../../../../machines/state/entry.js';
import { type ShardConfiguration, supersedes } from '../shardConfiguration.js';
import type { ShardStatus } from '../shardStatus.js';
import type { GroupIdentity, GroupRecovery } from './identityRecords.js';

export type { GroupIdentity, GroupRecovery };

export interface SiteReport {
  readonly server: ServerId;
  readonly site: string;
  /** Whether `site` is the expected address. Used only if the server has no recorded site yet. */
  readonly isExpected: boolean;
  /** The plan's epoch as the server knew it. A report from before a relocation is ignored. */
  readonly epoch?: string | undefined;
}

/**
 * Whether a group must reconcile shard ownership before it serves. A recovered group that knows no
 * plan serves once its interrupted transactions have finished. It stops serving again if another
 * group sends it a plan.
 */
export function isRecovering({ recovery, plan }: Pick<ShardStatus, 'recovery' | 'plan'>): boolean {
  return recovery !== undefined && !(recovery.isSettled === true && plan.number === 0);
}

/** Whether a server has moved to a new address, and no unmoved server has confirmed the move. */
export function isDisplaced({ identity }: Pick<ShardStatus, 'identity'>): boolean {
  return Object.keys(identity?.displaced ?? {}).length > 0;
}

/** The names of the groups that may own shards: the active ones, then the leaving ones. */
export function memberNames({ groups, leaving }: ShardConfiguration): readonly string[] {
  return Object.keys({ ...groups, ...leaving });
}

/**
 * Whether a group that asks to join has been part of a different cluster, judging by the plan that
 * it knows. That plan could otherwise replace the plan of this cluster.
 */
export function isForeignPlan(theirs: ShardConfiguration, ours: ShardConfiguration): boolean {
  const idsOf = ({ identities = {} }: ShardConfiguration) =>
    Object.values(identities).map(({ id }) => id);
  const [theirIds, ourIds] = [idsOf(theirs), idsOf(ours)];
  if (theirIds.length === 0 || ourIds.length === 0) return supersedes(theirs, ours);
  return theirs.epoch !== ours.epoch || !theirIds.some((id) => ourIds.includes(id));
}

/** Returns a copy with a new id. `id` stays the first field, so all servers write equal JSON. */
export function withId(identity: GroupIdentity, id: string | undefined): GroupIdentity {
  const { id: _, ...rest } = identity;
  return { id, ...rest };
}

/**
 * Records the address (site) that a server reports. If it is unchanged, the group is not a copy, so
 * the report also confirms the new addresses of the other servers.
 */
export function withSite(identity: GroupIdentity, report: SiteReport): GroupIdentity {
  const { server, site, isExpected } = report;
  const { sites = {}, displaced = {} } = identity;
  const recordedSite = Object.hasOwn(sites, server) ? sites[server] : undefined;
  if (recordedSite === site) {
    return { ...identity, sites: { ...sites, ...displaced, [server]: site }, displaced: {} };
  }
  return recordedSite === undefined && isExpected && !isDisplaced({ identity })
    ? { ...identity, sites: { ...sites, [server]: site } }
    : { ...identity, displaced: { ...displaced, [server]: site } };
}
