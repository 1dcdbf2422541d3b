/** Encodes the requests of shard administration (`../../sharding/admin/`) for the store. */
import type { AdminCodec } from '../../sharding/admin/storeAccess.js';
import { latin1 } from '../../host/protocol/latin1.js';
import { slotCount } from '../../host/protocol/keySlot.js';
import { encodeCommand, operation } from '../store/kvCommand.js';
import { decodeSizes, encodeSizesQuery } from '../store/slotSizes.js';
import { slotCodec } from '../store/slots.js';
import { errorTextOf } from '../../host/connections/commandOutcome.js';

export const kvAdminCodec: AdminCodec = {
  ...slotCodec,
  slotCount,
  countQuery: encodeCommand(operation.count, 0),
  readCount: (reply) => Number(latin1(reply, 1)),
  sizesQuery: encodeSizesQuery,
  readSizes: decodeSizes,
  readError: errorTextOf,
};
