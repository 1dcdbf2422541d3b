/** Inspects a server's data folder without modifying it. Every failure is a {@link CliError}. */
import { promisify } from 'node:util';
import {
  type FolderContent,
  inspectFolder,
  inspectGroups,
} from '../../../services/platform/host/nodeDataFolder.js';
import { CliError, throwAsCliError } from '../../cliError.js';

interface FolderOwner {
  readonly cluster: string;
  readonly id: string;
}

export function readFolderContent(folder: string): Promise<FolderContent> {
  return promisify(inspectFolder)(folder).catch(throwAsCliError);
}

/** Lists the additional Raft groups in a server's folder. */
export function readGroupFolders(folder: string) {
  return promisify(inspectGroups)(folder).catch(throwAsCliError);
}

/** One Raft group of a server, and the folder that holds its log. */
export interface StoredGroup {
  readonly name: string;
  readonly folder: string;
}

/** Lists the group in `data` and the groups below it. A missing folder has none. */
export async function readStoredGroups(data: string): Promise<readonly StoredGroup[]> {
  const first = { folder: data, content: await readFolderContent(data) };
  return [first, ...(await readGroupFolders(data))].flatMap(({ folder, content }) =>
    content.type === 'empty' ? [] : { name: content.cluster, folder },
  );
}

/** Returns the group that `--group` names. Throws if the folder does not hold it. */
export function groupNamed<G extends StoredGroup>(groups: readonly G[], name: string): G {
  const group = groups.find((other) => other.name === name);
  if (group !== undefined) return group;
  const names = groups.map((other) => other.name).join(', ') || 'none';
  throw new CliError(`--data holds no group ${name}; its groups: ${names}`);
}

/** Throws if the folder belongs to another server or cluster. */
export function assertFolderOwner(folder: string, actual: FolderOwner, expected: FolderOwner) {
  if (actual.cluster === expected.cluster && actual.id === expected.id) return;
  throw new CliError(
    `${folder} belongs to server ${actual.id} of cluster ${actual.cluster}, not to server ` +
      `${expected.id} of cluster ${expected.cluster}; check --id, --cluster and --data`,
  );
}

/** Rejects if the folder `data` is empty or belongs to another server. */
export async function assertBootstrapped(server: FolderOwner & { readonly data: string }) {
  const { id, data } = server;
  const content = await readFolderContent(data);
  if (content.type === 'bootstrapped') return assertFolderOwner(data, content, server);
  const newClusterAdvice = 'for a new cluster, run "init" or pass --bootstrap once';
  const lostDataAdvice =
    'if it has lost its data, start it with --join under a new id, and swap it in with ' +
    '"raftchart member replace"';
  throw new CliError(
    `server ${id} was never bootstrapped in ${data}: ${newClusterAdvice}; ${lostDataAdvice}`,
  );
}
