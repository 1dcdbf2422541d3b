/** The commands on hashes, lists, sets, sorted sets and streams. */
import type { StoreCommand } from './command.js';

export const collectionCommands: readonly StoreCommand[] = [];
