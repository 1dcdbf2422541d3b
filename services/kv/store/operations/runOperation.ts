/**
 * Dispatches a command to its operation by opcode. Each key of `operation` must have a function of
 * the same name in one of the operation modules.
 */
import { failure, type Reply } from '../../redis/reply.js';
import type { Keyspace } from '../keyspace.js';
import { CommandReader, firstQuery, operation } from '../kvCommand.js';
import { MalformedPieces } from '../pieces.js';
import * as keyOperations from './keyOperations.js';
import * as keyspaceOperations from './keyspaceOperations.js';
import type { Operation } from './operation.js';
import * as stringOperations from './stringOperations.js';
import { row, transaction } from './transaction.js';

/** Executes a command. A malformed command returns an error and changes nothing. */
export function runOperation(keyspace: Keyspace, command: Uint8Array, version: number): Reply {
  const code = command[0] ?? 0;
  const run = operations[code];
  if (run === undefined) return unknownOperation(code);
  try {
    return run(keyspace, new CommandReader(command), version);
  } catch (error) {
    if (!(error instanceof MalformedPieces)) throw error;
    return failure(`ERR malformed command: ${error.message}`);
  }
}

/** Executes a read-only command. Any other command returns an error. */
export function runQuery(keyspace: Keyspace, query: Uint8Array): Reply {
  return onlyReads(query) ? runOperation(keyspace, query, 0) : unknownOperation(query[0] ?? 0);
}

/** Whether a command is read-only: a query, or a transaction that contains only queries. */
export function onlyReads(command: Uint8Array): boolean {
  const code = command[0] ?? 0;
  if (code !== operation.transaction) return code >= firstQuery;
  try {
    const reader = new CommandReader(command);
    // A transaction with watched keys counts as a write: its log entry checks the versions.
    let isSo = reader.number() === 0;
    while (isSo && reader.hasMore) isSo = reader.piece()[0]! >= firstQuery;
    return isSo;
  } catch (error) {
    if (error instanceof MalformedPieces) return false;
    throw error;
  }
}

const unknownOperation = (code: number) =>
  failure(`ERR this release has no operation ${code}; upgrade all servers`);

const operations: readonly (Operation | undefined)[] = (() => {
  const byCode: (Operation | undefined)[] = Array.from({ length: 256 });
  const named: Record<keyof typeof operation, Operation> = {
    ...stringOperations,
    ...keyOperations,
    ...keyspaceOperations,
    transaction: transaction(runOperation),
    row: row(runOperation),
  };
  for (const [name, code] of Object.entries(operation)) {
    byCode[code] = named[name as keyof typeof operation];
  }
  return byCode;
})();
