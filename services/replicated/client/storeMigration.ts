/**
 * Read-through migration: a reader that finds an instance ahead of the leader's sweep has it
 * migrated at once, through the log, and so sees exactly what is stored.
 */
import type { ReadOptions } from '../../../actors/server.js';
import { toStored } from '../model/state/commandCodec.js';
import type { InstanceQuery, InstanceView, SendResult } from '../model/state/instanceCommand.js';
import type { BatchingConnection } from './directConnection.js';
import { sendRequest } from './sendRequest.js';

/**
 * Resolves with the migrated instance. Resolves with undefined if the read is local or the command
 * fails, because a read must succeed while the group takes no writes.
 */
export async function storeMigration(
  connection: BatchingConnection,
  { machine, key }: InstanceQuery,
  { consistency, signal, timeoutMs }: ReadOptions = {},
): Promise<InstanceView | undefined> {
  if (consistency === 'local') return undefined;
  // Every command first adapts its instance. This one does nothing else, and creates none.
  const command = toStored({ kind: 'send', machine, key, events: [] });
  try {
    const options = { signal, timeoutMs };
    const result = await sendRequest<SendResult>(connection, 'execute', command, options);
    return result.snapshot && (result as InstanceView);
  } catch {
    signal?.throwIfAborted();
    return undefined;
  }
}
