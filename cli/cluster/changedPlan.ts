/**
 * Who is who in the cluster of `start` once its members have changed: then the data of the servers
 * says it, and not how many there are to be.
 */
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { surveyFolder } from '../../actors/membership/survey.js';
import { nodeDisk } from '../../actors/store/nodeDisk.js';
import { isLoopback, parseAddress } from '../../actors/transport/address.js';
import type { Configuration, Member } from '../../machines/configuration.js';
import { raftPortOffset } from '../optionValues.js';
import { refuse } from '../refusal.js';
import type { ClusterPlan, PlannedServer, PlanOptions } from './clusterPlan.js';
import { folderContent } from './foundCluster.js';

/**
 * Derives the plan from the servers' data if the membership has ever changed, since `--servers`
 * then does not describe the cluster. Returns undefined otherwise. Rejects with a `Refusal` if the
 * data is damaged.
 */
export async function planFromData(options: PlanOptions): Promise<ClusterPlan | undefined> {
  const { data, cluster } = options;
  const folders = await findServerFolders(data, cluster);
  let latest: Configuration | undefined;
  for (const { folder, membersChanged } of folders.values()) {
    if (membersChanged !== true) continue;
    const survey = await promisify(surveyFolder)(nodeDisk(folder)).catch(refuse);
    const { configuration } = survey!;
    if (configuration.index > (latest?.index ?? 0)) latest = configuration;
  }
  if (latest === undefined) return undefined;
  const members = new Map(
    [...latest.outgoing, ...latest.members].map((member) => [member.id, member]),
  );
  const planned = [...members.values()].flatMap((member) => {
    const { folder } = folders.get(member.id) ?? {};
    return folder === undefined ? [] : (toPlannedServer(member, folder) ?? []);
  });
  const absent = [...members.values()].filter(({ id }) => !folders.has(id));
  return {
    cluster,
    folder: data,
    servers: planned,
    absent: Object.fromEntries(absent.map(({ id, address }) => [id, address])),
    retired: latest.retired,
  };
}

/** Returns the data folders of a cluster's servers, by server id. */
async function findServerFolders(data: string, cluster: string) {
  const entries = await readdir(data, { withFileTypes: true }).catch(() => []);
  const folders = new Map<string, { folder: string; membersChanged?: boolean }>();
  for (const entry of entries.filter((entry) => entry.isDirectory())) {
    const folder = join(data, entry.name);
    const content = await folderContent(folder);
    if (content.type === 'empty' || content.cluster !== cluster) continue;
    folders.set(content.id, { ...content, folder });
  }
  return folders;
}

/** Returns undefined for a server on another machine. */
function toPlannedServer({ id, address }: Member, folder: string): PlannedServer | undefined {
  const parsed = parseAddress(address);
  if (parsed === undefined || !isLoopback(parsed)) return undefined;
  return { id, folder, raftPort: parsed.port, redisPort: parsed.port - raftPortOffset };
}
