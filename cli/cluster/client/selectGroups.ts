/** Selects the groups to which a membership command applies, and finds their servers. */
import type { MembersChange } from '../../../actors/membersFormat.js';
import { groupNumber } from '../../../services/platform/sharding/admin/groupName.js';
import { CliError } from '../../cliError.js';
import {
  addressesOfGroup,
  type ClusterView,
  fetchClusterView,
  type GroupView,
  hostedGroups,
  respondingGroup,
} from './clusterView.js';
import { groupAddresses } from './groupPorts.js';
import { firstError, type ServersOptions } from './serverReports.js';

const replyTimeoutMs = 2_000;

export interface GroupOptions extends ServersOptions {
  /** The group to which the command applies. Undefined for a cluster that is not sharded. */
  readonly group?: string | undefined;
}

/**
 * Returns the options with which to reach each selected group. Without `--group`, a listing selects
 * all groups, and a `change` selects the groups that share the processes of the affected server.
 * Rejects with a {@link CliError} if no server responds, or if the selection is ambiguous.
 */
export async function selectGroups<T extends GroupOptions>(
  options: T,
  change?: MembersChange,
): Promise<readonly T[]> {
  const view = await fetchClusterView(options, replyTimeoutMs);
  if (view.seedProcesses.every(({ report }) => report === undefined))
    throw firstError(view.seedProcesses)!;
  if (view.groups.length === 0) return [options];
  const optionsFor = (group: GroupView): T => ({
    ...options,
    group: group.name,
    connect: addressesOfGroup(group),
  });
  if (options.group !== undefined) return [optionsFor(respondingGroup(view, options.group))];
  const groups = view.groups.filter((group) => !group.isRemoved || isFirstHostedGroup(group));
  if (change === undefined) return groups.map(optionsFor);
  return groupsToChange({ ...view, groups }, change).map(({ name }) =>
    optionsFor(respondingGroup(view, name)),
  );
}

/** Whether this is the first group that its processes host. It runs until they exit. */
function isFirstHostedGroup({ name, servers }: GroupView): boolean {
  return servers.some(({ process }) => process !== undefined && hostedGroups(process)[0] === name);
}

/**
 * Returns the groups to which a change applies. Groups on separate machines may use the same server
 * ids, so the groups of the `--connect` processes take precedence. Other groups are selected only
 * if none of those knows the affected server.
 */
function groupsToChange(
  { groups }: ClusterView,
  { remove = [], move = {} }: MembersChange,
): readonly GroupView[] {
  const ids = [...remove, ...Object.keys(move)];
  const knowsServer = ({ servers }: GroupView) =>
    servers.some(({ id = '', process }) =>
      [id, ...(process?.members?.retired ?? [])].some((serverId) => ids.includes(serverId)),
    );
  const hasSeedProcess = ({ servers }: GroupView) =>
    servers.some(({ process, report }) => process?.isFromConnectOption && report !== undefined);
  const groupSets = colocatedGroups(groups);
  const seedSets = groupSets.filter((set) => set.some(hasSeedProcess));
  const candidates = [seedSets, groupSets].map((setList) =>
    setList.filter((set) => set.some(knowsServer)),
  );
  const selected = candidates.find((setList) => setList.length > 0) ?? seedSets;
  if (selected.length === 1) return selected[0]!;
  const names = selected.flat().map(({ name }) => name);
  throw new CliError(`this could mean any of ${names.join(', ')}: name the group with --group`);
}

/** Partitions the groups into sets that have no process in common. */
function colocatedGroups(groups: readonly GroupView[]): readonly (readonly GroupView[])[] {
  const sharesProcess = (a: GroupView, b: GroupView) =>
    a.servers.some(
      ({ process }) => process && b.servers.some((server) => server.process === process),
    );
  return groups.reduce<readonly (readonly GroupView[])[]>((groupSets, group) => {
    const overlappingSets = groupSets.filter((set) =>
      set.some((other) => sharesProcess(group, other)),
    );
    return [
      ...groupSets.filter((set) => !overlappingSets.includes(set)),
      [...overlappingSets.flat(), group],
    ];
  }, []);
}

/** Rewrites a membership change, given with the first group's ports, to the ports of `group`. */
export function changeForGroup(group: string | undefined, change: MembersChange): MembersChange {
  const targetGroupNumber = groupNumber(group ?? '');
  const { add, move, remove } = change;
  return {
    ...(add && { add: groupAddresses(add, targetGroupNumber) }),
    ...(remove && { remove }),
    ...(move && { move: groupAddresses(move, targetGroupNumber) }),
  };
}
