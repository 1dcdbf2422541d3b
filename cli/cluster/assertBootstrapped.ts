/** Prevents a server from starting in a folder that was not bootstrapped for it. */

import { CliError } from '../cliError.js';
import { readFolderContent, validateFolderOwner } from './bootstrapCluster.js';
import type { InitOptions } from './init.js';

/** Rejects with a {@link CliError} if the folder is empty or belongs to another server. */
export async function assertBootstrapped({
  id,
  cluster,
  data,
}: Omit<InitOptions, 'servers'>): Promise<void> {
  const content = await readFolderContent(data);
  if (content.type === 'empty') {
    const newClusterAdvice = 'for a new cluster, run "init" or pass --bootstrap once';
    const lostDataAdvice =
      'if it has lost its data, start it with --join under a new id, and swap it in with ' +
      '"raftchart member replace"';
    throw new CliError(
      `server ${id} was never bootstrapped in ${data}: ${newClusterAdvice}; ${lostDataAdvice}`,
    );
  }
  const ownerError = validateFolderOwner(data, content, { cluster, id });
  if (ownerError !== undefined) throw new CliError(ownerError);
}
