/** `raftchart import`: copies the keys of a running Redis into a cluster. */

import { readFile } from 'node:fs/promises';
import { basename, dirname } from 'node:path';
import { unescape as percentDecoded } from 'node:querystring';
import { setTimeout as sleep } from 'node:timers/promises';
import { backoffMs } from '../../../actors/time/retry.js';
import type { Address } from '../../../actors/transport/address.js';
import { addressText } from '../../../actors/transport/address.js';
import { stringBytesMax } from '../../../services/kv/store/commands/command.js';
import { keySlot } from '../../../services/platform/redis/protocol/keySlot.js';
import { badInput, CliError, throwAsCliError } from '../../cliError.js';
import { countText } from '../../terminal/formatCount.js';
import { errorCodeOf } from '../client/errorCodes.js';
import {
  ConnectionError,
  connectToAny,
  type RedisAccess,
  RedisConnection,
  replyError,
} from '../client/redisClient.js';
import { type RedisCommand, textOf } from '../client/resp.js';
import type { ServersOptions } from '../client/serverReports.js';
import { KeyCopier } from './copyKeys.js';
import { pageTimeoutMs, sizeOf } from './readCollection.js';
import { redirectOf } from './sourceNodes.js';
import { runInterruptible } from './streams.js';
import { type KeySink, keyIndexOf, WriteUncertain } from './writeKey.js';

export interface ImportOptions extends ServersOptions {
  readonly match?: string;
  readonly sourcePassword?: string;
  /** Path of the PEM file with the CA that signed the source's certificate. */
  readonly sourceCa?: string;
  readonly sourceCert?: string;
  readonly sourceKey?: string;
}

/** Copies the keys from `url`. Rejects with a {@link CliError} on failure or an incomplete copy. */
export async function importKeys(url: string, options: ImportOptions): Promise<void> {
  const { address, access, database } = await parseSource(url, options);
  await runInterruptible(async (signal) => {
    const connection = await connectToAny([address], access, signal).catch((error: unknown) => {
      if (!(error instanceof ConnectionError)) throw error;
      throw new CliError(`cannot reach the source at ${addressText(address)}: ${error.reason}`);
    });
    const sink = new ClusterSink(
      await connectToAny(options.connect, options, signal),
      options,
      signal,
    );
    const copier = new KeyCopier(
      { connection, access, database, match: options.match, signal },
      sink,
    );
    await copier.run().catch((error: unknown) => {
      if (!(error instanceof CliError)) throw error;
      const cause =
        error instanceof ConnectionError ? `the source failed: ${error.reason}` : error.message;
      const message = `the import stopped after ${countText(copier.keyCount, 'key')}: ${cause}`;
      throw new CliError(message, { exitCode: error.exitCode });
    });
    console.log(`imported ${countText(copier.keyCount, 'key')} in ${copier.progress.seconds} s`);
    for (const warning of copier.warnings) console.error(`warning: ${warning}`);
    copier.reportOmissions();
  });
}

/** Throws an error that says how to import a file, if `source` names one. */
function refuseFile(source: string): void {
  // A source with `@` may contain a password, which the message must not repeat.
  if (/:\/\/|@/u.test(source) || !/^\.{0,2}\/|\.(?:rdb|aof|resp)(?:\.gz)?$/iu.test(source)) return;
  const [folder, name] = /\.rdb$/iu.test(source)
    ? [dirname(source), basename(source)]
    : ['FOLDER', 'dump.rdb'];
  const options = `--bind 127.0.0.1 --port 6390 --save '' --dir ${folder} --dbfilename ${name}`;
  throw badInput(
    'import reads a running server, not a file. For an RDB file, start ' +
      `"redis-server ${options}", and import redis://127.0.0.1:6390. ` +
      'Load a file of "raftchart export" with "redis-cli --pipe"',
  );
}

/** Parses the source URL. Error messages omit the URL, because it may contain a password. */
async function parseSource(
  text: string,
  options: ImportOptions,
): Promise<{ readonly address: Address; readonly access: RedisAccess; readonly database: number }> {
  refuseFile(text);
  const withScheme = text.includes('://') ? text : `redis://${text}`;
  const url = URL.canParse(withScheme) ? new URL(withScheme) : undefined;
  const isValid =
    url !== undefined &&
    /^rediss?:$/u.test(url.protocol) &&
    url.hostname !== '' &&
    /^\/?\d{0,9}$/u.test(url.pathname + url.search + url.hash);
  if (!isValid) {
    const urlFormat = 'redis://[[user]:password@]host[:port][/database]';
    throw badInput(`give the source as ${urlFormat}, with special characters percent-encoded`);
  }
  const [user, password] = [url.username, url.password].map(
    (part) => percentDecoded(part) || undefined,
  );
  const { sourceCa, sourceCert, sourceKey, sourcePassword = password } = options;
  const usesTls = url.protocol === 'rediss:';
  if (!usesTls && (sourceCa ?? sourceCert ?? sourceKey) !== undefined)
    throw badInput('--source-ca, --source-cert and --source-key need a rediss:// source');
  const read = (path?: string) => (path ? readFile(path).catch(throwAsCliError) : undefined);
  const [ca, cert, key] = await Promise.all([read(sourceCa), read(sourceCert), read(sourceKey)]);
  // As in redis-cli, if the part before `@` has no colon, it is the password.
  const login =
    sourcePassword === undefined ? { password: user } : { user, password: sourcePassword };
  return {
    address: { host: url.hostname.replace(/^\[(.*)\]$/u, '$1'), port: Number(url.port || 6379) },
    access: { ...login, tls: usesTls ? { ca, cert, key } : undefined },
    database: Number(url.pathname.slice(1)),
  };
}

/** Matches the errors which mean that the command did not run, and may succeed on a retry. */
const transientCodes = new Set(['TRYAGAIN', 'CLUSTERDOWN', 'LOADING', 'BUSY', 'MOVED']);
/** Matches the errors that would also fail every later write, and so end the import. */
const fatalCodes = new Set(['OOM', 'NOAUTH', 'READONLY']);

/** Writes to a cluster. It reconnects after a failure, and follows redirects. */
class ClusterSink implements KeySink {
  readonly isServer = true;
  readonly #options: ServersOptions;
  readonly #signal: AbortSignal;
  #defaultConnectionPromise: Promise<RedisConnection>;
  /** For each slot, the connection to the process that a MOVED redirect has named for it. */
  readonly #connectionsBySlot = new Map<number, RedisConnection>();
  readonly #connectionsByAddress = new Map<string, RedisConnection>();

  constructor(connection: RedisConnection, options: ServersOptions, signal: AbortSignal) {
    this.#defaultConnectionPromise = Promise.resolve(connection);
    this.#options = options;
    this.#signal = signal;
  }

  async write(commands: readonly RedisCommand[]): Promise<ReadonlyMap<number, string>> {
    const rejections = new Map<number, string>();
    const positionsByConnection = new Map<RedisConnection, number[]>();
    const fallback = await this.#defaultConnection();
    for (const [position, command] of commands.entries()) {
      if (sizeOf(command.slice(1)) > stringBytesMax) {
        rejections.set(position, `keys or elements of more than ${stringBytesMax} bytes`);
        continue;
      }
      const owner =
        this.#connectionsBySlot.size === 0
          ? undefined
          : this.#connectionsBySlot.get(keySlot(command[keyIndexOf(command)] as Uint8Array));
      const connection = owner?.isClosed === false ? owner : fallback;
      const positions = positionsByConnection.get(connection) ?? [];
      positionsByConnection.set(connection, positions);
      positions.push(position);
    }
    // Wait for all connections, so that no write is still in flight when the next attempt starts.
    const results = await Promise.allSettled(
      [...positionsByConnection].map(async ([connection, positions]) => {
        const errors = await this.#send(
          connection,
          positions.map((position) => commands[position]!),
        );
        for (const [offset, text] of errors)
          rejections.set(positions[offset]!, `the cluster replied: ${text}`);
      }),
    );
    for (const result of results) if (result.status === 'rejected') throw result.reason as Error;
    return rejections;
  }

  /** Sends the commands, and resolves with the position and text of each error reply. */
  async #send(
    connection: RedisConnection,
    commands: readonly RedisCommand[],
  ): Promise<readonly (readonly [position: number, text: string])[]> {
    const replies = await connection.send(commands, pageTimeoutMs).catch(async (error: unknown) => {
      if (!(error instanceof ConnectionError) || this.#signal.aborted) throw error;
      await sleep(backoffMs('unavailable'));
      throw new WriteUncertain(`${addressText(connection.address)} failed: ${error.reason}`);
    });
    const errors = replies.flatMap((reply, position) =>
      reply.type === 'error' ? [[position, textOf(reply)] as const] : [],
    );
    const texts = errors.map(([, text]) => text);
    const fatalMessage = texts.find((text) => fatalCodes.has(errorCodeOf(text)));
    if (fatalMessage !== undefined) throw replyError(connection.address, fatalMessage);
    const transientMessage = texts.find((text) => transientCodes.has(errorCodeOf(text)));
    if (transientMessage === undefined) return errors;
    for (const text of texts) this.#learnRedirect(text, connection.address);
    if (errorCodeOf(transientMessage) !== 'MOVED') await sleep(backoffMs('unavailable'));
    throw new WriteUncertain(replyError(connection.address, transientMessage).message);
  }

  #learnRedirect(text: string, via: Address): void {
    const redirect = redirectOf(text, via);
    if (redirect === undefined) return;
    const { slot, address } = redirect;
    const knownConnection = this.#connectionsByAddress.get(addressText(address));
    const connection =
      knownConnection?.isClosed === false
        ? knownConnection
        : new RedisConnection(address, this.#options, this.#signal);
    this.#connectionsByAddress.set(addressText(address), connection);
    this.#connectionsBySlot.set(slot, connection);
  }

  #defaultConnection(): Promise<RedisConnection> {
    const { connect } = this.#options;
    this.#defaultConnectionPromise = this.#defaultConnectionPromise.then((connection) =>
      connection.isClosed
        ? connectToAny(connect, this.#options, this.#signal).catch((error: Error) => {
            throw new CliError(error.message);
          })
        : connection,
    );
    return this.#defaultConnectionPromise;
  }
}
