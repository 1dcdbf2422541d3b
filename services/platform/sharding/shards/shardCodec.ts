/** Encodes and decodes the control commands of the sharding protocol, and their results. */

import { decodeBase64, encodeBase64 } from '../../../../actors/wire/base64.js';
import { jsonReadingsCodec, type ReadingsCodec } from '../transactions/readValidationCodec.js';
import { jsonTransactionCodec, type TransactionCodec } from '../transactions/transactionCodec.js';
import { carriesChunk, type ShardOrder, type ShardVerdict } from './controlCommands.js';
import type { ShardStatus } from './shardStatus.js';

/**
 * Embeds sharding's control commands in a state machine's command and result types. `order` encodes
 * a control command and `answer` encodes its result. The default codec uses JSON.
 */
export interface ShardCodec<C, R> {
  order(controlCommand: ShardOrder): C;
  /** Decodes a control command. Returns undefined for any other command. */
  readOrder(command: C): ShardOrder | undefined;
  /** The query that returns a {@link ShardStatus}. */
  readonly statusQuery: C;
  isStatusQuery(query: unknown): boolean;
  answer(result: ShardVerdict | ShardStatus): R;
  readAnswer(result: unknown): ShardVerdict | ShardStatus | undefined;
  /** The codec for cross-group transactions. Without it, they are disabled. */
  readonly transactions?: TransactionCodec<C, R> | undefined;
  /** The codec for validating read-only transactions. Without it, those transactions fail. */
  readonly readings?: ReadingsCodec<C, R> | undefined;
}

type ShardEnvelope = { readonly '@shards'?: ShardOrder | 'status' } | null | undefined;

export const jsonShardCodec: ShardCodec<unknown, unknown> = {
  order: (controlCommand) => ({
    '@shards': carriesChunk(controlCommand)
      ? { ...controlCommand, bytes: encodeBase64(controlCommand.bytes) }
      : controlCommand,
  }),
  readOrder(command) {
    const controlCommand = (command as ShardEnvelope)?.['@shards'];
    if (controlCommand === undefined || controlCommand === 'status') return undefined;
    if (!carriesChunk(controlCommand)) return controlCommand;
    const bytes = decodeBase64(controlCommand.bytes as unknown as string);
    if (bytes === undefined) throw new TypeError('the chunk of a shard is not valid base64');
    return { ...controlCommand, bytes };
  },
  statusQuery: { '@shards': 'status' },
  isStatusQuery: (query) => (query as ShardEnvelope)?.['@shards'] === 'status',
  answer: (result) => result,
  readAnswer: (result) => result as ShardVerdict | ShardStatus,
  transactions: jsonTransactionCodec,
  readings: jsonReadingsCodec,
};
