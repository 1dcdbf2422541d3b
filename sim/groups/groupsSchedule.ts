/** The schedule of a multi-group simulation, as plain data. */
import type { FaultWindow } from '../faults/fault.js';
import { benign, type LoadItem, type Schedule } from '../schedule.js';

/** A fault in one group. */
export interface GroupWindow extends FaultWindow {
  readonly group: string;
}

/** Partitions a group from all other groups for `dur` ms. Clients can still reach it. */
export interface CutOff {
  readonly at: number;
  readonly dur: number;
  readonly group: string;
}

/** Kills all servers of a group for good, except for an optional survivor. */
export interface GroupLoss {
  readonly at: number;
  readonly group: string;
  /**
   * The number of the server that restarts as the group's only member, as after `raftchart recover
   * --accept-loss`. Without a survivor, the clients declare the group lost.
   */
  readonly survivor?: number;
}

/** A client request. It follows redirects, unless `group` names its only destination. */
export interface GroupLoadItem<C = unknown> extends LoadItem<C> {
  readonly group?: string;
  /** For a client with a socket: how long it stops reading replies after this request, in ms. */
  readonly stallMs?: number;
}

/** A single-cluster schedule, extended to several groups. Its settings apply to every group. */
export interface GroupsSchedule<C = unknown> extends Schedule<C> {
  /** The group names. The first group initially owns all shards. */
  readonly groups: readonly string[];
  readonly windows: readonly GroupWindow[];
  readonly load: readonly GroupLoadItem<C>[];
  readonly cutOffs?: readonly CutOff[];
  readonly losses?: readonly GroupLoss[];
  /** How far each group's wall clocks are ahead, in ms, in the order of `groups`. Default 0. */
  readonly clockSkewsMs?: readonly number[];
  /**
   * The sets of groups that run in the same processes. Each set has the clock skew of its first
   * group. Applies only if whole processes are simulated. Default: all groups form one set.
   */
  readonly sites?: readonly (readonly string[])[];
  /** The size limit of each connection buffer, in bytes, if whole processes are simulated. */
  readonly bufferBytes?: number;
  /** The key count from which the store works in time slices, if whole processes are simulated. */
  readonly sliceKeys?: number;
}

export function isGroupsSchedule<C>(schedule: Schedule<C>): schedule is GroupsSchedule<C> {
  return 'groups' in schedule;
}

/** Returns a multi-group schedule without faults or client requests. */
export function benignGroups(
  groups: readonly string[],
  servers: number,
  forMs: number,
): GroupsSchedule<never> {
  return { ...benign(servers, forMs), groups, windows: [], load: [] };
}
