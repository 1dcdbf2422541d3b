/** Encodes the requests of shard administration (`../../sharding/admin/`) for the store. */

import { errorTextOf } from '../../host/connections/commandOutcome.js';
import { encodeCommand } from '../../host/protocol/commandEncoding.js';
import { slotCount } from '../../host/protocol/keySlot.js';
import { latin1 } from '../../host/protocol/latin1.js';
import { slotCodec } from '../../host/protocol/slotCodec.js';
import type { AdminCodec } from '../../sharding/admin/storeAccess.js';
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
