/** The commands that every process serves: those of connections, users and administration. */

import { utilityCommands } from '../protocol/utilityCommands.js';
import type { RedisCommand } from '../session.js';
import { aclCommands } from './aclCommands.js';
import { clientCommands } from './clientCommands.js';
import { clusterCommands } from './clusterCommands.js';
import { inGroup, mergeCommands, submit, withHandler } from './command.js';
import { introspectionCommands } from './introspectionCommands.js';
import { serverCommands } from './serverCommands.js';
import { transactionCommands } from './transactionCommands.js';

/** `table` returns the port's whole table, which COMMAND and ACL describe. */
export function hostCommands(table: () => readonly RedisCommand[]): readonly RedisCommand[] {
  return [
    ...utilityCommands.map((record) => withHandler(record, submit.bind(undefined, record))),
    ...inGroup('transactions', transactionCommands),
    ...inGroup('connection', clientCommands),
    ...inGroup('cluster', clusterCommands),
    ...inGroup('server', [
      ...serverCommands,
      ...introspectionCommands(table),
      ...aclCommands(table),
    ]),
  ];
}

/** The table of a port that serves no data. */
export const adminCommandTable: readonly RedisCommand[] = mergeCommands(
  hostCommands(() => adminCommandTable),
);
