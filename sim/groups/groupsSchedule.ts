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

/** Permanently kills all servers of a group, except for an optional survivor. */
export interface GroupLoss {
  readonly at: number;
  readonly group: string;
  /**
   * The number of the server that restarts as the group's only member, as after `raftchart recover
   * --accept-loss`. Without a survivor, the clients declare the group lost.
   */
  readonly survivor?: number;
}

/** Makes the attempts of an activity fail or time out, if they start within `dur` ms from `at`. */
export interface ActivityFault {
  readonly at: number;
  readonly dur: number;
  readonly activity: string;
  readonly kind: 'error' | 'timeout';
}

/** A client request. If `group` is set, it goes only to that group and ignores redirects. */
export interface GroupLoadItem<C = unknown> extends LoadItem<C> {
  readonly group?: string;
  /** How long a socket client stops reading replies after it has sent this request, in ms. */
  readonly stallMs?: number;
}

/** Hours without requests, which pass in one step, and the requests that follow them. */
export interface IdlePeriod {
  readonly ms: number;
  /** Each `at` counts from the end of the period. */
  readonly load: readonly GroupLoadItem<any>[];
}

/** A single-cluster schedule, extended to several groups. Its settings apply to every group. */
export interface GroupsSchedule<C = unknown> extends Schedule<C> {
  /** The group names. The first group initially owns all shards. */
  readonly groups: readonly string[];
  readonly windows: readonly GroupWindow[];
  readonly load: readonly GroupLoadItem<C>[];
  /** Whether an abstract log replaces Raft and the disks. A lost group then has no survivor. */
  readonly abstractLog?: boolean;
  readonly cutOffs?: readonly CutOff[];
  readonly losses?: readonly GroupLoss[];
  /** Applies only in the search of replicated actors. */
  readonly activityFaults?: readonly ActivityFault[];
  /**
   * The clients of that search batch as `connect` does with servers that have shards (`routed`), or
   * with one group that has none (`direct`).
   */
  readonly connection?: 'routed' | 'direct';
  /** Follows the quiet period. It moves the hosts' clocks, but not the virtual time of the run. */
  readonly idle?: IdlePeriod;
  /** How far each group's wall clocks are ahead, in ms, in the order of `groups`. Default 0. */
  readonly clockSkewsMs?: readonly number[];
  /**
   * The sites: sets of groups that share processes. All groups in a site have the clock skew of its
   * first group. Applies only if whole processes are simulated. Default: one site for all groups.
   */
  readonly sites?: readonly (readonly string[])[];
  /** The size limit of each connection buffer, in bytes, if whole processes are simulated. */
  readonly bufferBytes?: number;
  /** Operations on at least this many keys run in time slices. Needs whole-process simulation. */
  readonly sliceKeys?: number;
  /** Whether the store splits its structures at tiny sizes. Needs whole-process simulation. */
  readonly tinyStructures?: boolean;
  /** Every process starts with this hold on the feature level. Needs whole-process simulation. */
  readonly holdLevel?: number;
  /** The limits on a process's data and on all its clients' buffers, in bytes. */
  readonly dataBytes?: number;
  readonly clientBytes?: number;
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
