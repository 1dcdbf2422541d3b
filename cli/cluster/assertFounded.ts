/** Refuses to start a server in a folder that was not founded for it. */

import { Refusal } from '../refusal.js';
import { folderContent, foreignFolder } from './foundCluster.js';
import type { InitOptions } from './init.js';

/** Rejects with a {@link Refusal} where there is nothing, or what is another server's. */
export async function assertFounded({
  id,
  cluster,
  data,
}: Omit<InitOptions, 'servers'>): Promise<void> {
  const content = await folderContent(data);
  if (content.type === 'empty') {
    const first = 'if its cluster is new, found it once, with "init" or with --bootstrap';
    const lost =
      'if it has lost its data, start it with --join under a new id, and put that in its place ' +
      'with "raftchart member replace"';
    throw new Refusal(`server ${id} was never founded in ${data}: ${first}; ${lost}`);
  }
  const foreign = foreignFolder(data, content, { cluster, id });
  if (foreign !== undefined) throw new Refusal(foreign);
}
