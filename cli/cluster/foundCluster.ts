/**
 * Bootstraps the cluster of `start`, but only if no server has data. A folder that is empty while
 * others are not has been wiped. Its server has forgotten its votes and acknowledged entries, so
 * bootstrapping it again could lose committed data. It stays down until it is replaced.
 */
import { unlink } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { identityName } from '../../actors/store/wal/walIdentity.js';
import {
  type FolderContent,
  foundKvServer,
  inspectFolder,
} from '../../services/kv/nodeKvFolder.js';
import { Refusal, refuse } from '../refusal.js';
import { type ClusterPlan, type PlannedServer, raftAddresses } from './clusterPlan.js';

/** Inspects a server's folder without modifying it. Rejects with a {@link Refusal}. */
export async function folderContent(folder: string): Promise<FolderContent> {
  return promisify(inspectFolder)(folder).catch(refuse);
}

/** Returns an error message if the folder belongs to another server or cluster. */
export function foreignFolder(
  folder: string,
  content: FolderContent & { type: 'founded' },
  wanted: { readonly cluster: string; readonly id: string },
): string | undefined {
  if (content.cluster === wanted.cluster && content.id === wanted.id) return undefined;
  const held = `server ${content.id} of cluster ${content.cluster}`;
  const asked = `server ${wanted.id} of cluster ${wanted.cluster}`;
  return `${folder} belongs to ${held}, not to ${asked}; choose another folder with --data`;
}

/**
 * Returns whether it bootstrapped a new cluster, and which servers have lost their data. Rejects
 * with a {@link Refusal}, changing nothing, if the servers with data are not a majority.
 */
export async function foundCluster(
  plan: ClusterPlan,
): Promise<{ readonly isNew: boolean; readonly lost: readonly PlannedServer[] }> {
  const empty = await emptyServers(plan);
  await assertNoOthers(plan);
  if (empty.length === plan.servers.length) {
    await foundAll(plan);
    return { isNew: true, lost: [] };
  }
  if (2 * empty.length >= plan.servers.length) throw new Refusal(wiped(plan, empty));
  return { isNew: false, lost: empty };
}

/**
 * Returns the servers without data. Rejects with a {@link Refusal} if a folder belongs to another
 * server.
 */
export async function emptyServers(plan: ClusterPlan): Promise<readonly PlannedServer[]> {
  const empty: PlannedServer[] = [];
  for (const server of plan.servers) {
    const content = await folderContent(server.folder);
    if (content.type === 'empty') empty.push(server);
    else assertOwn(plan, server, content);
  }
  return empty;
}

function assertOwn(
  { cluster }: ClusterPlan,
  { id, folder }: PlannedServer,
  content: FolderContent & { type: 'founded' },
): void {
  const foreign = foreignFolder(folder, content, { cluster, id });
  if (foreign !== undefined) throw new Refusal(foreign);
}

/**
 * Rejects if the folder has more servers than planned. Starting three of five would tolerate no
 * failure.
 */
async function assertNoOthers({ folder, servers }: ClusterPlan): Promise<void> {
  const next = `s${servers.length + 1}`;
  const content = await folderContent(join(folder, next));
  if (content.type === 'empty') return;
  const remedy = 'start as many servers as the cluster has, with --servers';
  throw new Refusal(`${folder} also has a server ${next}; ${remedy}`);
}

function wiped({ folder, servers }: ClusterPlan, empty: readonly PlannedServer[]): string {
  const folders = empty.map((server) => server.folder).join(' and ');
  const are = empty.length === 1 ? 'is' : 'are';
  const left = servers.find((server) => !empty.includes(server))!;
  return (
    `${folders} ${are} empty, and the other servers are not a majority: restore a backup ` +
    'made since they last stopped; or inspect the remaining data with "raftchart recover ' +
    `--data ${left.folder}"; or, if the data does not matter, remove ${folder} and start ` +
    'again'
  );
}

/** Bootstraps all of `newServers`, or none. Rejects with a {@link Refusal}. */
export async function foundAll(plan: ClusterPlan, newcomers = plan.servers): Promise<void> {
  const { cluster } = plan;
  const servers = raftAddresses(plan);
  const founded: PlannedServer[] = [];
  try {
    for (const server of newcomers) {
      const { id, folder } = server;
      await promisify(foundKvServer)({ id, cluster, servers, folder });
      founded.push(server);
    }
  } catch (error) {
    // Rolling back is safe, since no server has run. A folder without its identity file counts as
    // empty, so the next start bootstraps all.
    for (const { folder } of founded) await unlink(join(folder, identityName));
    refuse(error);
  }
}
