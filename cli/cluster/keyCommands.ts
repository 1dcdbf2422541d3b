/** `raftchart get` and `raftchart set`: read or write one key through any server. */
import process from 'node:process';
import { type Address, parseAddress } from '../../actors/transport/address.js';
import { CliError } from '../cliError.js';
import { addressText } from '../optionValues.js';
import type { RedisReply } from './redisClient.js';
import { assertNoError, sendRedisCommands } from './redisClient.js';

export interface KeyOptions {
  readonly connect: Address;
  readonly password?: string;
}

/**
 * Prints the raw value and a newline. Rejects with a {@link CliError} if the key does not exist.
 */
export async function getKey(key: string, { connect, password }: KeyOptions): Promise<void> {
  const reply = await sendKeyCommand(connect, ['GET', key], password);
  if (reply.type !== 'bytes') throw new CliError(`there is no key ${JSON.stringify(key)}`);
  process.stdout.write(reply.bytes);
  process.stdout.write('\n');
}

/** Sets a key, and prints OK once the value is durable on a majority. */
export async function setKey(
  key: string,
  value: string,
  { connect, password }: KeyOptions,
): Promise<void> {
  const reply = await sendKeyCommand(connect, ['SET', key, value], password);
  if (reply.type !== 'text') throw new CliError(`${addressText(connect)} sent an unexpected reply`);
  console.log(reply.text);
}

/** Sends a command, and follows the MOVED redirects of a server with `--redis-cluster`. */
async function sendKeyCommand(
  address: Address,
  command: readonly string[],
  password: string | undefined,
): Promise<RedisReply> {
  const [reply] = await sendRedisCommands(address, [command], password);
  const [, redirectAddress] =
    /^MOVED \d+ (\S+)$/u.exec(reply!.type === 'error' ? reply!.text : '') ?? [];
  if (redirectAddress !== undefined)
    return sendKeyCommand(parseAddress(redirectAddress)!, command, password);
  assertNoError(address, reply!);
  return reply!;
}
