/**
 * Reads all keys of a Redis-compatible server with ordinary commands, and produces the commands
 * that recreate them. `import` sends those commands to a cluster, and `export` writes them to a
 * file.
 *
 * The copy is not a point-in-time view. As with SCAN, only keys that exist during the whole copy
 * are sure to be included.
 */

import { Buffer } from 'node:buffer';
import { type Address, parseAddress } from '../../../actors/transport/address.js';
import { CliError } from '../../cliError.js';
import { countText } from '../../terminal/formatCount.js';
import { errorCodeOf } from '../client/errorCodes.js';
import { assertNoError, type RedisAccess, RedisConnection } from '../client/redisClient.js';
import { itemsOf, type RedisCommand, type RedisReply, textOf } from '../client/resp.js';
import {
  batchesOf,
  collectionReaders,
  KeySkipped,
  pageTimeoutMs,
  toSkipError,
  wordsOf,
} from './readCollection.js';
import { Progress } from './streams.js';

export interface KeySource {
  /** An open connection to any node. */
  readonly connection: RedisConnection;
  readonly access: RedisAccess;
  readonly database: number;
  readonly match?: string | undefined;
  readonly signal?: AbortSignal | undefined;
}

export interface KeySink {
  /** Maximum size of a string value. A longer one is not read, and is reported as not copied. */
  readonly stringBytesMax: number;
  /**
   * Runs the commands, each of which has its key as the first argument. Resolves with the error of
   * each rejected command, by position. Rejects with {@link WriteUncertain} if only some may have
   * run.
   */
  write(commands: readonly RedisCommand[]): Promise<ReadonlyMap<number, string>>;
}

/** The error for a write with an unknown outcome. Its keys are then copied again from scratch. */
export class WriteUncertain extends CliError {}

interface ScannedKey {
  readonly key: Uint8Array;
  readonly type: string;
  /** The key's expiry time, in ms since 1970; undefined if the key does not expire. */
  readonly expiresAt: string | undefined;
}

const scanCount = 1_000;
const concurrency = 16;
const attemptsMax = 5;
const examplesMax = 5;

export class KeyCopier {
  readonly progress = new Progress();
  keyCount = 0;
  readonly #source: KeySource;
  readonly #sink: KeySink;
  /** For each reason why keys were not copied, the number of such keys and a few of their names. */
  readonly #omissions = new Map<string, { count: number; readonly examples: string[] }>();

  constructor(source: KeySource, sink: KeySink) {
    this.#source = source;
    this.#sink = sink;
  }

  /** Copies the keys of every node. Rejects with a {@link CliError} if a server fails. */
  async run(): Promise<void> {
    const { connection, access, signal } = this.#source;
    try {
      const nodes = await clusterNodes(connection);
      if (nodes === undefined) return await this.#copyNode(connection);
      for (const address of nodes.primaries) {
        const node = new RedisConnection(address, access, signal);
        // READWRITE makes a raftchart process list only its own keys, like a Redis Cluster node.
        await node.send([['READWRITE']]);
        await this.#copyNode(node).finally(() => node.close());
      }
      if ((await clusterNodes(connection))?.layout !== nodes.layout)
        this.#recordOmission('keys may be missing, because slots changed nodes during the copy');
    } finally {
      this.progress.clear();
    }
  }

  /** Prints what was not copied, and throws a {@link CliError} if the copy is incomplete. */
  reportOmissions(): void {
    for (const [reason, { count, examples }] of this.#omissions) {
      const names = `${examples.join(', ')}${count > examples.length ? ', ...' : ''}`;
      const keys = examples.length === 0 ? '' : `: ${countText(count, 'key')} (${names})`;
      console.error(`not copied: ${reason}${keys}`);
    }
    if (this.#omissions.size > 0) throw new CliError('the copy is incomplete; see above');
  }

  async #copyNode(node: RedisConnection): Promise<void> {
    const { database, match } = this.#source;
    if (database !== 0) await requestOrFail(node, ['SELECT', String(database)]);
    const supportsExpireTime = await this.#inspectNode(node);
    const filter = match === undefined ? [] : ['MATCH', match];
    let cursor = '0';
    do {
      const command = ['SCAN', cursor, ...filter, 'COUNT', String(scanCount)];
      const [nextCursor, page] = itemsOf(await requestOrFail(node, command));
      if (nextCursor === undefined)
        throw new CliError('the source replied to SCAN without a cursor');
      const names = uniqueKeys(wordsOf(page));
      const keys = await this.#fetchKeyMetadata(node, names, supportsExpireTime);
      const strings = keys.filter(({ type }) => type === 'string');
      const collections = keys.filter(({ type }) => type !== 'string');
      await this.#copyStrings(node, strings);
      await this.#copyCollections(node, collections);
      cursor = textOf(nextCursor);
    } while (cursor !== '0');
  }

  /**
   * Records the node's data that cannot be copied, such as other databases. Returns whether the
   * node supports PEXPIRETIME.
   */
  async #inspectNode(node: RedisConnection): Promise<boolean> {
    const [keyspace, libraries, expireTime] = await node.send([
      ['INFO', 'keyspace'],
      ['FUNCTION', 'LIST'],
      ['PEXPIRETIME', 'key'],
    ]);
    if (keyspace!.type === 'error')
      this.#recordOmission(`other databases, if there are any: INFO replied ${textOf(keyspace)}`);
    for (const [line, number, keys] of textOf(keyspace).matchAll(/^db(\d+):keys=(\d+).*/gmu)) {
      if (Number(number) !== this.#source.database)
        this.#recordOmission(`database ${number}, which has ${countText(Number(keys), 'key')}`);
      else if (/subexpiry=[1-9]/u.test(line))
        this.#recordOmission('the expiries of single hash fields');
    }
    if (itemsOf(libraries).length > 0) this.#recordOmission('libraries of functions');
    return !['UNKNOWN_COMMAND', 'COMMAND_DENIED'].includes(errorCodeOf(textOf(expireTime)));
  }

  /** Returns the type and the expiry of each key that still exists. */
  async #fetchKeyMetadata(
    node: RedisConnection,
    keys: readonly Uint8Array[],
    supportsExpireTime: boolean,
  ): Promise<readonly ScannedKey[]> {
    const commands = keys.flatMap((key) => [
      ['TYPE', key],
      [supportsExpireTime ? 'PEXPIRETIME' : 'PTTL', key],
    ]);
    const expiryBaseMs = supportsExpireTime ? 0n : BigInt(Date.now());
    const replies = await node.send(commands, pageTimeoutMs);
    return keys.flatMap((key, position) => {
      const pair = replies.slice(2 * position, 2 * position + 2);
      if (pair.some((reply) => this.#recordIfError(reply, key))) return [];
      const [type = '', time = ''] = pair.map(textOf);
      if (type === 'none' || time === '-2') return [];
      return {
        key,
        type,
        expiresAt: time === '-1' ? undefined : String(expiryBaseMs + BigInt(time)),
      };
    });
  }

  async #copyStrings(node: RedisConnection, keys: readonly ScannedKey[]): Promise<void> {
    const { stringBytesMax } = this.#sink;
    const lengths = await node.send(
      keys.map(({ key }) => ['STRLEN', key]),
      pageTimeoutMs,
    );
    const sizedKeys = keys.flatMap((scannedKey, position) => {
      if (this.#recordIfError(lengths[position]!, scannedKey.key)) return [];
      const bytes = Number(textOf(lengths[position]));
      if (bytes <= stringBytesMax) return { ...scannedKey, bytes };
      this.#recordOmission(`strings of more than ${stringBytesMax} bytes`, scannedKey.key);
      return [];
    });
    for (const batch of batchesOf(sizedKeys, ({ bytes }) => bytes)) {
      const values = await node.send(
        batch.map(({ key }) => ['GET', key]),
        pageTimeoutMs,
      );
      const commands = batch.flatMap(({ key, expiresAt }, position): RedisCommand[] => {
        const value = values[position]!;
        if (this.#recordIfError(value, key) || value.type !== 'bytes') return [];
        return [['SET', key, value.bytes, ...(expiresAt === undefined ? [] : ['PXAT', expiresAt])]];
      });
      const rejections = await withRetries(() => this.#sink.write(commands));
      for (const [position, reason] of rejections)
        this.#recordOmission(reason, commands[position]![1] as Uint8Array);
      this.#count(commands.length - rejections.size);
    }
  }

  async #copyCollections(node: RedisConnection, keys: readonly ScannedKey[]): Promise<void> {
    const queue = keys.values();
    const runWorker = async (): Promise<void> => {
      for (const scannedKey of queue)
        await withRetries(() => this.#copyCollection(node, scannedKey));
    };
    await Promise.all(Array.from({ length: concurrency }, runWorker));
  }

  async #copyCollection(connection: RedisConnection, scannedKey: ScannedKey): Promise<void> {
    const { key, type, expiresAt } = scannedKey;
    const read = collectionReaders.get(type);
    if (read === undefined)
      return this.#recordOmission(`the type ${type}, which raftchart lacks`, key);
    const omittedParts: string[] = [];
    let hasPartialCopy = false;
    const write = async (commands: readonly RedisCommand[]): Promise<void> => {
      const [reason] = (await this.#sink.write(commands)).values();
      if (reason !== undefined) throw new KeySkipped(reason);
    };
    try {
      // Hold each page back until the next is read, so that a small key needs only one write.
      let page: readonly RedisCommand[] | undefined;
      for await (const next of read({
        connection,
        key,
        onOmitted: (omittedPart) => omittedParts.push(omittedPart),
      })) {
        hasPartialCopy = page !== undefined;
        if (page !== undefined) await write(page);
        page = page === undefined ? [['DEL', key], ...next] : next;
      }
      if (page === undefined) return;
      hasPartialCopy = true;
      await write(expiresAt === undefined ? page : [...page, ['PEXPIREAT', key, expiresAt]]);
    } catch (error) {
      if (!(error instanceof KeySkipped)) throw error;
      // Delete a partly copied collection, which would otherwise look complete.
      if (hasPartialCopy) await this.#sink.write([['DEL', key]]);
      return this.#recordOmission(error.message, key);
    }
    for (const omittedPart of omittedParts) this.#recordOmission(omittedPart, key);
    this.#count(1);
  }

  #count(keyCount: number): void {
    this.keyCount += keyCount;
    const { progress } = this;
    progress.update(() => `copied ${countText(this.keyCount, 'key')} in ${progress.seconds} s`);
  }

  /** If a read's reply is an error, records the key as not copied and returns true. */
  #recordIfError(reply: RedisReply, key: Uint8Array): boolean {
    if (reply.type === 'error') this.#recordOmission(toSkipError(reply).message, key);
    return reply.type === 'error';
  }

  #recordOmission(reason: string, key?: Uint8Array): void {
    const omission = this.#omissions.get(reason) ?? { count: 0, examples: [] };
    this.#omissions.set(reason, omission);
    if (key !== undefined && omission.count++ < examplesMax) omission.examples.push(quoted(key));
  }
}

async function withRetries<T>(run: () => Promise<T>): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await run();
    } catch (error) {
      if (!(error instanceof WriteUncertain) || attempt === attemptsMax) throw error;
    }
  }
}

async function requestOrFail(node: RedisConnection, command: RedisCommand): Promise<RedisReply> {
  const [reply] = await node.send([command], pageTimeoutMs);
  assertNoError(node.address, reply!);
  return reply!;
}

/**
 * Returns the primaries of a Redis cluster, and its slot assignment as a comparable string. Returns
 * undefined if `node` alone serves all keys.
 */
async function clusterNodes(
  node: RedisConnection,
): Promise<{ readonly primaries: readonly Address[]; readonly layout: string } | undefined> {
  const info = textOf(await requestOrFail(node, ['INFO', 'cluster']));
  if (!info.includes('cluster_enabled:1') || info.includes('cluster_serves_all_keys:1'))
    return undefined;
  const ranges = itemsOf(await requestOrFail(node, ['CLUSTER', 'SLOTS'])).map((range) => {
    const [first, last, primary] = itemsOf(range);
    const [host, port] = itemsOf(primary).map(textOf);
    return {
      slots: `${textOf(first)}-${textOf(last)}`,
      ...nodeAddress(host!, port!, node.address),
    };
  });
  const primaries = new Map(ranges.map(({ host, port }) => [`${host} ${port}`, { host, port }]));
  const layout = ranges.map(({ slots, host, port }) => `${slots} ${host} ${port}`).sort();
  return { primaries: [...primaries.values()], layout: layout.join() };
}

/** Parses a node address reported by the node at `via`. A missing host means the host of `via`. */
export function nodeAddress(host: string, port: string, via: Address): Address {
  if (host === '' || host === '?') return { host: via.host, port: Number(port) };
  return parseAddress(`${host}:${port}`) ?? { host, port: Number(port) };
}

/** Removes duplicate keys. SCAN may repeat a key, and concurrent copies would corrupt a list. */
function uniqueKeys(keys: readonly Uint8Array[]): readonly Uint8Array[] {
  return [...new Map(keys.map((key) => [Buffer.from(key).toString('latin1'), key])).values()];
}

const nameBytesMax = 80;

/** Quotes a key as redis-cli does. */
function quoted(key: Uint8Array): string {
  const text = Buffer.from(key.subarray(0, nameBytesMax))
    .toString('latin1')
    .replaceAll(/["\\]/gu, '\\$&')
    .replaceAll(/[^ -~]/gu, (byte) => `\\x${byte.charCodeAt(0).toString(16).padStart(2, '0')}`);
  return `"${text}${key.length > nameBytesMax ? '...' : ''}"`;
}
