/**
 * Reads all keys of a Redis-compatible server with ordinary commands, and produces the commands
 * that recreate them. `import` sends those commands to a cluster, and `export` writes them to a
 * file.
 *
 * The copy is not a point-in-time view. As with SCAN, only keys that exist during the whole copy
 * are sure to be included.
 */

import { Buffer } from 'node:buffer';
import { stringBytesMax } from '../../../services/kv/store/commands/command.js';
import { badInput, CliError } from '../../cliError.js';
import { countText } from '../../terminal/formatCount.js';
import { errorCodeOf } from '../client/errorCodes.js';
import { assertNoError, type RedisAccess, RedisConnection } from '../client/redisClient.js';
import { itemsOf, type RedisCommand, type RedisReply, textOf } from '../client/resp.js';
import {
  batchesOf,
  collectionReaders,
  KeyRemoved,
  KeySkipped,
  pageTimeoutMs,
  toSkipError,
  wordsOf,
} from './readCollection.js';
import { readStream } from './readStream.js';
import { clusterNodes, replicationLinkOf } from './sourceNodes.js';
import { stagingKeyOf } from './stagingKey.js';
import { Progress } from './streams.js';
import {
  type ExpiringKey,
  type KeySink,
  stagingLifetimeMs,
  WriteUncertain,
  writeKey,
} from './writeKey.js';

export interface KeySource {
  /** An open connection to any node. */
  readonly connection: RedisConnection;
  readonly access: RedisAccess;
  readonly database: number;
  readonly match?: string | undefined;
  readonly signal?: AbortSignal | undefined;
}

interface ScannedKey extends ExpiringKey {
  readonly type: string;
}

/** A string that is longer, together with its key, is written in chunks. */
const shortStringBytesMax = stringBytesMax / 2;
/** How many keys of a page are tried, until one shows whether the source is the destination. */
const probesMax = 16;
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
  /** Doubts about the copy, which do not make it fail. */
  readonly warnings = new Set<string>();
  #mayBeSameServer: boolean;

  constructor(source: KeySource, sink: KeySink) {
    this.#source = source;
    this.#sink = sink;
    this.#mayBeSameServer = sink.isServer;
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
    const link = await replicationLinkOf(node);
    let [cursor, isEmpty] = ['0', true];
    do {
      const command = ['SCAN', cursor, ...filter, 'COUNT', String(scanCount)];
      const [nextCursor, page] = itemsOf(await requestOrFail(node, command));
      if (nextCursor === undefined)
        throw new CliError('the source replied to SCAN without a cursor');
      const names = uniqueKeys(wordsOf(page));
      const keys = await this.#fetchKeyMetadata(node, names, supportsExpireTime);
      for (const { key } of keys.slice(0, probesMax)) await this.#refuseSameServer(node, key);
      const strings = keys.filter(({ type }) => type === 'string');
      const collections = keys.filter(({ type }) => type !== 'string');
      const longStrings = await this.#copyShortStrings(node, strings);
      await this.#copyCollections(node, [...longStrings, ...collections]);
      cursor = textOf(nextCursor);
      isEmpty &&= names.length === 0;
    } while (cursor !== '0');
    if (isEmpty) await this.#refuseSameServer(node, new Uint8Array());
    if (link === 'neverUp' || (link !== 'up' && isEmpty)) {
      const verb = link === 'neverUp' ? 'has not' : 'may not have';
      this.#recordOmission(`the primary's keys: the source is a replica that ${verb} synced`);
    } else if (link === 'down') this.warnings.add('the source is a replica without its primary');
  }

  /**
   * Writes a marker to the sink, and throws if the source then has it. This works through any
   * address, proxy or server of the cluster. The marker is named after `key`, so that both users
   * probably have access to it. If one has not, the question stays open.
   */
  async #refuseSameServer(node: RedisConnection, key: Uint8Array): Promise<void> {
    if (!this.#mayBeSameServer) return;
    const marker = stagingKeyOf(key);
    const write = (command: RedisCommand) => withRetries(() => this.#sink.write([command]));
    if ((await write(['SET', marker, '', 'PX', String(stagingLifetimeMs)])).size > 0) return;
    const [type] = await node.send([['TYPE', marker]], pageTimeoutMs);
    await write(['DEL', marker]);
    if (textOf(type) === 'string')
      throw badInput('the source is the destination itself; name the destination with --connect');
    this.#mayBeSameServer = textOf(type) !== 'none';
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
      this.warnings.add('without INFO, other databases and expiries of hash fields go unnoticed');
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

  /** Copies the strings that fit into one command. Returns the others that can be copied. */
  async #copyShortStrings(
    node: RedisConnection,
    keys: readonly ScannedKey[],
  ): Promise<readonly ScannedKey[]> {
    const longStrings: ScannedKey[] = [];
    const lengths = await node.send(
      keys.map(({ key }) => ['STRLEN', key]),
      pageTimeoutMs,
    );
    const sizedKeys = keys.flatMap((scannedKey, position) => {
      if (this.#recordIfError(lengths[position]!, scannedKey.key)) return [];
      const bytes = Number(textOf(lengths[position]));
      if (scannedKey.key.length + bytes <= shortStringBytesMax) return { ...scannedKey, bytes };
      if (bytes <= stringBytesMax || !this.#sink.isServer) longStrings.push(scannedKey);
      else this.#recordOmission(`strings of more than ${stringBytesMax} bytes`, scannedKey.key);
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
    return longStrings;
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
    const { key, type } = scannedKey;
    const read = type === 'stream' ? readStream : collectionReaders.get(type);
    if (read === undefined)
      return this.#recordOmission(`the type ${type}, which raftchart lacks`, key);
    try {
      if (await writeKey(this.#sink, scannedKey, (target) => read({ connection, key, target })))
        this.#count(1);
    } catch (error) {
      if (!(error instanceof KeySkipped)) throw error;
      if (!(error instanceof KeyRemoved)) this.#recordOmission(error.message, key);
    }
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
