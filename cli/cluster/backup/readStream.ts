/**
 * Reads a stream as the commands that recreate it, with its counters, consumer groups, consumers
 * and pending entries.
 *
 * An entry may be pending after it was deleted or trimmed, but XCLAIM needs the entry. So such an
 * entry is added as a placeholder, and removed after the claim.
 */
import { errorCodeOf } from '../client/errorCodes.js';
import { itemsOf, type RedisCommand, type RedisReply, textOf } from '../client/resp.js';
import {
  batchesOf,
  type CollectionSource,
  firstPageSize,
  nextPageSize,
  type Pages,
  pageSizeMax,
  pageTimeoutMs,
  pairsOf,
  request,
  requestPage,
  sizeOf,
  wordsOf,
} from './readCollection.js';

/** The fields of a reply of XINFO. */
type Fields = ReadonlyMap<string, RedisReply>;

const idMax = 2n ** 128n - 1n;
const formatId = (id: bigint): string => `${id >> 64n}-${BigInt.asUintN(64, id)}`;

function idOf(reply: RedisReply | undefined): bigint {
  const [time = 0n, sequence = 0n] = textOf(reply).split('-').map(BigInt);
  return (time << 64n) | sequence;
}

const fieldsOf = (reply: RedisReply): Fields =>
  new Map(pairsOf(itemsOf(reply)).map(([name, value]) => [textOf(name), value!]));

/** Copies a name, which would otherwise keep its whole reply in memory. */
const nameOf = (reply: RedisReply | undefined): Uint8Array =>
  reply?.type === 'bytes' ? reply.bytes.slice() : new Uint8Array();

export async function* readStream(source: CollectionSource): Pages {
  const { key, target } = source;
  // Read the groups first, so that none has delivered an entry that the copy lacks.
  const { commands: groupCommands, pendingIds } = await readGroups(source);
  const descendingIds = [...pendingIds].sort((a, b) => (a < b ? 1 : -1));
  const deletions: RedisCommand[] = [];
  let [entryCount, trimmedCount] = [0, 0];
  function* placeholdersBefore(end: bigint): Generator<RedisCommand> {
    while ((descendingIds.at(-1) ?? end) < end) {
      const id = formatId(descendingIds.pop()!);
      // Trim where possible: XDEL raises the highest deleted id, which XSETID cannot reset to 0.
      if (entryCount === 0) trimmedCount++;
      else deletions.push(['XDEL', target, id]);
      yield ['XADD', target, id, 'field', 'value'];
    }
    if (descendingIds.at(-1) === end) descendingIds.pop();
  }
  for await (const entries of readRange(source, ['XRANGE', key], ['COUNT'])) {
    const commands: RedisCommand[] = [];
    for (const [id, fields] of entries) {
      for (const placeholder of placeholdersBefore(idOf(id))) commands.push(placeholder);
      commands.push(['XADD', target, textOf(id), ...wordsOf(fields)]);
      entryCount++;
    }
    yield* batchesOf(commands, sizeOf);
  }
  const ending = [...placeholdersBefore(idMax + 1n)];
  if (entryCount + trimmedCount === 0)
    ending.push(['XADD', target, 'MAXLEN', '0', '0-1', 'field', 'value']);
  const trim = trimmedCount === 0 ? [] : [['XTRIM', target, 'MAXLEN', String(entryCount)]];
  const isPlain = entryCount > 0 && trimmedCount + deletions.length === 0;
  const header = headerCommands(target, await readHeader(source), isPlain ? entryCount : undefined);
  yield* batchesOf([...ending, ...groupCommands, ...deletions, ...trim, ...header], sizeOf);
}

/** Yields the pages of XRANGE or XPENDING, whose items start with an id. */
async function* readRange(
  source: CollectionSource,
  command: RedisCommand,
  countPrefix: RedisCommand = [],
): AsyncGenerator<readonly (readonly RedisReply[])[]> {
  // Redis before 6.2 has no exclusive ranges.
  for (let start = 0n, size = firstPageSize; start <= idMax;) {
    const range = [...command, formatId(start), '+', ...countPrefix];
    const { reply, count } = await requestPage(source, size, (max) => [...range, String(max)]);
    const items = itemsOf(reply).map(itemsOf);
    if (items.length > 0) yield items;
    if (items.length < count) return;
    start = idOf(items.at(-1)![0]) + 1n;
    size = command[0] === 'XRANGE' ? nextPageSize(items.map(([, f]) => wordsOf(f))) : pageSizeMax;
  }
}

async function readGroups(source: CollectionSource) {
  const { key, target } = source;
  const commands: RedisCommand[] = [];
  const pendingIds = new Set<bigint>();
  for (const group of itemsOf(await request(source, ['XINFO', 'GROUPS', key])).map(fieldsOf)) {
    const name = nameOf(group.get('name'));
    const position = [target, name, textOf(group.get('last-delivered-id'))];
    const readCount = textOf(group.get('entries-read'));
    commands.push(['XGROUP', 'CREATE', ...position]);
    // The count has a command of its own, because Redis 6.2 rejects it.
    if (readCount !== '') commands.push(['XGROUP', 'SETID', ...position, 'ENTRIESREAD', readCount]);
    for (const reply of itemsOf(await request(source, ['XINFO', 'CONSUMERS', key, name]))) {
      const consumer = nameOf(fieldsOf(reply).get('name'));
      commands.push(['XGROUP', 'CREATECONSUMER', target, name, consumer]);
    }
    for await (const page of readRange(source, ['XPENDING', key, name])) {
      for (const [id, consumer, idleMs, deliveryCount] of page) {
        const time = String(Date.now() - Number(textOf(idleMs)));
        const options = ['TIME', time, 'RETRYCOUNT', textOf(deliveryCount), 'FORCE', 'JUSTID'];
        commands.push(['XCLAIM', target, name, nameOf(consumer), '0', textOf(id), ...options]);
        pendingIds.add(idOf(id));
      }
    }
  }
  return { commands, pendingIds };
}

async function readHeader(source: CollectionSource): Promise<Fields> {
  const command = ['XINFO', 'STREAM', source.key];
  const [reply] = await source.connection.send([command], pageTimeoutMs);
  if (reply!.type !== 'error') return fieldsOf(reply!);
  // The short form holds two entries, and the full form holds one.
  const options = errorCodeOf(reply!.text) === 'REPLY_TOO_LONG' ? ['FULL', 'COUNT', '1'] : [];
  return fieldsOf(await request(source, [...command, ...options]));
}

/**
 * Returns the commands that set the last id and the counters. `addedCount` is the number of entries
 * that the copy has added, or undefined if it has also removed some.
 */
function headerCommands(
  target: Uint8Array,
  header: Fields,
  addedCount: number | undefined,
): readonly RedisCommand[] {
  const lastId = idOf(header.get('last-generated-id'));
  const deletedId = idOf(header.get('max-deleted-entry-id'));
  const added = textOf(header.get('entries-added'));
  const setLastId = ['XSETID', target, formatId(lastId)];
  // Redis 6.2 has no counters, and rejects the command that sets them.
  if (added === '' || (added === String(addedCount) && deletedId === 0n)) return [setLastId];
  const counters = ['ENTRIESADDED', added, 'MAXDELETEDID', formatId(deletedId)];
  const highestId = lastId > deletedId ? lastId : deletedId;
  return [['XSETID', target, formatId(highestId), ...counters], setLastId];
}
