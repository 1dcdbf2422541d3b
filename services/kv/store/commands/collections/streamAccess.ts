/** Opens streams and their consumer groups, and builds the replies that their commands share. */
import type { Steps } from '../../../../../actors/applying/slicing.js';
import { ArrayBuilder } from '../../../../platform/redis/protocol/arrayBuilder.js';
import { limitError } from '../../../../platform/redis/protocol/errors.js';
import { FieldReader } from '../../../../platform/redis/protocol/fields.js';
import { latin1, latin1Bytes } from '../../../../platform/redis/protocol/latin1.js';
import { array, bulk, type Reply, replyType } from '../../../../platform/redis/protocol/reply.js';
import { isPauseDue } from '../../../../platform/redis/protocol/workMeter.js';
import type { ByteSpan } from '../../byteSpan.js';
import { ConsumerGroup, nameBytesMax } from '../../collections/consumerGroups.js';
import { formatId, idBytes, idOf, Stream, type StreamId } from '../../collections/stream.js';
import { valueType } from '../../record.js';
import type { Arguments } from '../arguments.js';
import type { CommandContext } from '../command.js';
import { OpenKey, readSequence } from './access.js';
import { fail, type RankRange } from './parsing.js';
import { BoundedReply, bulkOf, type EntryFormat, listEntries } from './replies.js';

/** The most entries in a node of a stream in Redis. Approximate trims remove whole nodes. */
export const entriesPerNode = 100;

/** The estimated cost of adding one stream entry to a reply, in the units of `Work`. */
export const entryWork = 8;

export const readStream = (context: CommandContext, key: ByteSpan): Stream =>
  new Stream(readSequence(context, key, valueType.stream));

export const openStream = (context: CommandContext, key: ByteSpan): OpenKey =>
  new OpenKey(context, key, valueType.stream);

export const nameReply = (name: string): Reply => bulk(latin1Bytes(name));
export const idReply = (id: StreamId): Reply => nameReply(formatId(id));

export function entryReply(entry: ByteSpan): Reply {
  const values = new ArrayBuilder();
  for (
    const reader = new FieldReader(entry.bytes, entry.start + idBytes);
    reader.offset < entry.end;
  ) {
    reader.next();
    values.push(bulkOf(reader));
  }
  return array([idReply(idOf(entry)), values.finish()]);
}

const entryFormat: EntryFormat = (reply, entry) => reply.push(entryReply(entry));

export function listRange(
  context: CommandContext,
  stream: Stream,
  { from, to }: RankRange,
  isReversed = false,
): Steps<Reply> {
  const cursor = isReversed ? stream.from(to - 1, -1) : stream.from(from);
  return listEntries(new BoundedReply(context), cursor, to - from, entryFormat);
}

/** Builds an array of at most `countMax` replies. Items without a reply are left out. */
export function* listItems<T>(
  context: CommandContext,
  items: Iterable<T>,
  replyFor: (item: T) => Reply | Steps<Reply> | undefined,
  countMax = Infinity,
): Steps<Reply> {
  const list = new BoundedReply(context);
  let count = 0;
  for (const item of items) {
    if (count >= countMax) break;
    const reply = replyFor(item);
    if (reply !== undefined) {
      list.push(reply instanceof Uint8Array ? reply : yield* reply);
      count++;
    }
    if (isPauseDue()) yield;
  }
  return list.finish();
}

/** The most characters of an argument that an error quotes. */
const quotedLengthMax = 128;

/** Returns the start of an argument in quotes, as Latin-1 text. As in Redis, a zero ends it. */
export function quoted({ bytes, starts, ends }: Arguments, index: number): string {
  const end = Math.min(ends[index]!, starts[index]! + quotedLengthMax);
  return `'${latin1(bytes, starts[index], end).split('\0')[0]}'`;
}

/** Like `errorReply`, for Latin-1 text, so that quoted arguments keep their bytes. */
export const quotingError = (text: string): Reply =>
  latin1Bytes(String.fromCharCode(replyType.error) + text.replaceAll(/[\r\n]/gu, ' '));

/** Returns the group that the argument at `index` names, if the stream has it. */
export function findGroup(
  stream: Stream,
  args: Arguments,
  index: number,
): ConsumerGroup | undefined {
  return isNameTooLong(args, index) ? undefined : ConsumerGroup.find(stream, args.text(index));
}

/** Throws the error of the commands that read or claim, for a missing key or group. */
export function failWithoutGroup(args: Arguments, key: number, group: number, suffix = ''): never {
  const names = `key ${quoted(args, key)} or consumer group ${quoted(args, group)}`;
  return fail(quotingError(`NOGROUP No such ${names}${suffix}`));
}

/** Returns the group of a subcommand of XGROUP or XINFO. Throws NOGROUP. */
export function groupOfSubcommand(stream: Stream, args: Arguments): ConsumerGroup {
  const text = `NOGROUP No such consumer group ${quoted(args, 3)} for key name ${quoted(args, 2)}`;
  return findGroup(stream, args, 3) ?? fail(quotingError(text));
}

export const isNameTooLong = ({ starts, ends }: Arguments, index: number): boolean =>
  ends[index]! - starts[index]! > nameBytesMax;

const nameTooLong = limitError(
  `ERR the name of a consumer or group may have ${nameBytesMax} bytes; nothing was done`,
);

/** Returns the name of a group or consumer that a command may create. Throws if it is too long. */
export const newNameAt = (args: Arguments, index: number): string =>
  isNameTooLong(args, index) ? fail(nameTooLong) : args.text(index);

export const invalidSubcommand = (args: Arguments, command: string): Reply =>
  quotingError(
    `ERR unknown subcommand or wrong number of arguments for ${quoted(args, 1)}. ` +
      `Try ${command} HELP.`,
  );
