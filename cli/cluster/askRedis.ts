/**
 * The CLI's minimal Redis client: it connects, sends a few commands, reads their replies and
 * disconnects. It supports neither array replies nor RESP3.
 */
import { connect } from 'node:net';
import type { Address } from '../../actors/transport/address.js';
import { addressText } from '../optionValues.js';
import { Refusal } from '../refusal.js';
import { type RedisReply, ReplyParser } from './redisReplies.js';

/** Default timeout for replies. A server itself gives up on a command after 5,000 ms. */
export const defaultReplyTimeoutMs = 10_000;

/**
 * Sends the commands as one pipeline, preceded by AUTH if there is a password. Rejects with a
 * {@link Refusal}.
 */
export async function sendRedisCommands(
  address: Address,
  commands: readonly (readonly string[])[],
  password?: string,
  timeoutMs = defaultReplyTimeoutMs,
): Promise<readonly RedisReply[]> {
  if (password === undefined) return exchange(address, commands, timeoutMs);
  const pipeline = [['AUTH', password], ...commands];
  const [authReply, ...replies] = await exchange(address, pipeline, timeoutMs);
  assertNoError(address, authReply!);
  return replies;
}

/** Throws a {@link Refusal} that quotes the reply if it is an error. */
export function assertNoError(address: Address, reply: RedisReply): void {
  if (reply.type === 'error') throw new Refusal(`${addressText(address)} replied: ${reply.text}`);
}

function exchange(
  address: Address,
  commands: readonly (readonly string[])[],
  timeoutMs: number,
): Promise<readonly RedisReply[]> {
  return new Promise((resolve, reject) => {
    const parser = new ReplyParser();
    let isSent = false;
    const socket = connect(address);
    const fail = (reason: string): void => {
      clearTimeout(timer);
      socket.destroy();
      reject(
        new Refusal(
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
    socket.on('close', () => fail('it closed the connection'));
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
  const bulks = args.map((arg) => `$${new TextEncoder().encode(arg).length}\r\n${arg}\r\n`);
  return `*${args.length}\r\n${bulks.join('')}`;
}
