/**
 * Requests to a server and their answers as bytes: the layout that `docs/wire.md` draws. Each is
 * one message; requests flow from the dialer of a forward or client connection, answers to it, in
 * any order.
 */

import { ByteReader, type ByteWriter } from '../wire/bytes.js';
import { wireVersion } from '../wire/wire.js';
import { withWireErrors } from '../wire/wireError.js';
import type { ForwardAnswer, ForwardRequest } from './transport.js';

/** A request as it is on the wire; its bytes are a view. */
export interface ForwardedRequest extends ForwardRequest {
  /** Unique on its connection; the answer repeats it. */
  readonly id: number;
  /** The term of the leader that it is meant for; 0: whoever leads. */
  readonly term: number;
}

/**
 * On the wire. From 16 on they are none of a message of Raft, so that one that has strayed here is
 * no request.
 */
const requestCodes: Readonly<Record<ForwardRequest['kind'], number>> = {
  command: 1,
  query: 2,
  openSession: 3,
  closeSession: 4,
  watch: 16,
  newerCommand: 17,
  members: 18,
  changeMembers: 19,
};
const requestKinds = new Map(
  Object.entries(requestCodes).map(([kind, code]) => [code, kind as ForwardRequest['kind']]),
);
/** The position in this list, and one, is the code on the wire. */
const answerTypes: readonly ForwardAnswer['type'][] = [
  'done',
  'threw',
  'notDone',
  'unknown',
  'expired',
];
/** One that is done, and whose result is left out: only for who has set `answerBytesMax`. */
const leftOutCode = 6;

/**
 * Appends request `id`, for the leader of `term`, or for any if that is 0; `isWhole`: with its
 * bytes, which come last.
 */
export function encodeRequest(
  writer: ByteWriter,
  id: number,
  term: number,
  request: ForwardRequest,
  isWhole = true,
): void {
  writer.u8(wireVersion);
  writer.u8(requestCodes[request.kind]);
  writer.u53(id);
  writer.u53(term);
  writer.u53(request.sessionId);
  // A query has no session: the number is free.
  writer.u53(request.kind === 'query' ? (request.answerBytesMax ?? 0) : request.sequence);
  // Without a session the number is free: whoever gets the bytes in pieces makes room for them.
  const isAnnounced = !isWhole && request.sessionId === 0;
  writer.u53(isAnnounced ? request.bytes.length : request.firstUnacknowledged);
  if (isWhole) writer.bytes(request.bytes);
}

/** Whether it may stay for long, as a watch does: a view of it would keep its chunk that long. */
export function mayStay(body: Uint8Array): boolean {
  return body[1] === requestCodes.watch || body[1] === requestCodes.members;
}

/** The request in `body`. Throws a WireError for anything else. */
export function decodeRequest(body: Uint8Array): ForwardedRequest {
  return withWireErrors(() => {
    const reader = new ByteReader(body);
    readVersion(reader);
    const code = reader.u8();
    const kind = requestKinds.get(code);
    if (kind === undefined) throw new RangeError(`no request has the kind ${code}`);
    const id = reader.u53();
    const term = reader.u53();
    const sessionId = reader.u53();
    const sequence = reader.u53();
    const first = reader.u53();
    const bytes = reader.bytes(reader.remaining);
    const isLength = sessionId === 0 && first === bytes.length;
    const firstUnacknowledged = isLength ? 0 : first;
    const request = { id, term, kind, sessionId, sequence, firstUnacknowledged, bytes };
    if (kind !== 'query' || sequence === 0) return request;
    return { ...request, sequence: 0, answerBytesMax: sequence };
  });
}

/** Appends the answer to request `id`. */
export function encodeAnswer(writer: ByteWriter, id: number, answer: ForwardAnswer): void {
  writer.u8(wireVersion);
  const isLeftOut = answer.type === 'done' && answer.isLeftOut === true;
  writer.u8(isLeftOut ? leftOutCode : answerTypes.indexOf(answer.type) + 1);
  writer.u53(id);
  if (answer.type === 'done') {
    writer.u53(answer.index);
    writer.bytes(answer.bytes);
  } else writer.text(answer.type === 'threw' ? answer.message : answer.reason);
}

/** The answer in `body`, and the id of its request. Throws a WireError for anything else. */
export function decodeAnswer(body: Uint8Array): { id: number; answer: ForwardAnswer } {
  return withWireErrors(() => {
    const reader = new ByteReader(body);
    readVersion(reader);
    const code = reader.u8();
    const isLeftOut = code === leftOutCode;
    const type = isLeftOut ? 'done' : answerTypes[code - 1];
    const id = reader.u53();
    if (type === undefined) throw new RangeError(`no answer has the type ${code}`);
    const answer = isLeftOut ? leftOutAt(reader.u53()) : readAnswer(reader, type);
    if (reader.remaining > 0) throw new RangeError(`${reader.remaining} bytes after the answer`);
    return { id, answer };
  });
}

/** The answer without its result, which any state that has applied `index` can give. */
export function leftOutAt(index: number): ForwardAnswer {
  return { type: 'done', index, bytes: none, isLeftOut: true };
}

const none = new Uint8Array(0);

function readAnswer(reader: ByteReader, type: ForwardAnswer['type']): ForwardAnswer {
  if (type === 'done') return { type, index: reader.u53(), bytes: reader.bytes(reader.remaining) };
  if (type === 'threw') return { type, message: reader.text() };
  return { type, reason: reader.text() };
}

function readVersion(reader: ByteReader): void {
  const version = reader.u8();
  if (version !== wireVersion)
    throw new RangeError(`wire version ${version}, where ${wireVersion} was agreed`);
}
