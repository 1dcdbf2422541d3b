/** Builds replies from the entries of a collection, within the limit on a reply's size. */
import type { Steps } from '../../../../../actors/applying/slicing.js';
import { ArrayBuilder } from '../../../../platform/redis/protocol/arrayBuilder.js';
import { fieldSize } from '../../../../platform/redis/protocol/fields.js';
import { bulk, nil, type Reply, replyType } from '../../../../platform/redis/protocol/reply.js';
import type { ByteSpan } from '../../byteSpan.js';
import type { Cursor } from '../../collections/sequence.js';
import type { Arguments } from '../arguments.js';
import { type CommandContext, replyTooLong } from '../command.js';
import { Pacer } from './access.js';
import { fail } from './parsing.js';

export const bulkOf = ({ bytes, start, end }: ByteSpan): Reply => bulk(bytes, start, end);

export const bulkOrNil = (span: ByteSpan | undefined): Reply =>
  span === undefined ? nil : bulkOf(span);

/** An aggregate reply that throws `replyTooLong` as soon as it exceeds the context's limit. */
export class BoundedReply extends ArrayBuilder {
  #bytesLeft: number;

  constructor(context: CommandContext, type: number = replyType.array) {
    super(type);
    this.#bytesLeft = context.replyBytesMax - 1;
  }

  override push(element: Reply): void {
    this.#bytesLeft -= fieldSize(element.length);
    if (this.#bytesLeft < 0) fail(replyTooLong);
    super.push(element);
  }
}

/**
 * Returns `reply`, or throws if it is too long. A write must call this before changing any data.
 */
export function checkLength(context: CommandContext, reply: Reply): Reply {
  return reply.length > context.replyBytesMax ? fail(replyTooLong) : reply;
}

/** A function that appends the reply elements for one collection entry to `reply`. */
export type EntryFormat = (reply: ArrayBuilder, entry: ByteSpan) => void;

/** Appends the cursor's next `count` entries to `reply`, and returns the finished reply. */
export function* listEntries(
  reply: ArrayBuilder,
  cursor: Cursor,
  count: number,
  format: EntryFormat,
): Steps<Reply> {
  const pacer = new Pacer();
  for (let remaining = count; remaining > 0 && cursor.next(); remaining--) {
    format(reply, cursor);
    if (pacer.isDueAfter(cursor)) yield;
  }
  return reply.finish();
}

/** Builds an array reply by calling `replyFor` on each argument after the key. */
export function* mapMembers(
  args: Arguments,
  context: CommandContext,
  replyFor: (member: ByteSpan) => Reply,
): Steps<Reply> {
  const reply = new BoundedReply(context);
  const pacer = new Pacer();
  for (let index = 2; index < args.count; index++) {
    const member = args.span(index);
    reply.push(replyFor(member));
    if (pacer.isDueAfter(member)) yield;
  }
  return reply.finish();
}
