/** The commands on scripts and pub/sub. */
import type { Operation, StoreCommand } from './command.js';

export const scriptCommands: readonly StoreCommand[] = [];
export const scriptOperations: readonly Operation[] = [];
