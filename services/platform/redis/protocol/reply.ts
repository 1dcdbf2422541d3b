/**
 * The internal encoding of replies, which is independent of a connection's RESP version.
 *
 * The first byte is the RESP3 type byte. The content follows, without RESP's lengths and line ends:
 *
 * - `+` status, `-` error, `=` verbatim text: UTF-8
 * - `:` integer, `(` big number: decimal digits
 * - `,` double: its text, which RESP2 sends as a bulk string
 * - `#` boolean: `t` or `f`, which RESP2 sends as 1 or 0
 * - `$` bulk string: the bytes
 * - `_` null; `N` null array, which RESP2 distinguishes
 * - `*` array, `~` set, `>` push, `%` map (alternating keys and values): one length-prefixed reply
 *   per element
 * - `P` pairs, laid out like a map: a flat array in RESP2, an array of two-element arrays in RESP3
 * - `M` nested map, laid out like a map: an array of two-element arrays in RESP2, a map in RESP3
 * - `F` an error that a command produced, which a router must not take for a redirect
 * - `V` a RESP version byte, then a reply to write in that version. HELLO inside a transaction
 *   can change the version between two elements.
 *
 * Replies are shared and cached, so they must never be modified.
 */

import { encoder } from '../../../../actors/wire/utf8.js';
import { fieldSize, putBytes, putField } from './fields.js';
import { formatDouble } from './formatDouble.js';
import { latin1Bytes } from './latin1.js';

export type Reply = Uint8Array;

/** The first byte of an encoded reply, for each type of reply. */
export const replyType = {
  status: 0x2b,
  error: 0x2d,
  integer: 0x3a,
  bulk: 0x24,
  nil: 0x5f,
  nilArray: 0x4e,
  verbatim: 0x3d,
  array: 0x2a,
  set: 0x7e,
  map: 0x25,
  push: 0x3e,
  pairs: 0x50,
  nestedMap: 0x4d,
  double: 0x2c,
  boolean: 0x23,
  bigNumber: 0x28,
  finalError: 0x46,
  withRespVersion: 0x56,
} as const;

export function statusReply(text: string): Reply {
  return withTypeByte(replyType.status, encoder.encode(text));
}

/**
 * An error reply. The text starts with its code, as in `ERR syntax error`. Line breaks become
 * spaces.
 */
export function errorReply(text: string): Reply {
  return withTypeByte(replyType.error, encoder.encode(text.replaceAll(/[\r\n]/gu, ' ')));
}

/** Returns a bulk string reply that holds a copy of `bytes[start, end)`. */
export function bulk(bytes: Uint8Array, start = 0, end = bytes.length): Reply {
  const reply = new Uint8Array(1 + end - start);
  reply[0] = replyType.bulk;
  putBytes(reply, 1, bytes, start, end);
  return reply;
}

export function bulkText(text: string): Reply {
  return withTypeByte(replyType.bulk, encoder.encode(text));
}

/** Returns a reply with multi-line text, which RESP3 marks as human-readable. */
export function verbatim(text: string): Reply {
  return withTypeByte(replyType.verbatim, encoder.encode(text));
}

export function integer(value: number | bigint): Reply {
  const cached =
    value >= 0 && value < cachedIntegers.length ? cachedIntegers[Number(value)] : undefined;
  return cached ?? withTypeByte(replyType.integer, latin1Bytes(String(value)));
}

export function double(value: number): Reply {
  return withTypeByte(replyType.double, latin1Bytes(formatDouble(value)));
}

export function booleanReply(value: boolean): Reply {
  return withTypeByte(replyType.boolean, latin1Bytes(value ? 't' : 'f'));
}

/** Returns a reply that holds an integer of any size. `digits` must have no line break. */
export function bigNumber(digits: string): Reply {
  return withTypeByte(replyType.bigNumber, latin1Bytes(digits));
}

/** Builds a push message: one that the server sends unasked, such as a pub/sub message. */
export function pushReply(elements: readonly Reply[]): Reply {
  return aggregate(replyType.push, elements);
}

export function array(elements: readonly Reply[]): Reply {
  return aggregate(replyType.array, elements);
}

export function setReply(elements: readonly Reply[]): Reply {
  return aggregate(replyType.set, elements);
}

/** Returns a map reply with string keys, in the given order. */
export function mapReply(entries: readonly (readonly [string, Reply])[]): Reply {
  return aggregate(
    replyType.map,
    entries.flatMap(([key, value]) => [bulkText(key), value]),
  );
}

/**
 * Marks a command's error so that routers do not mistake it for a redirect (MOVED or TRYAGAIN). A
 * redirect means that nothing was done, but a script may return such an error after writing.
 */
export function markFinal(reply: Reply): Reply {
  return mayBeRedirect(reply) ? withTypeByte(replyType.finalError, reply) : reply;
}

/** Whether a reply is an error that starts with M or T, and so may be MOVED or TRYAGAIN. */
export function mayBeRedirect(reply: Reply): boolean {
  return reply[0] === replyType.error && (reply[1] === 0x4d || reply[1] === 0x54);
}

export function withRespVersion(version: number, reply: Reply): Reply {
  const wrapped = new Uint8Array(2 + reply.length);
  wrapped.set([replyType.withRespVersion, version]);
  wrapped.set(reply, 2);
  return wrapped;
}

function withTypeByte(type: number, content: Uint8Array): Reply {
  const reply = new Uint8Array(1 + content.length);
  reply[0] = type;
  reply.set(content, 1);
  return reply;
}

/** Builds an aggregate reply, such as an array or map. For maps and pairs, `elements` is flat. */
export function aggregate(type: number, elements: readonly Reply[]): Reply {
  let size = 1;
  for (const element of elements) size += fieldSize(element.length);
  const reply = new Uint8Array(size);
  reply[0] = type;
  let offset = 1;
  for (const element of elements) offset = putField(reply, offset, element);
  return reply;
}

const cachedIntegers = Array.from({ length: 1024 }, (_, value) =>
  withTypeByte(replyType.integer, latin1Bytes(String(value))),
);

export const ok = statusReply('OK');
export const nil: Reply = new Uint8Array([replyType.nil]);
export const nilArray: Reply = new Uint8Array([replyType.nilArray]);
export const emptyArray = array([]);
