/** Determines which shards a command or query of replicated machines accesses. */

import { storedKindOf } from '../../model/state/commandCodec.js';
import { addressOf } from '../../model/state/instance.js';
import { shardOfAddress } from '../../model/state/shardMapping.js';

const kindsWithKey = new Set<unknown>([
  undefined,
  'send',
  'retry',
  'forget',
  'repair',
  'catchUp',
  'erase',
]);
const deliveryKinds = new Set<unknown>(['deliver', 'deliverExtended', 'deliverAsks']);

/** Returns the shard of an instance, from 0 to 255. */
export function shardOf(machine: string, key: string): number {
  return shardOfAddress(addressOf(machine, key));
}

/**
 * Returns the shards that a request accesses. The list is empty for a request to the whole group,
 * such as a scan. Such requests skip the shards that the group does not serve.
 */
export function shardsOfRequest(request: unknown): readonly number[] {
  const kind = storedKindOf(request);
  const { machine, key, to, messages, commands } = Object(request) as Record<string, unknown>;
  if (kindsWithKey.has(kind)) return typeof key === 'string' ? [shardOf(String(machine), key)] : [];
  if (deliveryKinds.has(kind) && Array.isArray(messages))
    return [...new Set(messages.map((message) => shardOfAddress(String(message?.to))))];
  if (kind === 'linkWait') return [shardOfAddress(String(to))];
  if (kind === 'batch' && Array.isArray(commands))
    return [...new Set(commands.map((item) => shardOf(String(item?.machine), String(item?.key))))];
  return [];
}
