/**
 * Bootstraps the additional Raft groups of a local cluster. Like the first group, each group is
 * bootstrapped only once. If a server's folder is empty although the other servers have run, that
 * folder was wiped and is not bootstrapped again.
 */
import { promisify } from 'node:util';
import { surveyFolder } from '../../../actors/membership/inspectDataFolder.js';
import { nodeDisk } from '../../../actors/store/nodeDisk.js';
import { maxOf } from '../../../machines/basics/arrays.js';
import { groupFolder } from '../../../services/platform/host/nodeDataFolder.js';
import { groupName } from '../../../services/platform/sharding/admin/groupName.js';
import { CliError, throwAsCliError } from '../../cliError.js';
import { groupPort } from '../client/groupPorts.js';
import { readGroupFolders } from '../config/dataFolder.js';
import type { ClusterPlan, PlannedServer } from '../config/localClusterLayout.js';
import { bootstrapServers, findEmptyServers } from './bootstrapCluster.js';

/** Returns the highest group number in any server's folder, and at least 1. */
export async function countExistingGroups({ servers }: ClusterPlan): Promise<number> {
  const groups = await Promise.all(servers.map(({ folder }) => readGroupFolders(folder)));
  return maxOf([1, ...groups.flat().map((group) => group.number)]);
}

/** Returns the plan of one group, with that group's name, ports and folders. */
export function planOfGroup(
  { cluster, folder, servers }: ClusterPlan,
  groupNumber: number,
): ClusterPlan {
  return {
    cluster: groupName(cluster, groupNumber),
    folder,
    servers: servers.map((server) => ({
      ...server,
      raftPort: groupPort(server.raftPort, groupNumber),
      folder: groupFolder(server.folder, groupNumber),
    })),
  };
}

/**
 * Bootstraps the groups that do not exist yet, and returns a warning for each group with lost data.
 * A group that has lost its majority does not prevent the others from starting. Rejects with a
 * {@link CliError} on failure.
 */
export async function bootstrapGroups(
  plan: ClusterPlan,
  groupCount: number,
  mayCreate = true,
): Promise<readonly string[]> {
  const warnings: string[] = [];
  for (let groupNumber = 2; groupNumber <= groupCount; groupNumber++) {
    const group = planOfGroup(plan, groupNumber);
    const serversWithoutData = await findEmptyServers(group);
    if (serversWithoutData.length === 0) continue;
    const bootstrapped = group.servers.filter((server) => !serversWithoutData.includes(server));
    // Skip a group without data: it was removed, and the operator has deleted its folders.
    if (bootstrapped.length === 0 && !mayCreate) continue;
    const isNew = (await Promise.all(bootstrapped.map(hasNeverRun))).every(Boolean);
    if (isNew) await bootstrapServers(group, serversWithoutData);
    else
      warnings.push(
        `${serversWithoutData.map(({ folder }) => folder).join(' and ')}: ` +
          `no data of ${group.cluster}`,
      );
  }
  return warnings;
}

/** Returns whether the server was bootstrapped but never ran, as after an interrupted bootstrap. */
async function hasNeverRun({ folder }: PlannedServer): Promise<boolean> {
  const survey = await promisify(surveyFolder)(nodeDisk(folder)).catch(throwAsCliError);
  return survey?.last.index === 1 && survey.currentTerm === 1;
}

/** Returns the requested group count, or else the existing one. Throws if fewer are requested. */
export function resolveGroupCount(
  existingCount: number,
  requestedCount: number | undefined,
): number {
  if (requestedCount === undefined || requestedCount >= existingCount)
    return requestedCount ?? existingCount;
  const remedy =
    'to have fewer, start all of them, move the data of the last one to the others with ' +
    `"raftchart shards remove", and then remove its folders, groups/${existingCount}`;
  throw new CliError(`this cluster has ${existingCount} groups, not ${requestedCount}; ${remedy}`);
}
