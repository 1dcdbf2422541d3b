/** The commands on hashes, lists, sets, sorted sets and streams. */
import { blockingPopCommands } from './collections/blockingPops.js';
import { hashCommands } from './collections/hashes.js';
import { listCommands } from './collections/lists.js';
import { setCommands } from './collections/sets.js';
import { sortCommands } from './collections/sort.js';
import { sortedSetCommands } from './collections/sortedSets.js';
import { streamDeliveryCommands } from './collections/streamDelivery.js';
import { streamGroupCommands } from './collections/streamGroups.js';
import { streamInfoCommands } from './collections/streamInfo.js';
import { streamCommands } from './collections/streams.js';
import type { StoreCommand } from './command.js';

export const collectionCommands: readonly StoreCommand[] = [
  ...hashCommands,
  ...listCommands,
  ...setCommands,
  ...sortedSetCommands,
  ...streamCommands,
  ...streamGroupCommands,
  ...streamDeliveryCommands,
  ...streamInfoCommands,
  ...sortCommands,
  ...blockingPopCommands,
];
