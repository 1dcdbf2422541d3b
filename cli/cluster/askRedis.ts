/**
 * The CLI's minimal Redis client: it connects, sends a few commands, reads their replies and
 * disconnects. It supports neither array replies nor RESP3.
 */
import { connect } from 'node:net';
import type { Address } from '../../actors/transport/address.js';
import { addressText } from '../optionValues.js';
import { Refusal } from '../refusal.js';
import { RedisReplies, type RedisReply } from './redisReplies.js';

/** Default timeout for replies. A server itself gives up on a command after 5,000 ms. */
export const answerMsMax = 10_000;

/**
 * Sends the commands as one pipeline, preceded by AUTH if there is a password. Rejects with a
 * {@link Refusal}.
 */
export async function askRedis(
  address: Address,
  commands: readonly (readonly string[])[],
  password?: string,
  answerMs = answerMsMax,
): Promise<readonly RedisReply[]> {
  if (password === undefined) return exchange(address, commands, answerMs);
  const all = [['AUTH', password], ...commands];
  const [authenticated, ...replies] = await exchange(address, all, answerMs);
  assertNoError(address, authenticated!);
  return replies;
}

/** Throws a {@link Refusal} that quotes the reply if it is an error. */
export function assertNoError(address: Address, reply: RedisReply): void {
  if (reply.type === 'error') throw new Refusal(`${addressText(address)} replied: ${reply.text}`);
}

function exchange(
  address: Address,
  commands: readonly (readonly string[])[],
  answerMs: number,
): Promise<readonly RedisReply[]> {
  return new Promise((resolve, reject) => {
    const replies = new RedisReplies();
    let isSent = false;
    const socket = connect(address);
    const fail = (reason: string): void => {
      clearTimeout(timer);
      socket.destroy();
      reject(
        new Refusal(isSent ? unanswered(address, reason, commands) : unreached(address, reason)),
      );
    };
    const timer = setTimeout(() => fail(`no reply within ${answerMs / 1000} s`), answerMs);
    socket.on('connect', () => {
      isSent = true;
      socket.write(commands.map(encoded).join(''));
    });
    socket.on('error', ({ code, message }: NodeJS.ErrnoException) =>
      fail(code === 'ECONNREFUSED' ? 'connection refused' : message),
    );
    socket.on('close', () => fail('it closed the connection'));
    socket.on('data', (chunk) => {
      const fault = replies.push(chunk);
      if (fault !== undefined) return fail(fault);
      if (replies.all.length < commands.length) return;
      clearTimeout(timer);
      socket.destroy();
      resolve(replies.all);
    });
  });
}

function unreached(address: Address, reason: string): string {
  const remedy = 'start servers with "raftchart start", or name a running one with --connect';
  return `no server at ${addressText(address)} (${reason}); ${remedy}`;
}

function unanswered(
  address: Address,
  reason: string,
  commands: readonly (readonly string[])[],
): string {
  const remedy = commands.some(([name]) => name === 'SET')
    ? 'the key may have been set anyway: check before you retry'
    : 'is this its Redis port? Servers use a different port among themselves';
  return `${addressText(address)} did not reply (${reason}); ${remedy}`;
}

function encoded(words: readonly string[]): string {
  const bulks = words.map((word) => `$${new TextEncoder().encode(word).length}\r\n${word}\r\n`);
  return `*${words.length}\r\n${bulks.join('')}`;
}
