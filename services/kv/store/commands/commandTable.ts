/**
 * The command table: one record for each data command, from which everything else is derived.
 *
 * A record (`command.ts`) has the command's name, arity, flags, keys, syntax, opcode, reply size,
 * work estimate and implementation. To add a command, add a `defineCommand` with an unused opcode
 * to the list of its data type:
 *
 * ```ts
 * defineCommand({
 *   name: 'hlen', opcode: 170, arity: 2, flags: 'readonly fast', group: 'hash', keys: oneKey,
 *   reply: 'short', work: constantWork, syntax: 'key', summary: 'Counts the fields of a hash.',
 *   run: (args, { keyspace }) => integer(countFields(keyspace, args.span(1))),
 * });
 * ```
 *
 * Parts:
 * - `execution.ts` runs encoded commands, `transaction.ts` EXEC and batches, and `scriptCaller.ts`
 *   the commands that a script calls.
 * - `commandTraits.ts` and `../slots.ts` tell the pipeline, the routing and the log what they
 *   need to know about an encoded command.
 * - `../../redis/commands/commandTable.ts` adds the commands of the connection and the server.
 *   COMMAND, the ACL and the manual's list read that table.
 *
 * Invariants:
 * - An opcode never changes its meaning, because logs contain it. Writes are below 120, and reads
 *   from 128 on.
 * - A command whose opcode a release does not know is logged under an entry kind that this release
 *   refuses. A server that meets an unknown opcode all the same stops, instead of diverging.
 * - A command that fails has changed nothing. Scripts are the exception, as in Redis.
 */

import { reservedOpcodes } from '../../../platform/redis/protocol/commandEncoding.js';
import { utilityCommands } from '../../../platform/redis/protocol/utilityCommands.js';
import { isContainer } from '../kvCommand.js';
import { bitCommands } from './bitCommands.js';
import { bitFieldCommands } from './bitFields.js';
import { collectionCommands } from './collectionCommands.js';
import type { Operation, StoreCommand } from './command.js';
import { keyCommands } from './keyCommands.js';
import { keyOperations } from './keyOperations.js';
import { keyStateOperation } from './keyState.js';
import { keyspaceCommands } from './keyspaceCommands.js';
import { keyspaceOperations } from './keyspaceOperations.js';
import { lcsCommand } from './lcs.js';
import { objectCommands } from './objectCommands.js';
import { pubSubCommands, pubSubOperations } from './pubSubCommands.js';
import { scriptCommands, scriptOperations } from './scriptCommands.js';
import { stringCommands } from './stringCommands.js';
import { stringOperations } from './stringOperations.js';

export const storeCommands: readonly StoreCommand[] = [
  ...stringCommands,
  lcsCommand,
  ...bitCommands,
  ...bitFieldCommands,
  ...keyCommands,
  ...objectCommands,
  ...keyspaceCommands,
  ...collectionCommands,
  ...scriptCommands,
  ...pubSubCommands,
  ...utilityCommands,
];

export const storeCommandsByName: ReadonlyMap<string, StoreCommand> = new Map(
  storeCommands.map((command) => [command.name, command]),
);
if (storeCommandsByName.size < storeCommands.length) throw new Error('A command is defined twice.');

/** The operation of each opcode. Transactions and batches have none. */
export const operationsByOpcode: readonly (Operation | undefined)[] = indexByOpcode([
  ...stringOperations,
  ...keyOperations,
  ...keyspaceOperations,
  ...scriptOperations,
  ...pubSubOperations,
  keyStateOperation,
  ...storeCommands.flatMap(({ operation }) => operation ?? []),
]);

function indexByOpcode(operations: readonly Operation[]): (Operation | undefined)[] {
  const byOpcode = Array.from<Operation | undefined>({ length: 256 });
  const reserved: readonly number[] = Object.values(reservedOpcodes);
  for (const operation of operations) {
    const { opcode } = operation;
    const isTaken = byOpcode[opcode] !== undefined || isContainer(opcode);
    if (isTaken || reserved.includes(opcode) || opcode < 1 || opcode > 255)
      throw new Error(`The opcode ${opcode} is not free.`);
    byOpcode[opcode] = operation;
  }
  return byOpcode;
}
