/** Determines which shards a command or query of replicated machines accesses. */

import { fromStored } from '../../model/state/commandCodec.js';
import { addressOf } from '../../model/state/instance.js';
import { shardOfAddress } from '../../model/state/shardMapping.js';
import type { SystemCommand } from '../../model/systemCommand.js';

const kindsWithKey = ['send', 'retry', 'forget', 'repair', 'catchUp', 'erase', undefined];

/** Returns the shard of an instance, from 0 to 255. */
export function shardOf(machine: string, key: string): number {
  return shardOfAddress(addressOf(machine, key));
}

/**
 * Returns the shards that a request accesses. The list is empty for a request to the whole group,
 * such as a scan. Such requests skip the shards that the group does not serve.
 */
export function shardsOfRequest(request: unknown): readonly number[] {
  const command = fromStored(request) as SystemCommand | undefined;
  const isDelivery =
    command?.kind === 'deliver' ||
    command?.kind === 'deliverExtended' ||
    command?.kind === 'deliverAsks';
  if (isDelivery && Array.isArray(command.messages)) {
    return [...new Set(command.messages.map((message) => shardOfAddress(String(message?.to))))];
  }
  if (command?.kind === 'linkWait') return [shardOfAddress(String(Object(command).to))];
  if (command?.kind === 'batch' && Array.isArray(command.commands)) {
    const shards = command.commands.map((item) =>
      shardOf(String(item?.machine), String(item?.key)),
    );
    return [...new Set(shards)];
  }
  const isGroupWide = !kindsWithKey.includes(command?.kind);
  const { machine, key } = Object(request) as {
    readonly machine?: unknown;
    readonly key?: unknown;
  };
  return isGroupWide || typeof key !== 'string' ? [] : [shardOf(String(machine), key)];
}
