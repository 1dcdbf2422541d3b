/**
 * The shard plan: numbered configurations that assign shards to groups.
 *
 * A configuration is stored, sent and shown to users as it is, so its keys cannot change. Its keys
 * `seeking`, `anew`, `emptied` and `life` are therefore read and written through the functions of
 * this file, which use the standard terms.
 */
import type { ShardRange } from '../shardable/shardRanges.js';
import type { Reconciliation } from './identity/reconcileOwners.js';

/** Groups by name, each with the addresses (`host:port`) of its servers. */
export type ShardGroups = Readonly<Record<string, readonly string[]>>;

/** One version of the plan, which assigns every shard to a group. */
export interface ShardConfiguration {
  /** The version number. 0 means that there is no plan yet. */
  readonly number: number;
  readonly groups: ShardGroups;
  /** The assignment of all shards, in ascending order. Empty while there is no group. */
  readonly ranges: readonly ShardRange[];
  /** The planner: the group whose log holds the plan. Absent if a separate controller holds it. */
  readonly planner?: string;
  /** The previous planner, if this configuration removed it. That group announces its successor. */
  readonly passedOnBy?: string;
  /** Groups that were removed from the plan, but may still own shards that have yet to migrate. */
  readonly leaving?: ShardGroups;
  /** Groups that were declared permanently lost. Such a group never serves or receives shards. */
  readonly lost?: ShardGroups;
  /**
   * The number of the configuration that started the current recovery from a lost group. Set only
   * while the surviving groups report their shards. No move starts meanwhile.
   */
  readonly seeking?: number;
  /**
   * The result of the latest recovery from lost groups: the new owners of their shards, as of
   * configuration `number`. A shard in flight to a lost group returns to its source. If no
   * surviving group has a shard, that shard restarts empty.
   */
  readonly anew?: {
    readonly number: number;
    readonly ranges: readonly ShardRange[];
    /**
     * The report of the recovery, if it involved groups whose logs were rolled back. If it is set,
     * `ranges` covers every shard.
     */
    readonly reconciled?: Reconciliation;
  };
  /**
   * Each group's incarnation number. It increases when the group has left and given up all its
   * shards, or has been recovered after data loss. In both cases, log indexes may be reused.
   */
  readonly emptied?: Readonly<Record<string, number>>;
  /**
   * The history of planner changes, with one element for each time a planner left or was lost. Each
   * element is the number of the last configuration that is known from that planner.
   */
  readonly takeovers?: readonly number[];
  /** The limit on the combined transfer rate of all shard moves. Absent if there is no limit. */
  readonly moveBytesPerSecond?: number;
  /** The number of the latest configuration that cancelled moves. */
  readonly cancelled?: number;
  /** Each group's id, and the group's incarnation number (`life`) for which that id is valid. */
  readonly identities?: Readonly<Record<string, { readonly id: string; readonly life: number }>>;
  /** A random id that changes whenever groups are relocated. Absent before the first relocation. */
  readonly epoch?: string;
}

/** The result of a recovery from lost or rolled-back groups. */
export type RecoveryResult = NonNullable<ShardConfiguration['anew']>;

/** Returns the number of the configuration that started the recovery in progress, if any. */
export function pendingRecoveryOf(plan: ShardConfiguration): number | undefined {
  return plan.seeking;
}

/** Returns the result of the latest recovery that has ended, if any. */
export function lastRecoveryOf(plan: ShardConfiguration): RecoveryResult | undefined {
  return plan.anew;
}

/** Returns the incarnation numbers of the groups that were ever drained or recovered, if any. */
export function incarnationsOf(plan: ShardConfiguration): ShardConfiguration['emptied'] {
  return plan.emptied;
}

/** Returns a group's incarnation number, which grows when it is drained or recovered. */
export function incarnationOf(plan: ShardConfiguration, group: string): number {
  return plan.emptied?.[group] ?? 0;
}

/** The id that the plan records for the current incarnation of a group, if any. */
export function plannedIdOf(plan: ShardConfiguration, group: string): string | undefined {
  const record = plan.identities?.[group];
  return record?.life === incarnationOf(plan, group) ? record.id : undefined;
}

/** Returns the value of `identities` that gives one incarnation of a group its id. */
export function identityRecord(
  id: string,
  incarnation: number,
): NonNullable<ShardConfiguration['identities']>[string] {
  return { id, life: incarnation };
}

const storedKeys = {
  pendingRecovery: 'seeking',
  lastRecovery: 'anew',
  incarnations: 'emptied',
} as const;

type StoredKeys = typeof storedKeys;

/** Returns `fields` under their stored keys and in the same order, to spread into a plan. */
export function recoveryFields(
  fields: { readonly [Name in keyof StoredKeys]?: ShardConfiguration[StoredKeys[Name]] },
): Pick<ShardConfiguration, StoredKeys[keyof StoredKeys]> {
  const names = Object.keys(fields) as (keyof StoredKeys)[];
  return Object.fromEntries(names.map((name) => [storedKeys[name], fields[name]]));
}

/** Returns the plan without the result of its latest recovery. */
export function withoutLastRecovery(plan: ShardConfiguration): ShardConfiguration {
  const { anew: _, ...otherFields } = plan;
  return otherFields;
}

/** The configuration before the first group joins. */
export const unplanned: ShardConfiguration = { number: 0, groups: {}, ranges: [] };

/**
 * Whether `candidate` supersedes `current`. Normally the higher configuration number wins. After
 * the planner has changed, the new planner's configuration wins only if the new planner knows
 * everything that the old planner broadcast. If two groups take over concurrently, the group whose
 * name sorts last wins.
 */
export function supersedes(candidate: ShardConfiguration, current: ShardConfiguration): boolean {
  if (candidate.number === 0 || current.number === 0) return candidate.number > current.number;
  const [takeovers = [], currentTakeovers = []] = [candidate.takeovers, current.takeovers];
  const lastKnownNumber = takeovers[currentTakeovers.length];
  if (lastKnownNumber !== undefined) return lastKnownNumber >= current.number;
  if (takeovers.length < currentTakeovers.length) return false;
  const [planner = '', currentPlanner = ''] = [candidate.planner, current.planner];
  return planner === currentPlanner ? candidate.number > current.number : planner > currentPlanner;
}

/**
 * Like `supersedes`, for clients and routers. A group keeps a plan that a new planner has missed,
 * and reports it. No planner asks these readers, so they must follow the takeover at once.
 */
export function isNewerPlan(candidate: ShardConfiguration, current: ShardConfiguration): boolean {
  const isTakeover = (candidate.takeovers?.length ?? 0) > (current.takeovers?.length ?? 0);
  return isTakeover || supersedes(candidate, current);
}

/** The addresses of a current, leaving or lost group. Empty for an unknown group. */
export function addressesOf(plan: ShardConfiguration, group: string): readonly string[] {
  return plan.groups[group] ?? plan.leaving?.[group] ?? plan.lost?.[group] ?? [];
}

/** Whether the plan lists a group as active or as leaving. Only such groups may own shards. */
export function isMember({ groups, leaving = {} }: ShardConfiguration, group: string): boolean {
  return Object.hasOwn(groups, group) || Object.hasOwn(leaving, group);
}

export function isGroupLost({ lost = {} }: ShardConfiguration, group: string): boolean {
  return Object.hasOwn(lost, group);
}

/** Whether a group has left the plan, after it gave all its shards to the others. */
export function isGroupDrained(plan: ShardConfiguration, group: string): boolean {
  return !isMember(plan, group) && !isGroupLost(plan, group) && incarnationOf(plan, group) > 0;
}
