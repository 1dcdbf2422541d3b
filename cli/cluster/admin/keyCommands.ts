/** `raftchart get` and `raftchart set`: read or write one key through any server. */
import process from 'node:process';
import { type Address, addressText, parseAddress } from '../../../actors/transport/address.js';
import { CliError } from '../../cliError.js';
import { assertNoError, type RedisAccess, sendRedisCommands } from '../client/redisClient.js';
import type { RedisReply } from '../client/resp.js';

export interface KeyOptions extends RedisAccess {
  readonly connect: Address;
}

/** Prints the raw value and a newline. Rejects with a {@link CliError} if there is no such key. */
export async function getKey(key: string, options: KeyOptions): Promise<void> {
  const reply = await sendKeyCommand(options.connect, ['GET', key], options);
  if (reply.type !== 'bytes') throw new CliError(`there is no key ${JSON.stringify(key)}`);
  process.stdout.write(reply.bytes);
  process.stdout.write('\n');
}

/** Sets a key, and prints OK once the value is durable on a majority. */
export async function setKey(key: string, value: string, options: KeyOptions): Promise<void> {
  const reply = await sendKeyCommand(options.connect, ['SET', key, value], options);
  if (reply.type !== 'text')
    throw new CliError(`${addressText(options.connect)} sent an unexpected reply`);
  console.log(reply.text);
}

/** Sends a command, and follows the MOVED redirects of a server with `--redis-cluster`. */
async function sendKeyCommand(
  address: Address,
  command: readonly string[],
  access: RedisAccess,
): Promise<RedisReply> {
  const [reply] = await sendRedisCommands(address, [command], access);
  const [, redirectAddress] =
    /^MOVED \d+ (\S+)$/u.exec(reply!.type === 'error' ? reply!.text : '') ?? [];
  if (redirectAddress !== undefined)
    return sendKeyCommand(parseAddress(redirectAddress)!, command, access);
  assertNoError(address, reply!);
  return reply!;
}
