/** Limits the size of commands that span groups, because splitting them blocks the event loop. */

import { CommandReader } from '../../platform/redis/protocol/commandEncoding.js';
import { errorReply, type Reply } from '../../platform/redis/protocol/reply.js';
import { countArguments } from '../store/commands/encodedFields.js';
import { operation } from '../store/kvCommand.js';
import { argumentsPerKey } from './splitCommand.js';

const keysMax = 200_000;
/** Limit on commands plus watched keys per EXEC. A command is slower to split than a key. */
const transactionCommandsMax = 50_000;

export function crossGroupLimitError(command: Uint8Array): Reply | undefined {
  if (command.length <= transactionCommandsMax) return undefined;
  if (command[0] !== operation.transaction)
    return errorIfAbove(countKeys(command), keysMax, 'keys');
  const reader = new CommandReader(command);
  let commandCount = reader.varint();
  for (let remaining = commandCount; remaining > 0; remaining--) {
    reader.next();
    reader.varint();
  }
  let keyCount = 0;
  for (; reader.hasMore && commandCount <= transactionCommandsMax; commandCount++)
    keyCount += countKeys(reader.field());
  return (
    errorIfAbove(commandCount, transactionCommandsMax, 'commands and watched keys') ??
    errorIfAbove(keyCount, keysMax, 'keys')
  );
}

function countKeys(command: Uint8Array): number {
  const step = argumentsPerKey(command[0]!);
  return step === undefined ? 1 : countArguments(new CommandReader(command)) / step;
}

function errorIfAbove(count: number, max: number, unit: string): Reply | undefined {
  if (count <= max) return undefined;
  return errorReply(
    `ERR a command across groups may have at most ${max} ${unit}; nothing was done`,
  );
}
