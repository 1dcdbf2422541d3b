/** The commands on hashes, lists, sets, sorted sets and streams. */
import { blockingPopCommands } from './collections/blockingPops.js';
import { hashCommands } from './collections/hashes.js';
import { listCommands } from './collections/lists.js';
import { setCommands } from './collections/sets.js';
import { sortCommands } from './collections/sort.js';
import { sortedSetCommands } from './collections/sortedSets.js';
import { streamCommands } from './collections/streams.js';
import type { StoreCommand } from './command.js';

export const collectionCommands: readonly StoreCommand[] = [
  ...hashCommands,
  ...listCommands,
  ...setCommands,
  ...sortedSetCommands,
  ...streamCommands,
  ...sortCommands,
  ...blockingPopCommands,
];
