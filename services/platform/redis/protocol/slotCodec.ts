/** The binary encoding of shard control commands, and of the query for a group's shard status. */

import { decoder, encoder } from '../../../../actors/wire/utf8.js';
import {
  decodeShardOrder,
  encodeShardOrder,
  type ShardVerdict,
} from '../../sharding/shards/controlCommands.js';
import type { ShardCodec } from '../../sharding/shards/shardCodec.js';
import type { ShardStatus } from '../../sharding/shards/shardStatus.js';
import { bytesReadingsCodec } from '../../sharding/transactions/readValidationCodec.js';
import { bytesTransactionCodec } from '../../sharding/transactions/transactionCodec.js';
import { reservedOpcodes } from './commandEncoding.js';
import type { Reply } from './reply.js';

/** First byte of the result of a transaction control command. No reply type uses it. */
const transactionResultType = 0;
/** First byte of the result of validating a cross-group read. No reply type uses it. */
const readingsResultType = 1;

/**
 * Encodes shard control commands among the store's commands. Their results are JSON in a bulk
 * reply.
 */
export const slotCodec: ShardCodec<Uint8Array, Reply> = {
  order: encodeShardOrder,
  readOrder: decodeShardOrder,
  statusQuery: Uint8Array.of(reservedOpcodes.shardStatus),
  isStatusQuery: (query) => (query as Uint8Array)[0] === reservedOpcodes.shardStatus,
  answer: (result) => encoder.encode(`$${JSON.stringify(result)}`),
  readAnswer(result) {
    const text = decoder.decode(result as Uint8Array);
    return text.startsWith('${')
      ? (JSON.parse(text.slice(1)) as ShardVerdict | ShardStatus)
      : undefined;
  },
  transactions: bytesTransactionCodec(reservedOpcodes.transactionControl, transactionResultType),
  readings: bytesReadingsCodec(reservedOpcodes.readValidation, readingsResultType),
};
