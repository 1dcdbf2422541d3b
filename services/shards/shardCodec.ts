/** The encoding of sharding's control commands and their results. */
import { jsonTransactionCodec, type TransactionCodec } from '../transactions/transactionCodec.js';
import { jsonReadingsCodec, type ReadingsCodec } from './readingsCodec.js';
import {
  carriesChunk,
  fromBase64,
  type ShardOrder,
  type ShardVerdict,
  toBase64,
} from './shardOrder.js';
import type { ShardStatus } from './shardStatus.js';

/**
 * Embeds sharding's control commands in a state machine's command and result types. `order` encodes
 * a control command and `answer` encodes its result. The default codec uses JSON.
 */
export interface ShardCodec<C, R> {
  order(order: ShardOrder): C;
  /** Decodes a control command. Returns undefined for any other command. */
  readOrder(command: C): ShardOrder | undefined;
  /** The query that returns a {@link ShardStatus}. */
  readonly statusQuery: C;
  isStatusQuery(query: unknown): boolean;
  answer(answer: ShardVerdict | ShardStatus): R;
  readAnswer(answer: unknown): ShardVerdict | ShardStatus | undefined;
  /** The codec for cross-group transactions. Without it, they are disabled. */
  readonly transactions?: TransactionCodec<C, R> | undefined;
  /** The codec for validating read-only transactions. Without it, they cannot be validated. */
  readonly readings?: ReadingsCodec<C, R> | undefined;
}

interface ShardEnvelope {
  readonly '@shards'?: ShardOrder | 'status';
}

/** The codec for JSON commands and results. */
export const jsonShardCodec: ShardCodec<unknown, unknown> = {
  order: (order) => ({
    '@shards': carriesChunk(order) ? { ...order, bytes: toBase64(order.bytes) } : order,
  }),
  readOrder(command) {
    const order = (command as ShardEnvelope | null | undefined)?.['@shards'];
    if (order === undefined || order === 'status') return undefined;
    if (!carriesChunk(order)) return order;
    return { ...order, bytes: fromBase64(order.bytes as unknown as string) };
  },
  statusQuery: { '@shards': 'status' },
  isStatusQuery: (query) => (query as ShardEnvelope | null | undefined)?.['@shards'] === 'status',
  answer: (answer) => answer,
  readAnswer: (answer) => answer as ShardVerdict | ShardStatus,
  transactions: jsonTransactionCodec,
  readings: jsonReadingsCodec,
};
