/** Names a logged command and its keys, for the operator. Values are never included. */
import { quoted } from '../../../actors/sanitizeText.js';
import { latin1 } from '../protocol/latin1.js';
import { keyIndexes } from './commands/command.js';
import { operationsByOpcode, storeCommands } from './commands/commandTable.js';
import { argumentsOf } from './commands/commandTraits.js';
import { isContainer, operation, reservedOpcodes } from './kvCommand.js';
import { slotCodec, transactionCommands } from './slots.js';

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

/** Returns a text such as `copy "a", "b"`. Throws `MalformedDataError`. */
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
  return `${name} ${listOf(keyIndexes(definition.keys, args), keyAt, ', ')}`.trimEnd();
}

function listOf<T>(items: readonly T[], describe: (item: T) => string, separator: string): string {
  const rest = items.length > namedMax ? ` and ${items.length - namedMax} more` : '';
  return items.slice(0, namedMax).map(describe).join(separator) + rest;
}
