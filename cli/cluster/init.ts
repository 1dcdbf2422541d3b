/** `raftchart init`: bootstraps one server of a new cluster without starting it. */
import { promisify } from 'node:util';
import type { ServerId } from '../../machines/entry.js';
import { groupName, groupNumber } from '../../services/kv/hosting/groupName.js';
import { foundKvServer, groupFolder } from '../../services/kv/nodeKvFolder.js';
import { CliError, throwAsCliError } from '../cliError.js';
import { readFolderContent } from './bootstrapCluster.js';
import { assertNoPortCollisions, groupAddresses } from './groups/groupPorts.js';

export interface InitOptions {
  readonly id: ServerId;
  readonly cluster: string;
  /** The addresses of all initial members, including this server, by id. */
  readonly servers: Readonly<Record<ServerId, string>>;
  readonly data: string;
  /** Number of Raft groups among which the keys are divided. Default: 1. */
  readonly groups?: number;
}

/**
 * Bootstraps the server and prints what was created. Rejects with a {@link CliError} on failure.
 */
export async function init(options: InitOptions): Promise<void> {
  const newGroups = await bootstrapFolder(options);
  const { id, data } = options;
  console.log(`bootstrapped server ${id} of cluster ${newGroups.join(', ')} in ${data}`);
}

/**
 * Bootstraps the server in each Raft group that its folder does not hold yet, and returns the names
 * of those groups. If the folder already holds all groups, changes nothing and rejects with a
 * {@link CliError}.
 */
export async function bootstrapFolder(options: InitOptions): Promise<readonly string[]> {
  const { id, cluster, servers, data, groups = 1 } = options;
  if (groups > 1 && groupNumber(cluster) > 1) {
    throw new CliError(`--groups is for the first group of a cluster, and not for ${cluster}`);
  }
  assertNoPortCollisions(servers, groups);
  const newGroups: string[] = [];
  for (let groupOrdinal = 1; groupOrdinal <= groups; groupOrdinal++) {
    const folder = groupFolder(data, groupOrdinal);
    const content = await readFolderContent(folder);
    const name = groupName(cluster, groupOrdinal);
    if (content.type === 'founded' && (content.id !== id || content.cluster !== name)) {
      throw new CliError(`${alreadyHoldsText(folder, content)}; choose another with --data`);
    }
    if (content.type === 'founded') continue;
    const serverOptions = {
      id,
      cluster: name,
      servers: groupAddresses(servers, groupOrdinal),
      folder,
    };
    await promisify(foundKvServer)(serverOptions).catch(throwAsCliError);
    newGroups.push(name);
  }
  if (newGroups.length > 0) return newGroups;
  const ownerText = alreadyHoldsText(data, { cluster, id });
  throw new CliError(`${ownerText}; start it with "serve", without --bootstrap`);
}

function alreadyHoldsText(
  folder: string,
  { id, cluster }: { id: ServerId; cluster: string },
): string {
  return `${folder} holds server ${id} of cluster ${cluster} already`;
}
