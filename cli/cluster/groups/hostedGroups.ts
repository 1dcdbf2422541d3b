/** The further groups of which a process of `serve` has a server: its folder says which. */
import { promisify } from 'node:util';
import type { Address } from '../../../actors/transport/address.js';
import type { ServerId } from '../../../machines/entry.js';
import { firstGroup } from '../../../services/kv/hosting/groupName.js';
import type { KvGroupOptions } from '../../../services/kv/kvServerOptions.js';
import { inspectGroups } from '../../../services/kv/nodeKvFolder.js';
import { addressText } from '../../optionValues.js';
import { Refusal, refuse } from '../../refusal.js';
import { validateFolderOwner } from '../foundCluster.js';
import { groupAddress, groupAddresses } from './groupPorts.js';

interface FirstGroupOptions {
  readonly id: ServerId;
  readonly cluster: string;
  readonly data: string;
  /** The addresses of the first group. Default: those stored in each group's folder. */
  readonly servers?: Readonly<Record<ServerId, string>> | undefined;
  readonly listen?: Address | undefined;
}

/**
 * Returns the additional groups in the data folder. Rejects with a {@link Refusal} if one belongs
 * to another server.
 */
export async function hostedGroups({
  id,
  cluster,
  data,
  servers = {},
  listen,
}: FirstGroupOptions): Promise<readonly KvGroupOptions[]> {
  const groups = await promisify(inspectGroups)(data).catch(refuse);
  return groups.map(({ number, folder, content }) => {
    const expected = { id, cluster: `${firstGroup(cluster)}/${number}` };
    const ownerError = validateFolderOwner(folder, content, expected);
    if (ownerError !== undefined) throw new Refusal(ownerError);
    return {
      cluster: content.cluster,
      servers: groupAddresses(servers, number),
      ...(listen === undefined ? {} : { listen: addressText(groupAddress(listen, number)) }),
      folder,
    };
  });
}
