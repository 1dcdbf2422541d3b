/**
 * Binary encoding of Raft messages, as specified in `docs/internals/wire.md`.
 *
 * A message is a version, a type, a reserved group field, and the fields of its type in the order
 * of `machines/state/messages.ts`. Fields have fixed lengths, and entries come last. The sender is
 * known from the connection and the receiver sets the arrival time, so neither is encoded.
 */

import type { Entry, ServerId } from '../../machines/state/entry.js';
import type {
  AppendEntriesRequest,
  AppendEntriesResponse,
  InstallSnapshotRequest,
  InstallSnapshotResponse,
  Message,
  MessageType,
} from '../../machines/state/messages.js';
import { withReport } from '../../machines/state/messages.js';
import type { ByteReader, ByteWriter } from './bytes.js';
import { entryHeaderBytes, readEntry, writeEntry, writeEntryHeader } from './entryFormat.js';
import { asWireError } from './wireError.js';

/** Version of the message layout, negotiated in the handshake. */
export const wireVersion = 1;

export const typeCodes: Readonly<Record<MessageType, number>> = {
  PreVoteRequest: 1,
  PreVoteResponse: 2,
  RequestVoteRequest: 3,
  RequestVoteResponse: 4,
  AppendEntriesRequest: 5,
  AppendEntriesResponse: 6,
  InstallSnapshotRequest: 7,
  InstallSnapshotResponse: 8,
  TimeoutNowRequest: 9,
};

/** Minimum size of a message with an entry. Only snapshot chunks can also be this large. */
export const entryMessageBytesMin = 1 + 1 + 4 + 6 * 8 + 4 + entryHeaderBytes;

/** Whether `body` is long enough to contain an entry. */
export function mayCarryEntries(body: Uint8Array): boolean {
  return body.length >= entryMessageBytesMin;
}

/**
 * Payloads of at least this size are passed to the socket without a copy. Copying them would need a
 * new buffer for each partial write.
 */
export const largePayloadBytesMin = 64 * 1024;

/** Returns the payload of a single-entry message that is large enough to send without a copy. */
export function largePayloadOf(message: Message): Uint8Array | undefined {
  if (message.type !== 'AppendEntriesRequest' || message.entries.length !== 1) return undefined;
  const { bytes } = message.entries[0]!;
  return bytes.length >= largePayloadBytesMin ? bytes : undefined;
}

/**
 * Appends `message` to `writer` as a frame body. If `includesPayload` is false, the caller must
 * append the result of {@link largePayloadOf}.
 */
export function encodeMessage(writer: ByteWriter, message: Message, includesPayload = true): void {
  writer.u8(wireVersion);
  writer.u8(typeCodes[message.type]);
  writer.u32(0); // The reserved group field.
  writer.u53(message.term);
  switch (message.type) {
    case 'AppendEntriesRequest':
      return writeAppendEntriesRequest(writer, message, includesPayload);
    case 'AppendEntriesResponse':
      return writeAppendEntriesResponse(writer, message);
    case 'InstallSnapshotRequest':
      return writeInstallSnapshotRequest(writer, message);
    case 'InstallSnapshotResponse':
      return writeInstallSnapshotResponse(writer, message);
    case 'TimeoutNowRequest':
      return;
    case 'PreVoteRequest':
      writer.u53(message.lastLogIndex);
      return writer.u53(message.lastLogTerm);
    case 'PreVoteResponse':
      writer.u53(message.forTerm);
      return writer.u8(Number(message.voteGranted));
    case 'RequestVoteRequest':
      writer.u53(message.lastLogIndex);
      writer.u53(message.lastLogTerm);
      return writer.u8(Number(message.isTransfer));
    case 'RequestVoteResponse':
      return writer.u8(Number(message.voteGranted));
  }
}

/**
 * Decodes the rest of `reader` as a message sent by `from`. The message's `atMs` is 0, and its
 * entry payloads are views of the input. Invalid input always causes a WireError.
 */
export function decodeMessage(reader: ByteReader, from: ServerId): Message {
  try {
    const message = readMessage(reader, from);
    if (reader.remaining > 0)
      throw new RangeError(`byte ${reader.offset}: ${reader.remaining} bytes after the message`);
    return message;
  } catch (error) {
    throw asWireError(error);
  }
}

function writeAppendEntriesRequest(
  writer: ByteWriter,
  message: AppendEntriesRequest,
  includesPayload: boolean,
): void {
  const { entries } = message;
  writer.u53(message.prevLogIndex);
  writer.u53(message.prevLogTerm);
  writer.u53(message.leaderCommit);
  writer.u53(message.round);
  writer.u53(message.sentMs);
  writer.u32(entries.length);
  if (!includesPayload) return writeEntryHeader(writer, entries[0]!);
  for (let i = 0; i < entries.length; i++) writeEntry(writer, entries[i]!);
}

function writeAppendEntriesResponse(writer: ByteWriter, message: AppendEntriesResponse): void {
  writer.u8(Number(message.success));
  writer.u53(message.matchIndex);
  writer.u53(message.conflictTerm);
  writer.u53(message.conflictIndex);
  writer.u53(message.round);
  writer.u53(message.sentMs);
  writer.u53(message.configurationIndex);
}

function writeInstallSnapshotRequest(writer: ByteWriter, message: InstallSnapshotRequest): void {
  const { base, bytes } = message;
  writer.u53(base.index);
  writer.u53(base.term);
  writer.u53(base.stampMs);
  writer.u53(message.offset);
  writer.u8(Number(message.isLast));
  writer.u53(message.sentMs);
  writer.u32(bytes.length);
  writer.bytes(bytes);
}

function writeInstallSnapshotResponse(writer: ByteWriter, message: InstallSnapshotResponse): void {
  writer.u53(message.baseIndex);
  writer.u53(message.offset);
  writer.u8(Number(message.isInstalled));
  writer.u53(message.sentMs);
}

function readMessage(reader: ByteReader, from: ServerId): Message {
  const version = reader.u8();
  if (version !== wireVersion)
    throw new RangeError(`a message of wire version ${version}, where ${wireVersion} was agreed`);
  const code = reader.u8();
  const group = reader.u32();
  // The decoded `Message` cannot record a Raft group, so only messages for group 0 are accepted.
  if (group !== 0) throw new RangeError(`a message for group ${group}; expected group 0`);
  const term = reader.u53();
  switch (code) {
    case typeCodes.AppendEntriesRequest:
      return readAppendEntriesRequest(reader, from, term);
    case typeCodes.AppendEntriesResponse:
      return readAppendEntriesResponse(reader, from, term);
    case typeCodes.PreVoteRequest: {
      const lastLogIndex = reader.u53();
      const lastLogTerm = reader.u53();
      return { type: 'PreVoteRequest', from, atMs: 0, term, lastLogIndex, lastLogTerm };
    }
    case typeCodes.PreVoteResponse: {
      const forTerm = reader.u53();
      const voteGranted = readFlag(reader);
      return { type: 'PreVoteResponse', from, atMs: 0, term, forTerm, voteGranted };
    }
    case typeCodes.RequestVoteRequest: {
      const lastLogIndex = reader.u53();
      const lastLogTerm = reader.u53();
      const isTransfer = readFlag(reader);
      const type = 'RequestVoteRequest';
      return { type, from, atMs: 0, term, lastLogIndex, lastLogTerm, isTransfer };
    }
    case typeCodes.RequestVoteResponse:
      return { type: 'RequestVoteResponse', from, atMs: 0, term, voteGranted: readFlag(reader) };
    case typeCodes.InstallSnapshotRequest:
      return readInstallSnapshotRequest(reader, from, term);
    case typeCodes.InstallSnapshotResponse: {
      const type = 'InstallSnapshotResponse';
      const baseIndex = reader.u53();
      const offset = reader.u53();
      const isInstalled = readFlag(reader);
      return { type, from, atMs: 0, term, baseIndex, offset, isInstalled, sentMs: reader.u53() };
    }
    case typeCodes.TimeoutNowRequest:
      return { type: 'TimeoutNowRequest', from, atMs: 0, term };
    default:
      throw new RangeError(`unknown message type ${code}`);
  }
}

function readAppendEntriesRequest(
  reader: ByteReader,
  from: ServerId,
  term: number,
): AppendEntriesRequest {
  const prevLogIndex = reader.u53();
  const prevLogTerm = reader.u53();
  const leaderCommit = reader.u53();
  const round = reader.u53();
  const sentMs = reader.u53();
  const entries = readEntries(reader, prevLogIndex);
  return {
    type: 'AppendEntriesRequest',
    from,
    atMs: 0,
    term,
    prevLogIndex,
    prevLogTerm,
    entries,
    leaderCommit,
    round,
    sentMs,
  };
}

function readAppendEntriesResponse(
  reader: ByteReader,
  from: ServerId,
  term: number,
): AppendEntriesResponse {
  const success = readFlag(reader);
  const matchIndex = reader.u53();
  const conflictTerm = reader.u53();
  const conflictIndex = reader.u53();
  const round = reader.u53();
  const sentMs = reader.u53();
  const configurationIndex = reader.u53();
  const response: AppendEntriesResponse = {
    type: 'AppendEntriesResponse',
    from,
    atMs: 0,
    term,
    success,
    matchIndex,
    conflictTerm,
    conflictIndex,
    round,
    sentMs,
    configurationIndex,
  };
  return success ? withReport(response, conflictTerm, conflictIndex) : response;
}

function readInstallSnapshotRequest(
  reader: ByteReader,
  from: ServerId,
  term: number,
): InstallSnapshotRequest {
  const base = { index: reader.u53(), term: reader.u53(), stampMs: reader.u53() };
  const offset = reader.u53();
  const isLast = readFlag(reader);
  const sentMs = reader.u53();
  const bytes = reader.bytes(reader.u32());
  const type = 'InstallSnapshotRequest';
  return { type, from, atMs: 0, term, base, offset, bytes, isLast, sentMs };
}

const noEntries: readonly Entry[] = [];

function readEntries(reader: ByteReader, prevLogIndex: number): readonly Entry[] {
  const count = reader.u32();
  if (count === 0) return noEntries;
  // Validate the untrusted count before allocating.
  if (count * entryHeaderBytes > reader.remaining)
    throw new RangeError(`${count} entries announced, with ${reader.remaining} bytes for them`);
  const entries: Entry[] = [];
  for (let index = prevLogIndex + 1; index <= prevLogIndex + count; index++) {
    const entry = readEntry(reader);
    // A gap in the indexes would corrupt the receiver's log.
    if (entry.index !== index)
      throw new RangeError(`an entry with index ${entry.index}; expected ${index}`);
    entries.push(entry);
  }
  return entries;
}

function readFlag(reader: ByteReader): boolean {
  const code = reader.u8();
  if (code > 1) throw new RangeError(`byte ${reader.offset - 1}: invalid flag ${code}`);
  return code === 1;
}
