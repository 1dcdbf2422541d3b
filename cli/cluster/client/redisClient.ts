/** The CLI's Redis client, for RESP2. */
import { setMaxListeners } from 'node:events';
import { connect, isIP, type Socket } from 'node:net';
import { type ConnectionOptions, connect as connectTls } from 'node:tls';
import type { Address } from '../../../actors/transport/address.js';
import { addressText } from '../../../actors/transport/address.js';
import { lookup } from '../../../actors/transport/tcp/nodeHostResolver.js';
import { parseTls, readTlsFiles } from '../../../actors/transport/tcp/nodeTlsFiles.js';
import { unknownOutcomePrefix } from '../../../services/platform/redis/protocol/errors.js';
import { CliError } from '../../cliError.js';
import { encodeCommands, type RedisCommand, type RedisReply, ReplyParser, textOf } from './resp.js';

/** A client's TLS options, which name PEM files. `tls` turns TLS on without any files. */
export interface ClientTlsOptions {
  readonly tls?: boolean;
  readonly tlsCa?: string;
  readonly tlsCert?: string;
  readonly tlsKey?: string;
}

/** The default reply timeout. It exceeds the 5,000 ms after which a server fails a command. */
export const defaultReplyTimeoutMs = 10_000;

/** The exit code for a request whose outcome is unknown. */
export const unknownOutcomeExitCode = 3;

/** How to log in to a server, and whether to use TLS. */
export interface RedisAccess {
  readonly user?: string | undefined;
  readonly password?: string | undefined;
  readonly tls?: Pick<ConnectionOptions, 'ca' | 'cert' | 'key'> | undefined;
}

/** Reads and checks a client's certificates. Throws a {@link CliError} that names the file. */
export function loadClientTls({ tlsCa, tlsCert, tlsKey }: ClientTlsOptions): RedisAccess['tls'] {
  try {
    const files = readTlsFiles({ ca: tlsCa, cert: tlsCert, key: tlsKey });
    parseTls(files, tlsCa !== undefined);
    return { ca: files.ca, cert: files.cert, key: files.key };
  } catch (cause) {
    throw new CliError(`TLS cannot be used: ${(cause as Error).message}`, { cause });
  }
}

/**
 * Sends the commands as one pipeline on a new connection. Rejects with a {@link CliError} on
 * failure, or when `signal` aborts. If `access` is a string, it is the default user's password.
 */
export async function sendRedisCommands(
  address: Address,
  commands: readonly RedisCommand[],
  access: RedisAccess | string = {},
  timeoutMs = defaultReplyTimeoutMs,
  signal?: AbortSignal,
): Promise<readonly RedisReply[]> {
  const login = typeof access === 'string' ? { password: access } : access;
  const connection = new RedisConnection(address, login, signal);
  return connection.send(commands, timeoutMs).finally(() => connection.close());
}

/** Sends `RAFTCHART` with `args` on a new connection. Arguments that are undefined are left out. */
export async function sendAdminCommand(
  address: Address,
  args: readonly (string | undefined)[],
  access: RedisAccess | undefined,
  timeoutMs?: number,
): Promise<RedisReply> {
  const command = ['RAFTCHART', ...args.filter((arg) => arg !== undefined)];
  return (await sendRedisCommands(address, [command], access, timeoutMs))[0]!;
}

/** Connects to the first server that responds. The connection closes when `signal` aborts. */
export async function connectToAny(
  addresses: readonly Address[],
  access: RedisAccess,
  signal: AbortSignal,
): Promise<RedisConnection> {
  let firstError: unknown;
  for (const address of addresses) {
    const connection = new RedisConnection(address, access, signal);
    try {
      const [reply] = await connection.send([['PING']]);
      if (textOf(reply).startsWith('NOAUTH')) assertNoError(address, reply!);
      return connection;
    } catch (error) {
      connection.close();
      if (!(error instanceof ConnectionError)) throw error;
      firstError ??= error;
    }
  }
  throw firstError as Error;
}

export function assertNoError(address: Address, reply: RedisReply): void {
  if (reply.type === 'error') throw replyError(address, reply.text);
}

export function replyError(address: Address, text: string): CliError {
  return new CliError(`${addressText(address)} replied: ${text}`);
}

/** A server could not be reached, or has not said what has become of a command. */
export class ConnectionError extends CliError {
  /** The cause of the failure, without the address and the advice that `message` adds. */
  readonly reason: string;

  constructor(message: string, reason: string) {
    super(message);
    this.reason = reason;
  }
}

interface Pipeline {
  readonly commands: readonly RedisCommand[];
  readonly timer: NodeJS.Timeout | undefined;
  readonly resolve: (replies: readonly RedisReply[]) => void;
  readonly reject: (error: CliError) => void;
}

/** A Redis connection that dials and logs in when created. After a failure, requests reject. */
export class RedisConnection {
  readonly address: Address;
  readonly #socket: Socket;
  readonly #parser = new ReplyParser();
  readonly #pendingPipelines: Pipeline[] = [];
  #isConnected = false;
  #createError: ((commands: readonly RedisCommand[]) => CliError) | undefined;

  constructor(address: Address, { user, password, tls }: RedisAccess, signal?: AbortSignal) {
    this.address = address;
    const options = { ...address, lookup, noDelay: true };
    const sniOption = isIP(address.host) === 0 ? { servername: address.host } : {};
    const socket = tls ? connectTls({ ...options, ...sniOption, ...tls }) : connect(options);
    this.#socket = socket;
    const onAbort = () => this.#fail('the command has ended');
    socket.on(tls ? 'secureConnect' : 'connect', () => {
      this.#isConnected = true;
    });
    let isTcpConnected = false;
    socket.once('connect', () => {
      isTcpConnected = true;
    });
    socket.on('error', (error: NodeJS.ErrnoException) => {
      if (isTcpConnected && !this.#isConnected) this.#end(() => handshakeError(address, error));
      else this.#fail(error.code === 'ECONNREFUSED' ? 'connection refused' : error.message);
    });
    socket.on('close', () => {
      signal?.removeEventListener('abort', onAbort);
      this.#fail('it closed the connection');
    });
    socket.on('data', (chunk: Buffer) => this.#onData(chunk));
    // Lift the listener limit: every connection listens to this signal, and there may be many.
    if (signal !== undefined) setMaxListeners(0, signal);
    signal?.addEventListener('abort', onAbort);
    if (signal?.aborted) onAbort();
    if (user !== undefined) this.#logIn([user, password ?? '']);
    else if (password !== undefined) this.#logIn([password]);
  }

  get isClosed(): boolean {
    return this.#createError !== undefined;
  }

  /** Sends a pipeline. Calls may overlap. Rejects with a {@link CliError} on failure. */
  send(
    commands: readonly RedisCommand[],
    timeoutMs = defaultReplyTimeoutMs,
  ): Promise<readonly RedisReply[]> {
    if (this.#createError !== undefined) return Promise.reject(this.#createError(commands));
    if (commands.length === 0) return Promise.resolve([]);
    return new Promise((resolve, reject) => {
      const timer = setTimeout(
        () => this.#fail(`no reply within ${timeoutMs / 1000} s`),
        timeoutMs,
      );
      this.#write({ commands, timer, resolve, reject });
    });
  }

  close(): void {
    this.#fail('the command has ended');
  }

  #logIn(credentials: readonly string[]): void {
    const resolve = ([reply]: readonly RedisReply[]): void => {
      if (reply?.type === 'error') this.#end(() => replyError(this.address, reply.text));
    };
    this.#write({ commands: [['AUTH', ...credentials]], timer: undefined, resolve, reject() {} });
  }

  #write(pipeline: Pipeline): void {
    this.#pendingPipelines.push(pipeline);
    this.#socket.write(encodeCommands(pipeline.commands));
  }

  #onData(chunk: Uint8Array): void {
    const parseError = this.#parser.push(chunk);
    const { replies } = this.#parser;
    while (
      replies.length >= (this.#pendingPipelines[0]?.commands.length ?? Number.POSITIVE_INFINITY)
    ) {
      const { commands, timer, resolve } = this.#pendingPipelines[0]!;
      const ownReplies = replies.splice(0, commands.length);
      // To a caller, such a reply says no more than a lost connection.
      const unknown = ownReplies.find(isUnknownOutcome);
      if (unknown !== undefined) return this.#fail(textOf(unknown));
      this.#pendingPipelines.shift();
      clearTimeout(timer);
      resolve(ownReplies);
    }
    if (parseError !== undefined) this.#fail(parseError);
  }

  #fail(reason: string): void {
    const [address, wasConnected] = [this.address, this.#isConnected];
    this.#end((commands) => {
      const message = wasConnected
        ? noReplyMessage(address, reason, commands)
        : unreachableMessage(address, reason);
      return new ConnectionError(message, reason);
    });
  }

  #end(createError: (commands: readonly RedisCommand[]) => CliError): void {
    this.#createError ??= createError;
    this.#socket.destroy();
    for (const { commands, timer, reject } of this.#pendingPipelines.splice(0)) {
      clearTimeout(timer);
      reject(this.#createError(commands));
    }
  }
}

function isUnknownOutcome(reply: RedisReply): boolean {
  return reply.type === 'error' && reply.text.startsWith(unknownOutcomePrefix);
}

function handshakeError(address: Address, { code = '', message }: NodeJS.ErrnoException): CliError {
  let reason = `${message}; give the CA of its certificate with --tls-ca`;
  if (code === 'ERR_TLS_CERT_ALTNAME_INVALID')
    reason = `its certificate is not for ${address.host}; connect by a name that it has`;
  else if (/^ERR_SSL|^ECONNRESET|^EPROTO/u.test(code)) reason = `${code}; does this port use TLS?`;
  else if (/EXPIRED|NOT_YET_VALID/u.test(code)) reason = message;
  const text = `the TLS handshake with ${addressText(address)} failed: ${reason}`;
  return new ConnectionError(text, `TLS: ${reason}`);
}

function unreachableMessage(address: Address, reason: string): string {
  const remedy = 'start servers with "raftchart start", or name a running one with --connect';
  return `no server at ${addressText(address)} (${reason}); ${remedy}`;
}

function noReplyMessage(
  address: Address,
  reason: string,
  commands: readonly RedisCommand[],
): string {
  const isSet = commands.some(([name]) => name === 'SET');
  const check = `${isSet ? 'the key may have been set anyway: ' : ''}check before you retry`;
  if (reason.startsWith(unknownOutcomePrefix))
    return `${addressText(address)} replied: ${reason}; ${check}`;
  const remedy = isSet
    ? check
    : 'is this its admin port or Redis port? ' +
      'Servers use a different port among themselves. If it uses TLS, add --tls-ca';
  return `${addressText(address)} did not reply (${reason}); ${remedy}`;
}
