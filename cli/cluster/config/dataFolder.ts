/** Inspects a server's data folder without modifying it. Every failure is a {@link CliError}. */
import { promisify } from 'node:util';
import {
  type FolderContent,
  inspectFolder,
  inspectGroups,
} from '../../../services/kv/process/nodeKvFolder.js';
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

/** Throws if the folder belongs to another server or cluster. */
export function assertFolderOwner(folder: string, actual: FolderOwner, expected: FolderOwner) {
  if (actual.cluster === expected.cluster && actual.id === expected.id) return;
  throw new CliError(
    `${folder} belongs to server ${actual.id} of cluster ${actual.cluster}, not to server ` +
      `${expected.id} of cluster ${expected.cluster}; choose another folder with --data`,
  );
}

/** Rejects if the folder `data` is empty or belongs to another server. */
export async function assertBootstrapped(server: FolderOwner & { readonly data: string }) {
  const { id, data } = server;
  const content = await readFolderContent(data);
  if (content.type === 'founded') return assertFolderOwner(data, content, server);
  const newClusterAdvice = 'for a new cluster, run "init" or pass --bootstrap once';
  const lostDataAdvice =
    'if it has lost its data, start it with --join under a new id, and swap it in with ' +
    '"raftchart member replace"';
  throw new CliError(
    `server ${id} was never bootstrapped in ${data}: ${newClusterAdvice}; ${lostDataAdvice}`,
  );
}
