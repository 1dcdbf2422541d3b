/** `raftchart init`: creates one server of a new or running cluster without starting it. */
import { promisify } from 'node:util';
import type { Address } from '../../../actors/transport/address.js';
import { addressText } from '../../../actors/transport/address.js';
import type { ServerId } from '../../../machines/state/entry.js';
import {
  bootstrapGroupFolder,
  type GroupFolderOptions,
  groupFolder,
} from '../../../services/platform/host/nodeDataFolder.js';
import { groupName, groupNumber } from '../../../services/platform/sharding/admin/groupName.js';
import { CliError, throwAsCliError } from '../../cliError.js';
import { assertNoPortCollisions, groupAddresses } from '../client/groupPorts.js';
import { readFolderContent } from '../config/dataFolder.js';
import type { JoinClusterOptions } from '../members/join.js';
import { joinInstructions } from '../members/joinAdvice.js';

export interface InitOptions {
  readonly id: ServerId;
  readonly cluster: string;
  /** The addresses of all initial members, including this server, by id. */
  readonly servers: Readonly<Record<ServerId, string>>;
  readonly data: string;
  /** Number of Raft groups among which the keys are divided. Default: 1. */
  readonly groups?: number;
}

export type InitJoinOptions = Omit<JoinClusterOptions, 'address'> & { readonly address: Address };

const otherFolderAdvice = 'choose another with --data';

/** Bootstraps the server, and prints the result. Rejects with a {@link CliError} on failure. */
export async function init(options: InitOptions | InitJoinOptions): Promise<void> {
  if ('join' in options) return initJoining(options);
  const newGroups = await bootstrapFolder(options);
  const { id, data } = options;
  console.log(`bootstrapped server ${id} of cluster ${newGroups.join(', ')} in ${data}`);
}

async function initJoining(options: InitJoinOptions): Promise<void> {
  const { id, cluster, data } = options;
  const content = await readFolderContent(data);
  if (content.type === 'bootstrapped') throw occupiedError(data, content, otherFolderAdvice);
  const joinOptions = { ...options, address: addressText(options.address) };
  // Import lazily, because this module loads the whole server.
  const { prepareJoin } = await import('../members/join.js');
  const report = await prepareJoin(joinOptions);
  console.log(`created server ${id} of cluster ${cluster} in ${data}; it must run to be added`);
  for (const line of joinInstructions(report, joinOptions)) console.log(line);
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
  const newGroups: GroupFolderOptions[] = [];
  for (let groupOrdinal = 1; groupOrdinal <= groups; groupOrdinal++) {
    const folder = groupFolder(data, groupOrdinal);
    const content = await readFolderContent(folder);
    const name = groupName(cluster, groupOrdinal);
    if (content.type === 'empty')
      newGroups.push({ id, cluster: name, servers: groupAddresses(servers, groupOrdinal), folder });
    else if (content.id !== id || content.cluster !== name)
      throw occupiedError(folder, content, otherFolderAdvice);
  }
  // Bootstrap group 1 last: a server with `--wait-for-init` starts as soon as group 1 exists.
  for (const group of newGroups.toReversed())
    await promisify(bootstrapGroupFolder)(group).catch(throwAsCliError);
  if (newGroups.length > 0) return newGroups.map((group) => group.cluster);
  throw occupiedError(data, options, 'start it with "serve", without --bootstrap');
}

function occupiedError(folder: string, owner: Pick<InitOptions, 'id' | 'cluster'>, advice: string) {
  const { id, cluster } = owner;
  return new CliError(`${folder} holds server ${id} of cluster ${cluster} already; ${advice}`);
}
