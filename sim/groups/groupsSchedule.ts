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

/**
 * A client request. By default it follows redirects. If `group` is set, the request goes to that
 * group only.
 */
export interface GroupLoadItem<C = unknown> extends LoadItem<C> {
  readonly group?: string;
}

/** A single-cluster schedule, extended to several groups. Its settings apply to every group. */
export interface GroupsSchedule<C = unknown> extends Schedule<C> {
  /** The group names. The first group initially owns all shards. */
  readonly groups: readonly string[];
  readonly windows: readonly GroupWindow[];
  readonly load: readonly GroupLoadItem<C>[];
  readonly cutOffs?: readonly CutOff[];
}

/** Returns a multi-group schedule without faults or client requests. */
export function benignGroups(
  groups: readonly string[],
  servers: number,
  forMs: number,
): GroupsSchedule<never> {
  return { ...benign(servers, forMs), groups, windows: [], load: [] };
}
