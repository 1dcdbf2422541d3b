/** Implements `raftchart actors erase`. */
import type { EraseRequest } from '../../services/operations/admin/actorAdmin.js';
import { AdminHttpError } from '../../services/operations/admin/httpAdmin.js';
import { CliError } from '../cliError.js';
import { type AdminOptions, printInstances, withAdmin } from './adminClient.js';

/** How long the command waits for servers that are at work, in ms. */
const waitMsMax = 30 * 60_000;

export async function eraseActors(request: EraseRequest, options: AdminOptions): Promise<void> {
  const endMs = performance.now() + waitMsMax;
  const { isComplete, problems } = await withAdmin(options, async (admin) => {
    let result = await admin.erase!(request).catch(async (error: unknown) => {
      if (!(error instanceof AdminHttpError) || ![404, 405].includes(error.status)) throw error;
      // This fails too if the server has no actors.
      await admin.machines();
      throw new CliError(`${options.http} runs a release of raftchart that cannot erase`);
    });
    while (result.cursor !== undefined && performance.now() < endMs)
      result = await admin.erase!({ cursor: result.cursor });
    return result;
  });
  const success = 'Erased from the files of all servers. Earlier backups still have the data.';
  printInstances(options, { isComplete, problems }, isComplete ? [success] : problems);
  if (!isComplete)
    throw new CliError('the erasure is not complete; remove the cause, and repeat it');
}
