/** Encodes the long poll by which a process fetches pub/sub messages, and the group's response. */

import { CommandReader, commandFromFields } from '../../platform/redis/protocol/commandEncoding.js';
import { FieldReader } from '../../platform/redis/protocol/fields.js';
import { latin1, latin1Bytes } from '../../platform/redis/protocol/latin1.js';
import {
  array,
  bulk,
  integer,
  nil,
  type Reply,
  replyType,
} from '../../platform/redis/protocol/reply.js';

/** The opcode of the poll. `../service/messageFeed.ts` handles it, not the store. */
export const pollOpcode = 249;

/** A position in a process's message feed: a log index, and an item's number within that entry. */
export interface FeedPosition {
  readonly index: number;
  readonly ordinal: number;
}

export const endOfEntry = (index: number): FeedPosition => ({ index, ordinal: 2 ** 30 });

export const isBefore = (a: FeedPosition, b: FeedPosition): boolean =>
  a.index < b.index || (a.index === b.index && a.ordinal < b.ordinal);

/** A published message, or the confirmation that a subscription update has been applied. */
export type FeedItem =
  { readonly topic: string; readonly message: Uint8Array } | { readonly sequence: number };

export interface Poll {
  readonly id: string;
  readonly after: FeedPosition;
}

export interface PollResult {
  readonly items: readonly FeedItem[];
  readonly end: FeedPosition;
}

/** The response of a server that has already discarded some of the requested items. */
export const gapReply = nil;

export function encodePoll({ id, after }: Poll): Uint8Array {
  const fields = [id, after.index, after.ordinal].map((field) => latin1Bytes(String(field)));
  return commandFromFields(pollOpcode, 0, fields);
}

/** The inverse of `encodePoll`. Throws `MalformedDataError`. */
export function decodePoll(query: Uint8Array): Poll {
  const reader = new CommandReader(query);
  const id = latin1(reader.field());
  return { id, after: { index: Number(reader.integer()), ordinal: Number(reader.integer()) } };
}

export function encodePollResult({ items, end }: PollResult): Reply {
  const elements = [integer(end.index), integer(end.ordinal)];
  for (const item of items) {
    if ('sequence' in item) elements.push(integer(item.sequence));
    else elements.push(bulk(latin1Bytes(item.topic)), bulk(item.message));
  }
  return array(elements);
}

export function decodePollResult(reply: Reply): PollResult {
  const reader = new FieldReader(reply, 1);
  const numberOf = (element: Reply) => Number(latin1(element, 1));
  const end = { index: numberOf(reader.field()), ordinal: numberOf(reader.field()) };
  const items: FeedItem[] = [];
  while (reader.hasMore) {
    const element = reader.field();
    if (element[0] === replyType.integer) items.push({ sequence: numberOf(element) });
    else items.push({ topic: latin1(element, 1), message: reader.field().subarray(1) });
  }
  return { items, end };
}
