/** What the first piece of a long message tells of its length. */
import { loadU32 } from './bytes.js';
import { entryHeaderBytes } from './entryFormat.js';
import { entryMessageBytesMin, typeCodes } from './wire.js';

/** Size of a forwarded request without its command. */
const requestHeaderBytes = 42;
/** Offsets in a forwarded request of the session id and, if that is 0, of the command length. */
const sessionOffset = 18;
const commandLengthOffset = 34;

/**
 * Predicts the total length of a message from its first bytes, if it carries a single entry or a
 * command without a session; otherwise returns 0. Only a hint: other input may give any number.
 */
export function predictMessageBytes(prefix: Uint8Array): number {
  if (prefix.length < entryMessageBytesMin) return 0;
  if (prefix[1] !== typeCodes.AppendEntriesRequest) return predictRequestBytes(prefix);
  const entryCount = loadU32(prefix, entryMessageBytesMin - entryHeaderBytes - 4);
  return entryCount === 1 ? entryMessageBytesMin + loadU32(prefix, entryMessageBytesMin - 4) : 0;
}

function predictRequestBytes(prefix: Uint8Array): number {
  for (let offset = sessionOffset; offset < sessionOffset + 8; offset++)
    if (prefix[offset] !== 0) return 0;
  const length = loadU32(prefix, commandLengthOffset);
  return length === 0 || loadU32(prefix, commandLengthOffset + 4) > 0
    ? 0
    : requestHeaderBytes + length;
}
