/** The commands on scripts and pub/sub. */
import type { StoreCommand } from './command.js';

export const scriptCommands: readonly StoreCommand[] = [];
