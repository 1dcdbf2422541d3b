/**
 * Binary encoding of forwarded requests and their responses, as specified in
 * `docs/internals/wire.md`. Requests flow from the dialer of a forward or client connection;
 * responses return in any order.
 */

import { isCommandKind } from '../../machines/state/entry.js';
import { ByteReader, type ByteWriter } from '../wire/bytes.js';
import { timeoutFlag } from '../wire/frameFragments.js';
import { wireVersion } from '../wire/wire.js';
import { withWireErrors } from '../wire/wireError.js';
import type { ForwardAnswer, ForwardRequest } from './transport.js';

/** A decoded request. Its `bytes` are a view of the frame. */
export interface ForwardedRequest extends ForwardRequest {
  /** The request's id, which is unique per connection and echoed in the response. */
  readonly id: number;
  /** The term of the leader that the request is addressed to; 0 for any leader. */
  readonly term: number;
}

/**
 * Wire codes of the request kinds. Codes from 16 on do not overlap with Raft message types, so a
 * misdirected Raft message is never taken for a request with such a code.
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
  level4Command: 20,
  level5Command: 21,
  backup: 24,
  pause: 25,
};
const requestKinds = new Map(
  Object.entries(requestCodes).map(([kind, code]) => [code, kind as ForwardRequest['kind']]),
);
/** The wire code of a response type is its index in this list plus one. */
const responseTypes: readonly ForwardAnswer['type'][] = [
  'done',
  'threw',
  'notDone',
  'unknown',
  'expired',
];
/** Wire code of a `done` response that omits the result because it exceeds `answerBytesMax`. */
const resultOmittedCode = 6;
const timeoutMsMax = 2 ** 32 - 1;

/**
 * Appends request `id`, addressed to the leader of `term` (0 for any leader). If `includesPayload`
 * is false, the caller must append `request.bytes`.
 */
export function encodeForwardRequest(
  writer: ByteWriter,
  id: number,
  term: number,
  request: ForwardRequest,
  includesPayload = true,
): void {
  const timeoutMs = isCommandKind(request.kind) ? request.timeoutMs : undefined;
  writer.u8(wireVersion);
  writer.u8(requestCodes[request.kind] + (timeoutMs === undefined ? 0 : timeoutFlag));
  writer.u53(id);
  writer.u53(term);
  writer.u53(request.sessionId);
  // Queries have no session, so the sequence field carries `answerBytesMax`.
  writer.u53(request.kind === 'query' ? (request.answerBytesMax ?? 0) : request.sequence);
  // A request without a session does not need `firstUnacknowledged`. That field then carries the
  // payload length, so that the receiver can preallocate.
  const announcesLength = !includesPayload && request.sessionId === 0;
  writer.u53(announcesLength ? request.bytes.length : request.firstUnacknowledged);
  if (timeoutMs !== undefined)
    writer.u32(timeoutMs > 0 ? Math.min(timeoutMsMax, Math.round(timeoutMs)) : 0);
  if (includesPayload) writer.bytes(request.bytes);
}

/** The wire code of the frame that cancels a watch. The frame has no response of its own. */
const cancellationCode = 26;

export function encodeWatchCancellation(writer: ByteWriter, id: number): void {
  writer.u8(wireVersion);
  writer.u8(cancellationCode);
  writer.u53(id);
}

/** Returns the id of the watch that a frame cancels, or undefined for any other frame. */
export function decodeWatchCancellation(body: Uint8Array): number | undefined {
  return body[1] === cancellationCode ? readCancelledId(new ByteReader(body)) : undefined;
}

function readCancelledId(reader: ByteReader): number {
  return withWireErrors(() => {
    readVersion(reader);
    reader.u8();
    const id = reader.u53();
    if (reader.remaining > 0) throw new RangeError(`${reader.remaining} bytes after the id`);
    return id;
  });
}

/** Whether an encoded request is a long poll. A pending one keeps its socket buffer in memory. */
export function isLongLivedRequest(body: Uint8Array): boolean {
  return body[1] === requestCodes.watch || body[1] === requestCodes.members;
}

/** Decodes a request. Throws a WireError for invalid input. */
export function decodeForwardRequest(body: Uint8Array): ForwardedRequest {
  return withWireErrors(() => {
    const reader = new ByteReader(body);
    readVersion(reader);
    const code = reader.u8();
    const kind = requestKinds.get(code % timeoutFlag);
    const hasTimeout = code >= timeoutFlag;
    if (kind === undefined || (hasTimeout && !isCommandKind(kind)))
      throw new RangeError(`unknown request kind ${code}`);
    const id = reader.u53();
    const term = reader.u53();
    const sessionId = reader.u53();
    const sequence = reader.u53();
    const acknowledgedOrLength = reader.u53();
    const timeoutMs = hasTimeout ? reader.u32() : undefined;
    const bytes = reader.bytes(reader.remaining);
    const isPayloadLength = sessionId === 0 && acknowledgedOrLength === bytes.length;
    const firstUnacknowledged = isPayloadLength ? 0 : acknowledgedOrLength;
    const request = { id, term, kind, sessionId, sequence, firstUnacknowledged, bytes, timeoutMs };
    if (kind !== 'query' || sequence === 0) return request;
    return { ...request, sequence: 0, answerBytesMax: sequence };
  });
}

export function encodeForwardResponse(
  writer: ByteWriter,
  id: number,
  response: ForwardAnswer,
): void {
  writer.u8(wireVersion);
  const isResultOmitted = response.type === 'done' && response.isLeftOut === true;
  writer.u8(isResultOmitted ? resultOmittedCode : responseTypes.indexOf(response.type) + 1);
  writer.u53(id);
  if (response.type === 'done') {
    writer.u53(response.index);
    writer.bytes(response.bytes);
  } else writer.text(response.type === 'threw' ? response.message : response.reason);
}

/** Decodes a response and the id of its request. Throws a WireError for invalid input. */
export function decodeForwardResponse(body: Uint8Array): { id: number; answer: ForwardAnswer } {
  return withWireErrors(() => {
    const reader = new ByteReader(body);
    readVersion(reader);
    const code = reader.u8();
    const isResultOmitted = code === resultOmittedCode;
    const type = isResultOmitted ? 'done' : responseTypes[code - 1];
    const id = reader.u53();
    if (type === undefined) throw new RangeError(`unknown response type ${code}`);
    const response = isResultOmitted ? omittedResultAt(reader.u53()) : readResponse(reader, type);
    if (reader.remaining > 0) throw new RangeError(`${reader.remaining} bytes after the response`);
    return { id, answer: response };
  });
}

/** Returns a `done` response without the result, which the requester must compute itself. */
export function omittedResultAt(index: number): ForwardAnswer {
  return { type: 'done', index, bytes: noBytes, isLeftOut: true };
}

const noBytes = new Uint8Array(0);

function readResponse(reader: ByteReader, type: ForwardAnswer['type']): ForwardAnswer {
  if (type === 'done') return { type, index: reader.u53(), bytes: reader.bytes(reader.remaining) };
  if (type === 'threw') return { type, message: reader.text() };
  return { type, reason: reader.text() };
}

function readVersion(reader: ByteReader): void {
  const version = reader.u8();
  if (version !== wireVersion)
    throw new RangeError(`wire version ${version}, where ${wireVersion} was agreed`);
}
