/** What the first piece of a long message tells of its length. */
import { loadU32 } from './bytes.js';
import { entryHeaderBytes } from './entryFormat.js';
import { bytesWithEntryMin, typeCodes } from './wire.js';

/** Size of a forwarded request without its command. */
const requestHeaderBytes = 42;
/** Offsets in a forwarded request of the session id and, if that is 0, of the command length. */
const sessionAt = 18;
const lengthAt = 34;

/**
 * Predicts the total length of a message from its first bytes, if it carries a single entry or a
 * command without a session; otherwise returns 0. Only a hint: other input may give any number.
 */
export function expectedBytes(first: Uint8Array): number {
  if (first.length < bytesWithEntryMin) return 0;
  if (first[1] !== typeCodes.AppendEntriesRequest) return expectedRequestBytes(first);
  const count = loadU32(first, bytesWithEntryMin - entryHeaderBytes - 4);
  return count === 1 ? bytesWithEntryMin + loadU32(first, bytesWithEntryMin - 4) : 0;
}

function expectedRequestBytes(first: Uint8Array): number {
  for (let at = sessionAt; at < sessionAt + 8; at++) if (first[at] !== 0) return 0;
  const length = loadU32(first, lengthAt);
  return length === 0 || loadU32(first, lengthAt + 4) > 0 ? 0 : requestHeaderBytes + length;
}
