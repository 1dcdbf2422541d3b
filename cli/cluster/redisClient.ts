/** The CLI's minimal Redis client. It supports neither array replies nor RESP3. */
import { setMaxListeners } from 'node:events';
import { connect } from 'node:net';
import type { Address } from '../../actors/transport/address.js';
import { lookup } from '../../actors/transport/tcp/nodeHostResolver.js';
import { CliError } from '../cliError.js';
import { addressText } from '../optionValues.js';

/** Longer than the 5,000 ms after which a server times out a command. */
export const defaultReplyTimeoutMs = 10_000;

/** The exit code for a request that is not known to have succeeded or failed. */
export const undecidedExitCode = 3;

/**
 * Sends the commands as one pipeline, preceded by AUTH if there is a password. Rejects with a
 * {@link CliError} on failure, or when `signal` aborts.
 */
export async function sendRedisCommands(
  address: Address,
  commands: readonly (readonly string[])[],
  password?: string,
  timeoutMs = defaultReplyTimeoutMs,
  signal?: AbortSignal,
): Promise<readonly RedisReply[]> {
  if (password === undefined) return sendPipeline(address, commands, timeoutMs, signal);
  const pipeline = [['AUTH', password], ...commands];
  const [authReply, ...replies] = await sendPipeline(address, pipeline, timeoutMs, signal);
  assertNoError(address, authReply!);
  return replies;
}

/** Throws a {@link CliError} that quotes the reply if it is an error. */
export function assertNoError(address: Address, reply: RedisReply): void {
  if (reply.type === 'error') throw new CliError(`${addressText(address)} replied: ${reply.text}`);
}

function sendPipeline(
  address: Address,
  commands: readonly (readonly string[])[],
  timeoutMs: number,
  signal: AbortSignal | undefined,
): Promise<readonly RedisReply[]> {
  return new Promise((resolve, reject) => {
    const parser = new ReplyParser();
    let isSent = false;
    // Each pending request listens to the signal, and a cluster may have many processes.
    if (signal !== undefined) setMaxListeners(0, signal);
    const socket = connect({ ...address, lookup });
    const fail = (reason: string): void => {
      clearTimeout(timer);
      socket.destroy();
      reject(
        new CliError(
          isSent ? noReplyMessage(address, reason, commands) : unreachableMessage(address, reason),
        ),
      );
    };
    const timer = setTimeout(() => fail(`no reply within ${timeoutMs / 1000} s`), timeoutMs);
    socket.on('connect', () => {
      isSent = true;
      socket.write(commands.map(encodeCommand).join(''));
    });
    socket.on('error', ({ code, message }: NodeJS.ErrnoException) =>
      fail(code === 'ECONNREFUSED' ? 'connection refused' : message),
    );
    const onAbort = () => fail('the command has ended');
    if (signal?.aborted) return onAbort();
    signal?.addEventListener('abort', onAbort);
    socket.on('close', () => {
      signal?.removeEventListener('abort', onAbort);
      fail('it closed the connection');
    });
    socket.on('data', (chunk) => {
      const parseError = parser.push(chunk);
      if (parseError !== undefined) return fail(parseError);
      if (parser.replies.length < commands.length) return;
      clearTimeout(timer);
      socket.destroy();
      resolve(parser.replies);
    });
  });
}

function unreachableMessage(address: Address, reason: string): string {
  const remedy = 'start servers with "raftchart start", or name a running one with --connect';
  return `no server at ${addressText(address)} (${reason}); ${remedy}`;
}

function noReplyMessage(
  address: Address,
  reason: string,
  commands: readonly (readonly string[])[],
): string {
  const remedy = commands.some(([name]) => name === 'SET')
    ? 'the key may have been set anyway: check before you retry'
    : 'is this its Redis port? Servers use a different port among themselves';
  return `${addressText(address)} did not reply (${reason}); ${remedy}`;
}

function encodeCommand(args: readonly string[]): string {
  const bulkStrings = args.map((arg) => `$${new TextEncoder().encode(arg).length}\r\n${arg}\r\n`);
  return `*${args.length}\r\n${bulkStrings.join('')}`;
}

export type RedisReply =
  | { readonly type: 'text' | 'error'; readonly text: string }
  | { readonly type: 'bytes'; readonly bytes: Uint8Array }
  | { readonly type: 'null' };

/** The largest reply accepted: well above the 8 MiB that a server allows for a value. */
const replyBytesMax = 64 * 1024 * 1024;
const lineFeed = 10;

/** Parses replies from a stream of chunks. */
export class ReplyParser {
  readonly replies: RedisReply[] = [];
  #partialReply = new Uint8Array(0);

  /** Parses a chunk. Returns an error message if the data is invalid. */
  push(chunk: Uint8Array): string | undefined {
    const bytes = concatBytes(this.#partialReply, chunk);
    let offset = 0;
    for (;;) {
      const reply = parseReply(bytes, offset);
      if (typeof reply === 'string') return reply;
      if (reply === undefined) break;
      this.replies.push(reply.reply);
      offset = reply.end;
    }
    this.#partialReply = bytes.slice(offset);
    return this.#partialReply.length > replyBytesMax ? 'its reply is too long' : undefined;
  }
}

/** Parses the reply at `start`. Returns undefined if incomplete, a message if invalid. */
function parseReply(
  bytes: Uint8Array,
  start: number,
): { readonly reply: RedisReply; readonly end: number } | string | undefined {
  const lineEnd = bytes.indexOf(lineFeed, start) + 1;
  if (lineEnd === 0) return undefined;
  const line = new TextDecoder().decode(bytes.subarray(start, lineEnd)).trimEnd();
  const text = line.slice(1);
  if (line.startsWith('-')) return { reply: { type: 'error', text }, end: lineEnd };
  if (line.startsWith('+') || line.startsWith(':'))
    return { reply: { type: 'text', text }, end: lineEnd };
  if (line === '$-1') return { reply: { type: 'null' }, end: lineEnd };
  if (!/^\$\d{1,9}$/u.test(line)) return 'it does not speak the Redis protocol';
  const end = lineEnd + Number(text);
  if (bytes.length < end + 2) return undefined;
  return { reply: { type: 'bytes', bytes: bytes.slice(lineEnd, end) }, end: end + 2 };
}

function concatBytes(first: Uint8Array, second: Uint8Array): Uint8Array<ArrayBuffer> {
  const result = new Uint8Array(first.length + second.length);
  result.set(first);
  result.set(second, first.length);
  return result;
}
