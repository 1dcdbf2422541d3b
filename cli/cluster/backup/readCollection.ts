/** Reads the value of one key, page by page, as the commands that recreate it. */
import { errorCodeOf } from '../client/errorCodes.js';
import type { RedisConnection } from '../client/redisClient.js';
import { itemsOf, type RedisCommand, type RedisReply, textOf } from '../client/resp.js';

/** The error for a key that cannot be copied. The report groups such keys by this message. */
export class KeySkipped extends Error {}

/** The error for a key that was removed while it was read. It is not reported. */
export class KeyRemoved extends KeySkipped {}

export interface CollectionSource {
  readonly connection: RedisConnection;
  readonly key: Uint8Array;
  /** The name under which the commands recreate the value. */
  readonly target: Uint8Array;
}

type Words = readonly Uint8Array[];
export type Pages = AsyncGenerator<readonly RedisCommand[]>;
export type CollectionReader = (source: CollectionSource) => Pages;

/** The number of elements to read in the first page, and the maximum for any page. */
export const [firstPageSize, pageSizeMax] = [64, 1_000];
/** Target size of one write, in bytes. Page sizes adapt to it; one element may exceed it. */
export const batchBytes = 1024 * 1024;
/** Timeout for reading one page, in ms. A busy server is slow to return a large page. */
export const pageTimeoutMs = 60_000;

/** The readers by type, except for streams. A reader yields nothing if the key is gone. */
export const collectionReaders: ReadonlyMap<string, CollectionReader> = new Map([
  ['hash', (source) => scan(source, 'HSCAN', 'HSET', (words) => pairsOf(words))],
  ['set', (source) => scan(source, 'SSCAN', 'SADD', (words) => words.map((word) => [word]))],
  [
    'zset',
    (source) =>
      scan(source, 'ZSCAN', 'ZADD', (words) => pairsOf(words).map((pair) => pair.toReversed())),
  ],
  ['list', readList],
  ['string', readString],
] satisfies [string, CollectionReader][]);

async function* scan(
  source: CollectionSource,
  scanCommand: string,
  writeCommand: string,
  elementsOf: (words: Words) => readonly Words[],
): Pages {
  let [cursor, count] = ['0', firstPageSize];
  do {
    const reply = await request(source, [scanCommand, source.key, cursor, 'COUNT', String(count)]);
    const [nextCursor, page] = itemsOf(reply);
    const elements = elementsOf(wordsOf(page));
    if (elements.length > 0) yield buildWriteCommands(writeCommand, source.target, elements);
    [cursor, count] = [textOf(nextCursor), nextPageSize(elements)];
  } while (cursor !== '0');
}

async function* readList(source: CollectionSource): Pages {
  for (let start = 0, size = firstPageSize; ;) {
    const range = ['LRANGE', source.key, String(start)];
    const commandFor = (max: number) => [...range, String(start + max - 1)];
    const { reply, count } = await requestPage(source, size, commandFor);
    const elements = wordsOf(reply).map((word) => [word]);
    if (elements.length > 0) yield buildWriteCommands('RPUSH', source.target, elements);
    if (elements.length < count) return;
    [start, size] = [start + count, nextPageSize(elements)];
  }
}

async function* readString(source: CollectionSource): Pages {
  const reply = await request(source, ['GET', source.key]);
  if (reply.type === 'bytes') yield stringCommands(source.target, reply.bytes);
}

/** Returns the commands that write a string in chunks, since it may not fit into one command. */
export function stringCommands(key: Uint8Array, value: Uint8Array): readonly RedisCommand[] {
  return Array.from({ length: Math.ceil(value.length / batchBytes) || 1 }, (_, index) => [
    index === 0 ? 'SET' : 'APPEND',
    key,
    value.subarray(index * batchBytes, (index + 1) * batchBytes),
  ]);
}

/** Reads a page of `size` elements, or of a lower `count` if the reply would be too long. */
export async function requestPage(
  { connection }: CollectionSource,
  size: number,
  commandFor: (count: number) => RedisCommand,
): Promise<{ readonly reply: RedisReply; readonly count: number }> {
  for (let count = size; ; count = Math.ceil(count / 8)) {
    const [reply] = await connection.send([commandFor(count)], pageTimeoutMs);
    if (reply!.type !== 'error') return { reply: reply!, count };
    if (count === 1 || errorCodeOf(reply!.text) !== 'REPLY_TOO_LONG') throw toSkipError(reply!);
  }
}

export async function request(
  source: CollectionSource,
  command: RedisCommand,
): Promise<RedisReply> {
  return (await requestPage(source, 1, () => command)).reply;
}

/** Converts the error reply of a read into the reason why the key is skipped. */
export function toSkipError(reply: RedisReply): KeySkipped {
  const text = textOf(reply);
  const code = errorCodeOf(text);
  if (code === 'NO_SUCH_KEY') return new KeyRemoved('the key was removed during the copy');
  if (code === 'WRONGTYPE') return new KeySkipped('the type changed during the copy');
  const hasMoved = code === 'MOVED' || code === 'ASK';
  return new KeySkipped(
    hasMoved ? 'the slot moved during the copy' : `the source replied: ${text}`,
  );
}

/** Returns the commands that write the elements. Each command has about {@link batchBytes}. */
function buildWriteCommands(
  name: string,
  key: Uint8Array,
  elements: readonly Words[],
): readonly RedisCommand[] {
  return batchesOf(elements, sizeOf).map((batch) => [name, key, ...batch.flat()]);
}

/** Splits items into batches of at most {@link batchBytes}. A larger item gets its own batch. */
export function batchesOf<T>(items: readonly T[], bytesOf: (item: T) => number): readonly T[][] {
  const batches: T[][] = [];
  let bytes = Number.POSITIVE_INFINITY;
  for (const item of items) {
    bytes += bytesOf(item);
    if (bytes <= batchBytes && batches.at(-1)!.length < pageSizeMax) batches.at(-1)!.push(item);
    else {
      batches.push([item]);
      bytes = bytesOf(item);
    }
  }
  return batches;
}

export function nextPageSize(elements: readonly Words[]): number {
  const bytes = elements.reduce((sum, element) => sum + sizeOf(element), 0);
  if (bytes === 0) return pageSizeMax;
  return Math.min(pageSizeMax, Math.ceil((batchBytes * elements.length) / bytes));
}

export function sizeOf(words: RedisCommand): number {
  return words.reduce((sum, { length }) => sum + length, 0);
}

export function wordsOf(reply: RedisReply | undefined): Words {
  return itemsOf(reply).flatMap((item) => (item.type === 'bytes' ? [item.bytes] : []));
}

export function pairsOf<T>(items: readonly T[]): readonly (readonly T[])[] {
  return Array.from({ length: items.length >> 1 }, (_, pair) =>
    items.slice(2 * pair, 2 * pair + 2),
  );
}
