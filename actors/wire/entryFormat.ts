/**
 * Binary encoding of a log entry, shared by the disk log and the wire: a fixed-size header,
 * followed by the opaque payload.
 *
 * | field                                                     | length       |
 * | --------------------------------------------------------- | ------------ |
 * | index, term                                               | u53, u53     |
 * | kind, as its position in `entryKinds`                     | u8           |
 * | stampMs, sessionId, sequence, firstUnacknowledged         | u53 each     |
 * | payload length                                            | u32          |
 * | payload (`bytes`)                                         | variable     |
 */
import { type Entry, type EntryKind, entryKinds } from '../../machines/state/entry.js';
import type { ByteReader, ByteWriter } from './bytes.js';
import { UnknownCode } from './wireError.js';

/** Encoded size of an entry without its payload. */
export const entryHeaderBytes = 6 * 8 + 1 + 4;

const kindCodes = Object.fromEntries(entryKinds.map((kind, code) => [kind, code])) as Record<
  EntryKind,
  number
>;

export function writeEntry(writer: ByteWriter, entry: Entry): void {
  writeEntryHeader(writer, entry);
  writer.bytes(entry.bytes);
}

/** Appends the header of an entry. The caller must append the payload. */
export function writeEntryHeader(writer: ByteWriter, entry: Entry): void {
  writer.u53(entry.index);
  writer.u53(entry.term);
  writer.u8(kindCodes[entry.kind]);
  writer.u53(entry.stampMs);
  writer.u53(entry.sessionId);
  writer.u53(entry.sequence);
  writer.u53(entry.firstUnacknowledged);
  writer.u32(entry.bytes.length);
}

/** Reads one entry without copying its payload. Throws a RangeError for invalid input. */
export function readEntry(reader: ByteReader): Entry {
  const index = reader.u53();
  const term = reader.u53();
  const code = reader.u8();
  const kind = entryKinds[code];
  if (kind === undefined)
    throw new UnknownCode(`byte ${reader.offset - 1}: unknown entry kind ${code}`);
  const stampMs = reader.u53();
  const sessionId = reader.u53();
  const sequence = reader.u53();
  const firstUnacknowledged = reader.u53();
  const bytes = reader.bytes(reader.u32());
  return { index, term, kind, stampMs, sessionId, sequence, firstUnacknowledged, bytes };
}
