/** Queries and watches a key's state, so that a process knows when to wake its blocked clients. */
import {
  CommandReader,
  commandFromFields,
} from '../../../platform/redis/protocol/commandEncoding.js';
import { latin1, latin1Bytes } from '../../../platform/redis/protocol/latin1.js';
import { type Reply, statusReply } from '../../../platform/redis/protocol/reply.js';
import { sequenceOf } from '../collections/collection.js';
import { ConsumerGroup } from '../collections/consumerGroups.js';
import { SortedSet } from '../collections/sortedSet.js';
import { Stream, type StreamId } from '../collections/stream.js';
import { type StoredValue, valueType } from '../record.js';
import { constantWork, type Operation, oneKey } from './command.js';
import { readArgument } from './encodedFields.js';

export const keyStateOpcode = 245;
/** The opcode of a key watch. `../../service/keyWatches.ts` handles it, not the store. */
export const keyWatchOpcode = 248;

export interface KeyState {
  /** A `valueType`, or 0 if the key is missing or of a type on which no command blocks. */
  readonly type: number;
  /** The size of a list or sorted set, or the number of entries that a group has not delivered. */
  readonly size: number;
  /** The id of a stream's newest entry. `lastId` is the last id that the stream has assigned. */
  readonly newestId: StreamId;
  readonly lastId: StreamId;
}

function fieldsOf(item: StoredValue | undefined): readonly (number | bigint)[] {
  if (item?.type === valueType.list) return [item.type, sequenceOf(item).size];
  if (item?.type === valueType.sortedSet) return [item.type, new SortedSet(sequenceOf(item)).size];
  if (item?.type !== valueType.stream) return [0];
  const stream = new Stream(sequenceOf(item));
  return [item.type, 0, stream.size > 0 ? stream.idAt(stream.size - 1) : 0, stream.header.lastId];
}

/** The state of a stream for the consumers of one group. Without that group, the key is missing. */
function groupFieldsOf(item: StoredValue | undefined, name: string): readonly number[] {
  if (item?.type !== valueType.stream) return [0];
  const stream = new Stream(sequenceOf(item));
  const group = ConsumerGroup.find(stream, name);
  return group ? [item.type, stream.size - stream.countBefore(group.position.lastId + 1n)] : [0];
}

export const keyStateOperation: Operation = {
  opcode: keyStateOpcode,
  keys: oneKey,
  reply: 'short',
  work: constantWork,
  run(command, { keyspace }) {
    const item = keyspace.get(readArgument(command));
    const fields = command.hasMore ? groupFieldsOf(item, latin1(command.field())) : fieldsOf(item);
    return statusReply(fields.join(' '));
  },
};

/** Encodes the query for the state of a key, or of one consumer group of that key. */
export const encodeKeyStateQuery = (key: Uint8Array, group?: Uint8Array): Uint8Array =>
  commandFromFields(keyStateOpcode, 0, group ? [key, group] : [key]);

export function decodeKeyState(reply: Reply): KeyState {
  const [type, size = 0, newestId = 0, lastId = 0] = latin1(reply, 1).split(' ');
  const ids = { newestId: BigInt(newestId), lastId: BigInt(lastId) };
  return { type: Number(type), size: Number(size), ...ids };
}

/** Waits until a key changes after log index `index`, at which its state was `seen`. */
export interface KeyWatch {
  readonly key: Uint8Array;
  readonly seen: Reply;
  readonly index: number;
  readonly group?: Uint8Array | undefined;
}

export const encodeKeyWatch = ({ key, seen, index, group }: KeyWatch): Uint8Array =>
  commandFromFields(keyWatchOpcode, 0, [
    key,
    seen,
    latin1Bytes(String(index)),
    ...(group ? [group] : []),
  ]);

/** The inverse of `encodeKeyWatch`. Throws `MalformedDataError`. */
export function decodeKeyWatch(query: Uint8Array): KeyWatch {
  const reader = new CommandReader(query);
  const watch = { key: reader.field(), seen: reader.field(), index: Number(reader.integer()) };
  return reader.hasMore ? { ...watch, group: reader.field() } : watch;
}
