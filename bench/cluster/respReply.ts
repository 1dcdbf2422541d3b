/** Finds the boundaries of RESP2 replies while decoding as little as possible. */
import { concatenate } from './grpcMessage.js';

/** A decoded reply, with only the detail that the benchmarks need. */
export type RespReply =
  | { readonly type: 'status' | 'error' | 'integer'; readonly text: string }
  | { readonly type: 'bulk'; readonly bytes: Uint8Array }
  | { readonly type: 'null' }
  /** An array reply. Its elements are not decoded. */
  | { readonly type: 'array' };

const minusSign = 45;
const carriageReturn = 13;
const lineFeed = 10;
/** The largest bulk string that is accepted, in bytes. No reply in a benchmark is larger. */
const bulkBytesMax = 1024 * 1024;
const lineBytesMax = 64 * 1024;

/** Splits a byte stream into replies, and buffers an incomplete reply until the rest arrives. */
export class ReplyScanner {
  #partialReply = new Uint8Array(0);

  /** Calls `onReply` for each complete reply. Keeps no view of `chunk`. Throws on RESP3 types. */
  scan(chunk: Uint8Array, onReply: (bytes: Uint8Array, start: number, end: number) => void): void {
    const bytes =
      this.#partialReply.length === 0 ? chunk : concatenate([this.#partialReply, chunk]);
    let offset = 0;
    for (;;) {
      const end = replyEnd(bytes, offset);
      if (end === undefined) break;
      onReply(bytes, offset, end);
      offset = end;
    }
    this.#partialReply = bytes.slice(offset);
  }
}

/** Returns the end of the reply that begins at `start`, or undefined if it is incomplete. */
export function replyEnd(bytes: Uint8Array, start: number): number | undefined {
  if (start >= bytes.length) return undefined;
  const type = bytes[start]!;
  if (!typeMarkers.has(type)) throw new RangeError(`byte ${start}: invalid reply type ${type}`);
  const lineEnd = bytes.indexOf(lineFeed, start);
  if (lineEnd < 0) {
    if (bytes.length - start > lineBytesMax) throw new RangeError(`byte ${start}: line too long`);
    return undefined;
  }
  if (bytes[lineEnd - 1] !== carriageReturn) {
    throw new RangeError(`byte ${lineEnd}: a line that does not end in CR LF`);
  }
  if (type !== typeMarker.bulk && type !== typeMarker.array) return lineEnd + 1;
  const length = parseLength(bytes, start + 1, lineEnd - 1);
  if (length < 0) return lineEnd + 1;
  if (type === typeMarker.array) return elementsEnd(bytes, lineEnd + 1, length);
  if (length > bulkBytesMax) throw new RangeError(`byte ${start}: a bulk of ${length} bytes`);
  const end = lineEnd + 1 + length + 2;
  return end > bytes.length ? undefined : end;
}

function elementsEnd(bytes: Uint8Array, start: number, count: number): number | undefined {
  let end: number | undefined = start;
  for (let elementIndex = 0; elementIndex < count && end !== undefined; elementIndex++)
    end = replyEnd(bytes, end);
  return end;
}

/** Decodes the reply in `bytes[start, end)`, copying its bytes. */
export function replyAt(bytes: Uint8Array, start: number, end: number): RespReply {
  const type = bytes[start]!;
  if (type === typeMarker.array) return { type: 'array' };
  const lineEnd = bytes.indexOf(lineFeed, start);
  if (type !== typeMarker.bulk) {
    const text = new TextDecoder().decode(bytes.subarray(start + 1, lineEnd - 1));
    if (type === typeMarker.error) return { type: 'error', text };
    return { type: type === typeMarker.integer ? 'integer' : 'status', text };
  }
  if (lineEnd + 1 === end) return { type: 'null' };
  return { type: 'bulk', bytes: bytes.slice(lineEnd + 1, end - 2) };
}

const typeMarker = { status: 43, error: 45, integer: 58, bulk: 36, array: 42 };
const typeMarkers = new Set(Object.values(typeMarker));

/** Parses the decimal digits in `bytes[from, to)`. Returns -1 for any negative number. */
function parseLength(bytes: Uint8Array, from: number, to: number): number {
  if (bytes[from] === minusSign) return -1;
  let length = 0;
  for (let offset = from; offset < to; offset++) {
    const digit = bytes[offset]! - 48;
    if (digit < 0 || digit > 9) throw new RangeError(`byte ${offset}: invalid digit in a length`);
    length = length * 10 + digit;
  }
  return length;
}
