/** Names a logged command and its keys, for the operator. */
import { oneLine, quoted } from '../../../actors/basics/sanitizeText.js';
import { sha1Hex } from '../../../actors/basics/sha1.js';
import { reservedOpcodes } from '../../platform/redis/protocol/commandEncoding.js';
import { latin1 } from '../../platform/redis/protocol/latin1.js';
import { slotCodec } from '../../platform/redis/protocol/slotCodec.js';
import type { Arguments } from './commands/arguments.js';
import { keyIndexes } from './commands/command.js';
import { operationsByOpcode, storeCommands } from './commands/commandTable.js';
import { argumentsOf } from './commands/commandTraits.js';
import { shaArgument } from './commands/scriptCommands.js';
import { isContainer, operation } from './kvCommand.js';
import { transactionCommands } from './slots.js';

/** How many keys of a command, and commands of a transaction or batch, are named. */
const namedMax = 3;

const nameByOpcode = new Map<number, string>([
  ...Object.entries({ ...operation, ...reservedOpcodes }).map(
    ([name, opcode]) => [opcode, name] as const,
  ),
  ...storeCommands.flatMap(({ name, operation: own }) =>
    own === undefined ? [] : [[own.opcode, name] as const],
  ),
]);

/** Returns a text such as `copy "a", "b"`, which has no values. Throws `MalformedDataError`. */
export function describeStoreCommand(command: Uint8Array): string {
  const opcode = command[0] ?? 0;
  const name = nameByOpcode.get(opcode) ?? `opcode ${opcode}`;
  if (isContainer(opcode))
    return `${name} of ${listOf(transactionCommands(command), describeStoreCommand, '; ')}`;
  const step = slotCodec.transactions!.readOrder(command);
  if (step !== undefined) {
    const parts = 'parts' in step ? step.parts : 'commands' in step ? [step] : [];
    const commands = parts.flatMap((part) => part.commands);
    const named = listOf(commands, describeStoreCommand, '; ');
    return `step "${step.order}" of a transaction across groups${named && `: ${named}`}`;
  }
  const definition = operationsByOpcode[opcode];
  if (definition === undefined || 'slotsOf' in definition.keys) return name;
  const args = argumentsOf(definition, command);
  const keyAt = (index: number) => quoted(latin1(command, args.starts[index], args.ends[index]));
  const keys = listOf(keyIndexes(definition.keys, args), keyAt, ', ');
  return `${name}${scriptLabelOf(name, args)} ${keys}`.trimEnd();
}

function scriptLabelOf(name: string, args: Arguments): string {
  if (!name.startsWith('eval') || args.count < 2) return '';
  return ` ${name.startsWith('evalsha') ? oneLine(shaArgument(args, 1)) : sha1Hex(args.view(1))}`;
}

/** The Redis commands behind the operations whose own name is no such command. */
const redisNames: Readonly<Record<string, string>> = {
  remove: 'del',
  increment: 'incrby',
  setAll: 'mset',
  expire: 'pexpire',
  getAndRemove: 'getdel',
  clear: 'flushall',
  clearSlots: 'flushall',
  transaction: 'exec',
  setAllIfAbsent: 'msetnx',
  incrementDecimal: 'incrbyfloat',
  getAndExpire: 'getex',
  length: 'strlen',
  getAll: 'mget',
  expiry: 'pttl',
  count: 'dbsize',
  countSlots: 'dbsize',
  versions: 'watch',
};
const [wordsMax, wordBytesMax] = [32, 128];

/**
 * Returns a command as SLOWLOG shows it, or undefined if no client sends such a command. Throws
 * `MalformedDataError`.
 */
export function wordsOf(command: Uint8Array): readonly string[] | undefined {
  const name = nameByOpcode.get(command[0] ?? 0);
  if (name === undefined) return undefined;
  const words = (redisNames[name] ?? name).toUpperCase().split('|');
  if (isContainer(command[0])) return [...words, describeStoreCommand(command)];
  const definition = operationsByOpcode[command[0]!];
  if (definition === undefined) return undefined;
  const args = argumentsOf(definition, command);
  const shownCount = args.count > wordsMax ? wordsMax - 1 : args.count;
  for (let index = words.length; index < shownCount; index++) {
    const bytes = args.view(index);
    const rest =
      bytes.length > wordBytesMax ? `... (${bytes.length - wordBytesMax} more bytes)` : '';
    words.push(latin1(bytes.subarray(0, wordBytesMax)) + rest);
  }
  if (shownCount < args.count) words.push(`... (${args.count - shownCount} more arguments)`);
  return words;
}

function listOf<T>(items: readonly T[], describe: (item: T) => string, separator: string): string {
  const rest = items.length > namedMax ? ` and ${items.length - namedMax} more` : '';
  return items.slice(0, namedMax).map(describe).join(separator) + rest;
}
