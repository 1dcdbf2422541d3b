/** Reads the value of one collection, page by page, as the commands that recreate it. */
import { errorCodeOf } from '../client/errorCodes.js';
import type { RedisConnection } from '../client/redisClient.js';
import { itemsOf, type RedisCommand, type RedisReply, textOf } from '../client/resp.js';

/** The error for a key that cannot be copied. The report groups such keys by this message. */
export class KeySkipped extends Error {}

export interface CollectionSource {
  readonly connection: RedisConnection;
  readonly key: Uint8Array;
  /** Reports that a part of the key's value is not copied. */
  readonly onOmitted: (description: string) => void;
}

type Words = readonly Uint8Array[];
type CollectionReader = (source: CollectionSource) => AsyncGenerator<readonly RedisCommand[]>;

/** The number of elements to read in the first page, and the maximum for any page. */
const [firstPageSize, pageSizeMax] = [64, 1_000];
/** Target size of one write, in bytes. Page sizes adapt to it; one element may exceed it. */
export const batchBytes = 1024 * 1024;
/** Timeout for reading one page, in ms. A busy server is slow to return a large page. */
export const pageTimeoutMs = 60_000;

/** The reader for each type that TYPE reports. A reader yields nothing if the key is gone. */
export const collectionReaders: ReadonlyMap<string, CollectionReader> = new Map([
  ['hash', (source) => scan(source, 'HSCAN', 'HSET', (words) => pairsOf(words))],
  ['set', (source) => scan(source, 'SSCAN', 'SADD', (words) => words.map((word) => [word]))],
  [
    'zset',
    (source) =>
      scan(source, 'ZSCAN', 'ZADD', (words) => pairsOf(words).map((pair) => pair.toReversed())),
  ],
  ['list', readList],
  ['stream', readStream],
] satisfies [string, CollectionReader][]);

async function* scan(
  source: CollectionSource,
  scanCommand: string,
  writeCommand: string,
  elementsOf: (words: Words) => readonly Words[],
): AsyncGenerator<readonly RedisCommand[]> {
  let [cursor, count] = ['0', firstPageSize];
  do {
    const reply = await request(source, [scanCommand, source.key, cursor, 'COUNT', String(count)]);
    const [nextCursor, page] = itemsOf(reply);
    const elements = elementsOf(wordsOf(page));
    if (elements.length > 0) yield buildWriteCommands(writeCommand, source.key, elements);
    [cursor, count] = [textOf(nextCursor), nextPageSize(elements)];
  } while (cursor !== '0');
}

async function* readList(source: CollectionSource): AsyncGenerator<readonly RedisCommand[]> {
  for (let start = 0, count = firstPageSize; ; ) {
    const range = [String(start), String(start + count - 1)];
    const page = wordsOf(await request(source, ['LRANGE', source.key, ...range]));
    const elements = page.map((word) => [word]);
    if (elements.length > 0) yield buildWriteCommands('RPUSH', source.key, elements);
    if (elements.length < count) return;
    [start, count] = [start + count, nextPageSize(elements)];
  }
}

const idPartMax = 2n ** 64n - 1n;

async function* readStream(source: CollectionSource): AsyncGenerator<readonly RedisCommand[]> {
  const { key } = source;
  let lastId: string | undefined;
  for (let start: string | undefined = '-', count = firstPageSize; start !== undefined; ) {
    const page = await request(source, ['XRANGE', key, start, '+', 'COUNT', String(count)]);
    const entries = itemsOf(page).map(itemsOf);
    if (entries.length === 0) break;
    const elements = entries.map(([, fields]) => wordsOf(fields));
    yield entries.map(([id], position) => ['XADD', key, textOf(id), ...elements[position]!]);
    lastId = textOf(entries.at(-1)![0]);
    start = entries.length < count ? undefined : nextStreamId(lastId);
    count = nextPageSize(elements);
  }
  const [infoReply] = await source.connection.send([['XINFO', 'STREAM', key]], pageTimeoutMs);
  if (infoReply!.type === 'error') {
    if (errorCodeOf(infoReply!.text) === 'NO_SUCH_KEY') return;
    throw new KeySkipped(`XINFO replied: ${textOf(infoReply)}`);
  }
  const info = new Map(
    pairsOf(itemsOf(infoReply)).map((pair) => pair.map(textOf) as [string, string]),
  );
  if (Number(info.get('groups')) > 0) source.onOmitted('consumer groups of a stream');
  // Keep the stream's last id even if that entry was deleted: new entries need higher ids.
  const generatedId = info.get('last-generated-id') ?? '0-0';
  if (lastId === undefined) yield [['XADD', key, 'MAXLEN', '0', '0-1', 'field', 'value']];
  if (generatedId !== (lastId ?? '0-1')) yield [['XSETID', key, generatedId]];
}

/** Returns the next possible stream id, if any. Redis before 6.2 has no exclusive ranges. */
function nextStreamId(id: string): string | undefined {
  const [time = 0n, sequence = 0n] = id.split('-').map(BigInt);
  if (sequence < idPartMax) return `${time}-${sequence + 1n}`;
  return time < idPartMax ? `${time + 1n}-0` : undefined;
}

async function request({ connection }: CollectionSource, command: RedisCommand) {
  const [reply] = await connection.send([command], pageTimeoutMs);
  if (reply!.type === 'error') throw toSkipError(reply!);
  return reply!;
}

/** Converts the error reply of a read into the reason why the key is skipped. */
export function toSkipError(reply: RedisReply): KeySkipped {
  const text = textOf(reply);
  const code = errorCodeOf(text);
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

function nextPageSize(elements: readonly Words[]): number {
  const bytes = elements.reduce((sum, element) => sum + sizeOf(element), 0);
  if (bytes === 0) return pageSizeMax;
  return Math.min(pageSizeMax, Math.ceil((batchBytes * elements.length) / bytes));
}

function sizeOf(words: Words): number {
  return words.reduce((sum, { length }) => sum + length, 0);
}

export function wordsOf(reply: RedisReply | undefined): Words {
  return itemsOf(reply).flatMap((item) => (item.type === 'bytes' ? [item.bytes] : []));
}

function pairsOf<T>(items: readonly T[]): readonly (readonly T[])[] {
  return Array.from({ length: items.length >> 1 }, (_, pair) =>
    items.slice(2 * pair, 2 * pair + 2),
  );
}
