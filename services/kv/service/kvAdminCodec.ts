/**
 * Encodes the requests of shard administration (`../../platform/sharding/admin/`) for the store.
 */

import { errorTextOf } from '../../platform/host/connections/commandOutcome.js';
import { encodeCommand } from '../../platform/redis/protocol/commandEncoding.js';
import { slotCount } from '../../platform/redis/protocol/keySlot.js';
import { latin1 } from '../../platform/redis/protocol/latin1.js';
import { slotCodec } from '../../platform/redis/protocol/slotCodec.js';
import type { AdminCodec } from '../../platform/sharding/admin/storeAccess.js';
import { operation } from '../store/kvCommand.js';
import { decodeSizes, encodeSizesQuery } from '../store/slotSizes.js';

export const kvAdminCodec: AdminCodec = {
  ...slotCodec,
  slotCount,
  countQuery: encodeCommand(operation.count, 0),
  readCount: (reply) => Number(latin1(reply, 1)),
  sizesQuery: encodeSizesQuery,
  readSizes: decodeSizes,
  readError: errorTextOf,
};
