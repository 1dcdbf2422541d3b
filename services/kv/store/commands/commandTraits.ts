/** Looks up the properties of an encoded command that pipelining, routing and the log depend on. */

import { crc32 } from '../../../../actors/wire/crc32.js';
import {
  CommandReader,
  commandHeaderBytes,
  firstQueryOpcode,
} from '../../../platform/redis/protocol/commandEncoding.js';
import { MalformedDataError } from '../../../platform/redis/protocol/fields.js';
import type { Keyspace } from '../keyspace.js';
import { isContainer, operation } from '../kvCommand.js';
import { Arguments } from './arguments.js';
import {
  constantWork,
  type Operation,
  perArgumentWork,
  rawArguments,
  type SlotScope,
  searchPerArgument,
} from './command.js';
import { operationsByOpcode, storeCommands } from './commandTable.js';
import { countArguments } from './encodedFields.js';
import { pubSubOpcode } from './pubSubCommands.js';
import { scriptWork } from './scriptCommands.js';

/** Calls `read`. Returns `fallback` if the command is malformed; executing it reports the error. */
export function unlessMalformed<T>(fallback: T, read: () => T): T {
  try {
    return read();
  } catch (error) {
    if (error instanceof MalformedDataError) return fallback;
    throw error;
  }
}

/** Returns a reader at the first command of a transaction or batch, after the watched keys. */
export function nestedCommandReader(container: Uint8Array): CommandReader {
  const reader = new CommandReader(container);
  if (reader.opcode === operation.batch) return reader;
  for (let remaining = reader.varint(); remaining > 0; remaining--) {
    reader.next();
    reader.varint();
  }
  return reader;
}

/** Whether `test` holds for the opcode of any command in a transaction or batch. */
function hasNestedOpcode(container: Uint8Array, test: (opcode: number) => boolean): boolean {
  for (const reader = nestedCommandReader(container); reader.hasMore;) {
    reader.next();
    if (test(reader.start < reader.end ? container[reader.start]! : 0)) return true;
  }
  return false;
}

/** Returns an operation's fields, numbered from 1. Throws `MalformedDataError`. */
export function argumentsOf({ hasRawArguments }: Operation, command: Uint8Array): Arguments {
  return hasRawArguments
    ? rawArguments(command)
    : Arguments.fromFields(command, commandHeaderBytes);
}

/** Returns the scope of an operation that names slots instead of keys. */
export function slotScopeOf(opcode: number | undefined): SlotScope | undefined {
  const keys = operationsByOpcode[opcode ?? 0]?.keys;
  return keys !== undefined && 'slotsOf' in keys ? keys : undefined;
}

/** Whether a command is read-only: a query, or a transaction that contains only queries. */
export function onlyReads(command: Uint8Array): boolean {
  const opcode = command[0] ?? 0;
  if (opcode !== operation.transaction) return opcode >= firstQueryOpcode;
  // A transaction with watched keys counts as a write: its log entry checks the versions.
  return unlessMalformed(
    false,
    () =>
      new CommandReader(command).varint() === 0 &&
      !hasNestedOpcode(command, (nested) => nested < firstQueryOpcode),
  );
}

/** Whether a command's reply can contain copies of stored values or keys, of any length. */
export function mayHaveLongReply(command: Uint8Array): boolean {
  const reply = operationsByOpcode[command[0]!]?.reply ?? 'long';
  return (typeof reply === 'function' ? reply(command[1]!) : reply) === 'long';
}

const isOrderedOpcode = (opcode: number): boolean =>
  opcode === pubSubOpcode.register || operationsByOpcode[opcode]?.hasRawArguments === true;

/**
 * Whether a write without keys may publish, subscribe or run a script, so that all processes must
 * send it to the same group.
 */
export function needsCommonGroup(command: Uint8Array): boolean {
  const opcode = command[0] ?? 0;
  if (!isContainer(opcode)) return isOrderedOpcode(opcode);
  return unlessMalformed(false, () => hasNestedOpcode(command, isOrderedOpcode));
}

const isLevel5Opcode = (opcode: number): boolean => operationsByOpcode[opcode]?.isOfLevel5 === true;

/** Whether a command is, or contains, one that feature level 5 added. */
export function hasLevel5Opcode(command: Uint8Array): boolean {
  const opcode = command[0] ?? 0;
  return isContainer(opcode) ? hasLevel5Part(command) : isLevel5Opcode(opcode);
}

/** A function of its own, so that a single command allocates no closure. */
const hasLevel5Part = (container: Uint8Array): boolean =>
  unlessMalformed(false, () => hasNestedOpcode(container, isLevel5Opcode));

const isOpenEndedByOpcode: readonly boolean[] = operationsByOpcode.map(
  (definition) =>
    definition !== undefined &&
    ![constantWork, perArgumentWork, searchPerArgument].includes(definition.work),
);

/**
 * Whether a command's work may exceed a multiple of its size plus one value, so that it needs
 * limits. That holds for a transaction or batch if it holds for one of its commands, or if their
 * replies may add up to the limit.
 */
export function isOpenEnded(command: Uint8Array): boolean {
  const opcode = command[0] ?? 0;
  return isContainer(opcode) ? hasOpenEndedPart(command) : isOpenEndedByOpcode[opcode]!;
}

/** A function of its own, so that a single command allocates no closure. */
function hasOpenEndedPart(command: Uint8Array): boolean {
  const isTransaction = command[0] === operation.transaction;
  return unlessMalformed(false, () =>
    hasNestedOpcode(
      command,
      (nested) => isOpenEndedByOpcode[nested]! || (isTransaction && mayHitLimit(nested)),
    ),
  );
}

const isScriptOpcode = (opcode: number): boolean => operationsByOpcode[opcode]?.work === scriptWork;

/** Returns a hash of the source or SHA-1 of the first script that a command calls, if any. */
export function scriptIdOf(command: Uint8Array): number | undefined {
  const opcode = command[0] ?? 0;
  return isContainer(opcode) || isScriptOpcode(opcode) ? firstScriptIdOf(command) : undefined;
}

const firstScriptIdOf = (command: Uint8Array): number | undefined =>
  unlessMalformed(undefined, () => {
    if (!isContainer(command[0]!)) return hashOfScript(command);
    for (const reader = nestedCommandReader(command); reader.hasMore;) {
      reader.next();
      if (reader.start < reader.end && isScriptOpcode(command[reader.start]!))
        return hashOfScript(command.subarray(reader.start, reader.end));
    }
    return undefined;
  });

function hashOfScript(call: Uint8Array): number {
  const reader = new CommandReader(call);
  reader.next();
  return crc32(call, reader.start, reader.end);
}

/** The writes that work while memory is full, although some of them add a few bytes. */
const opcodesAllowedWhenFull = new Set<number>([
  operation.remove,
  operation.expire,
  operation.persist,
  operation.getAndRemove,
  operation.getAndExpire,
  operation.rename,
  operation.clear,
  operation.clearSlots,
  operation.trackCreations,
  operation.requireLevel5,
  ...storeCommands.flatMap(({ operation: own, flags, group }) =>
    own === undefined || flags.includes('denyoom') || group === 'scripting' ? [] : [own.opcode],
  ),
]);

const mayAddDataByOpcode: readonly boolean[] = operationsByOpcode.map(
  (definition, opcode) =>
    definition !== undefined && opcode < firstQueryOpcode && !opcodesAllowedWhenFull.has(opcode),
);

/** Whether `maxmemory` applies to a command, or to a command of a transaction or batch. */
export function mayAddData(command: Uint8Array): boolean {
  const opcode = command[0] ?? 0;
  if (!isContainer(opcode)) return mayAddDataByOpcode[opcode]!;
  return unlessMalformed(false, () =>
    hasNestedOpcode(command, (nested) => mayAddDataByOpcode[nested]!),
  );
}

/** Whether a command may be rolled back in an entry with limits. */
export const mayExceedLimits = (command: Uint8Array): boolean =>
  isOpenEnded(command) || mayAddData(command);

/** Whether a command can fail on the length of a reply or of a string. */
const mayHitLimit = (opcode: number): boolean =>
  opcode === operation.get ||
  opcode === operation.append ||
  (operationsByOpcode[opcode]?.reply ?? 'short') !== 'short';

/** The size limit for a query that goes through the log, and is thus written to every disk. */
export const loggedQueryBytesMax = 4 * 1024;
/** The highest COUNT of a SCAN that is cheap enough for every server to run. */
const cheapScanCountMax = 1000;

/**
 * Whether a query may go through the log as an entry that changes nothing. The log then orders the
 * query relative to the surrounding writes. If the query takes long, only the servers that respond
 * evaluate it (`../storeSlicing.ts`). `hasOneLog` says whether one group holds all keys.
 */
export function mayBeLogged(query: Uint8Array, hasOneLog: boolean): boolean {
  // Whether a WATCH may be logged depends on its keys; see `../../redis/watchPlacement.ts`.
  if (query.length > loggedQueryBytesMax || query[0] === operation.versions) return false;
  // With several groups, no single log could order a read of all keys relative to all writes.
  return hasOneLog || slotScopeOf(query[0])?.coversKeyspace !== true;
}

/** Whether a query's cost grows with the number of keys. */
export function examinesManyKeys(query: Uint8Array): boolean {
  if (query[0] !== operation.scan) return query[0] === operation.keys;
  const reader = new CommandReader(query);
  reader.next();
  return reader.integer() > cheapScanCountMax;
}

/**
 * Whether a command must be its connection's only write in flight. Clearing keys can span several
 * groups, whose logs are not ordered relative to each other.
 */
export function isExclusive(command: Uint8Array): boolean {
  const opcode = command[0] ?? 0;
  return opcode < firstQueryOpcode && slotScopeOf(opcode)?.coversKeyspace === true;
}

/** Estimates a command's work; see `Work`. Returns 0 for a malformed command. */
export function workOf(keyspace: Keyspace, command: Uint8Array): number {
  const definition = operationsByOpcode[command[0] ?? 0];
  if (definition === undefined ? !isContainer(command[0]) : definition.work === constantWork)
    return 0;
  return unlessMalformed(0, () => {
    if (definition === undefined) return workOfContainer(keyspace, command);
    if (definition.work === perArgumentWork) return countArguments(new CommandReader(command));
    return definition.work(argumentsOf(definition, command), keyspace);
  });
}

function workOfContainer(keyspace: Keyspace, container: Uint8Array): number {
  let work = container[0] === operation.batch ? 0 : new CommandReader(container).varint();
  for (const reader = nestedCommandReader(container); reader.hasMore; work++) {
    reader.next();
    // Only commands with variable work are estimated. Nested transactions and batches never run.
    if ((operationsByOpcode[container[reader.start]!]?.work ?? constantWork) !== constantWork)
      work += workOf(keyspace, container.subarray(reader.start, reader.end));
  }
  return work;
}

/** Whether a command is a write of the store, and neither a read nor a control command. */
export function isClientWrite([opcode = 0]: Uint8Array): boolean {
  const isOfStore = isContainer(opcode) || operationsByOpcode[opcode] !== undefined;
  return isOfStore && opcode < firstQueryOpcode;
}
