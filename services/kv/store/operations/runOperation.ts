/**
 * Dispatches a command to its operation by opcode. Each key of `operation` must have a function of
 * the same name in one of the operation modules.
 */

import { finishSteps, type Steps } from '../../../../actors/applying/slicing.js';
import { MalformedDataError } from '../../protocol/fields.js';
import { errorReply, type Reply } from '../../protocol/reply.js';
import type { Keyspace } from '../keyspace.js';
import { CommandReader, firstQueryOpcode, operation } from '../kvCommand.js';
import { slotSizes } from '../slotSizes.js';
import * as keyOperations from './keyOperations.js';
import * as keyspaceOperations from './keyspaceOperations.js';
import type { KvOperation } from './operation.js';
import * as stringOperations from './stringOperations.js';
import { batch, transaction } from './transaction.js';

/** Executes a command. A malformed command returns an error and changes nothing. */
export function runOperation(keyspace: Keyspace, command: Uint8Array, version: number): Reply {
  const started = startOperation(keyspace, command, version);
  return started instanceof Uint8Array ? started : finishSteps(started);
}

/** Like `runOperation`, but returns the steps of an operation that may take long. */
export function startOperation(
  keyspace: Keyspace,
  command: Uint8Array,
  version: number,
): Reply | Steps<Reply> {
  const opcode = command[0] ?? 0;
  const run = operationsByOpcode[opcode];
  if (run === undefined) return unknownOperation(opcode);
  try {
    const started = run(keyspace, new CommandReader(command), version);
    return started instanceof Uint8Array ? started : catchMalformed(started);
  } catch (error) {
    return malformedReply(error);
  }
}

function* catchMalformed(steps: Steps<Reply>): Steps<Reply> {
  try {
    return yield* steps;
  } catch (error) {
    return malformedReply(error);
  }
}

function malformedReply(error: unknown): Reply {
  if (!(error instanceof MalformedDataError)) throw error;
  return errorReply(`ERR malformed command: ${error.message}`);
}

/** Executes a read-only command. Any other command returns an error. */
export function runQuery(keyspace: Keyspace, query: Uint8Array): Reply {
  return onlyReads(query) ? runOperation(keyspace, query, 0) : unknownOperation(query[0] ?? 0);
}

/** Whether a command is read-only: a query, or a transaction that contains only queries. */
export function onlyReads(command: Uint8Array): boolean {
  const opcode = command[0] ?? 0;
  if (opcode !== operation.transaction) return opcode >= firstQueryOpcode;
  try {
    const reader = new CommandReader(command);
    // A transaction with watched keys counts as a write: its log entry checks the versions.
    let isReadOnly = reader.varint() === 0;
    while (isReadOnly && reader.hasMore) {
      reader.next();
      isReadOnly = reader.start < reader.end && command[reader.start]! >= firstQueryOpcode;
    }
    return isReadOnly;
  } catch (error) {
    if (error instanceof MalformedDataError) return false;
    throw error;
  }
}

const unknownOperation = (opcode: number) =>
  errorReply(`ERR this release has no operation ${opcode}; upgrade all servers`);

const operationsByOpcode: readonly (KvOperation | undefined)[] = (() => {
  const byOpcode: (KvOperation | undefined)[] = Array.from({ length: 256 });
  const byName: Record<keyof typeof operation, KvOperation> = {
    ...stringOperations,
    ...keyOperations,
    ...keyspaceOperations,
    slotSizes,
    transaction: transaction(startOperation),
    batch: batch(startOperation),
  };
  for (const [name, opcode] of Object.entries(operation)) {
    byOpcode[opcode] = byName[name as keyof typeof operation];
  }
  return byOpcode;
})();
