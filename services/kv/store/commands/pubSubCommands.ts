/** The commands on scripts and pub/sub. */
import type { Operation, StoreCommand } from './command.js';

export const pubSubCommands: readonly StoreCommand[] = [];
export const pubSubOperations: readonly Operation[] = [];
