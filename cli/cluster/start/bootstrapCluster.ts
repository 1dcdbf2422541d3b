/**
 * Bootstraps the local cluster of `raftchart start`, but only if no server has data. If one
 * server's folder is empty while others are not, that folder has been wiped. The server has then
 * forgotten its votes and acknowledged entries, so bootstrapping it again could lose committed
 * data. Such a server stays down until it is replaced.
 */
import { unlink } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { identityName } from '../../../actors/store/wal/walIdentity.js';
import { bootstrapGroupFolder } from '../../../services/platform/host/nodeDataFolder.js';
import { CliError, throwAsCliError } from '../../cliError.js';
import { assertFolderOwner, readFolderContent } from '../config/dataFolder.js';
import {
  type ClusterPlan,
  type PlannedServer,
  raftAddresses,
} from '../config/localClusterLayout.js';

/**
 * Bootstraps a new cluster if no server has data. Returns whether the cluster is new, and which
 * servers have lost their data. If only a minority or exactly half of the servers have data,
 * changes nothing and rejects with a {@link CliError}.
 */
export async function bootstrapCluster(
  plan: ClusterPlan,
): Promise<{ readonly isNew: boolean; readonly lost: readonly PlannedServer[] }> {
  const serversWithoutData = await findEmptyServers(plan);
  await assertNoExtraServers(plan);
  if (serversWithoutData.length === plan.servers.length) {
    await bootstrapServers(plan);
    return { isNew: true, lost: [] };
  }
  if (2 * serversWithoutData.length >= plan.servers.length)
    throw new CliError(majorityLostMessage(plan, serversWithoutData));
  return { isNew: false, lost: serversWithoutData };
}

/**
 * Returns the servers without data. Rejects with a {@link CliError} if a folder belongs to another
 * server.
 */
export async function findEmptyServers(plan: ClusterPlan): Promise<readonly PlannedServer[]> {
  const serversWithoutData: PlannedServer[] = [];
  for (const server of plan.servers) {
    const content = await readFolderContent(server.folder);
    if (content.type === 'empty') serversWithoutData.push(server);
    else assertFolderOwner(server.folder, content, { cluster: plan.cluster, id: server.id });
  }
  return serversWithoutData;
}

/** Rejects if the folder has more servers than requested, since some members would stay down. */
async function assertNoExtraServers({ folder, servers }: ClusterPlan): Promise<void> {
  const nextId = `s${servers.length + 1}`;
  const content = await readFolderContent(join(folder, nextId));
  if (content.type === 'empty') return;
  const remedy = 'start as many servers as the cluster has, with --servers';
  throw new CliError(`${folder} also has a server ${nextId}; ${remedy}`);
}

function majorityLostMessage(
  { folder, servers }: ClusterPlan,
  serversWithoutData: readonly PlannedServer[],
): string {
  const folders = serversWithoutData.map((server) => server.folder).join(' and ');
  const verb = serversWithoutData.length === 1 ? 'is' : 'are';
  const survivor = servers.find((server) => !serversWithoutData.includes(server))!;
  return (
    `${folders} ${verb} empty, and the other servers are not a majority: restore a backup ` +
    'made since they last stopped; or inspect the remaining data with "raftchart recover ' +
    `--data ${survivor.folder}"; or, if the data does not matter, remove ${folder} and start ` +
    'again'
  );
}

/** Bootstraps either all of `newServers` or none. Rejects with a {@link CliError} on failure. */
export async function bootstrapServers(
  plan: ClusterPlan,
  newServers = plan.servers,
): Promise<void> {
  const { cluster } = plan;
  const servers = raftAddresses(plan);
  const bootstrapped: PlannedServer[] = [];
  try {
    for (const server of newServers) {
      const { id, folder } = server;
      await promisify(bootstrapGroupFolder)({ id, cluster, servers, folder });
      bootstrapped.push(server);
    }
  } catch (error) {
    // Roll back by deleting the identity files. This is safe because no server has run. A folder
    // without an identity file counts as empty, so the next start bootstraps all servers again.
    for (const { folder } of bootstrapped) await unlink(join(folder, identityName));
    throwAsCliError(error);
  }
}
