/** Finds the boundaries of RESP2 replies while decoding as little as possible. */

/** A decoded reply, with only the detail that the benchmarks need. */
export type Reply =
  | { readonly type: 'status' | 'error' | 'integer'; readonly text: string }
  | { readonly type: 'bulk'; readonly bytes: Uint8Array }
  | { readonly type: 'null' }
  /** The elements are not decoded. */
  | { readonly type: 'array' };

const minus = 45;
const carriageReturn = 13;
const lineFeed = 10;
/** No benchmark reply is larger than this. */
const bulkBytesMax = 1024 * 1024;
const lineBytesMax = 64 * 1024;

/** Splits a byte stream into replies, and buffers an incomplete reply until the rest arrives. */
export class ReplyScanner {
  #kept = new Uint8Array(0);

  /**
   * Calls `onReply` with the position of each complete reply. `chunk` may be overwritten
   * afterwards. Throws on RESP3 types.
   */
  scan(chunk: Uint8Array, onReply: (bytes: Uint8Array, start: number, end: number) => void): void {
    const bytes = this.#kept.length === 0 ? chunk : joined(this.#kept, chunk);
    let at = 0;
    for (;;) {
      const end = replyEnd(bytes, at);
      if (end === undefined) break;
      onReply(bytes, at, end);
      at = end;
    }
    this.#kept = bytes.slice(at);
  }
}

/** Returns the end of the reply that begins at `start`, or undefined if it is incomplete. */
export function replyEnd(bytes: Uint8Array, start: number): number | undefined {
  if (start >= bytes.length) return undefined;
  const type = bytes[start]!;
  if (!signs.has(type)) throw new RangeError(`byte ${start}: invalid reply type ${type}`);
  const lineEnd = bytes.indexOf(lineFeed, start);
  if (lineEnd < 0) {
    if (bytes.length - start > lineBytesMax) throw new RangeError(`byte ${start}: line too long`);
    return undefined;
  }
  if (bytes[lineEnd - 1] !== carriageReturn) {
    throw new RangeError(`byte ${lineEnd}: a line that does not end in CR LF`);
  }
  if (type !== sign.bulk && type !== sign.array) return lineEnd + 1;
  const length = numberAt(bytes, start + 1, lineEnd - 1);
  if (length < 0) return lineEnd + 1;
  if (type === sign.array) return partsEnd(bytes, lineEnd + 1, length);
  if (length > bulkBytesMax) throw new RangeError(`byte ${start}: a bulk of ${length} bytes`);
  const end = lineEnd + 1 + length + 2;
  return end > bytes.length ? undefined : end;
}

function partsEnd(bytes: Uint8Array, start: number, count: number): number | undefined {
  let end: number | undefined = start;
  for (let part = 0; part < count && end !== undefined; part++) end = replyEnd(bytes, end);
  return end;
}

/** Decodes the reply in `bytes[start, end)`, copying its bytes. */
export function replyAt(bytes: Uint8Array, start: number, end: number): Reply {
  const type = bytes[start]!;
  if (type === sign.array) return { type: 'array' };
  const lineEnd = bytes.indexOf(lineFeed, start);
  if (type !== sign.bulk) {
    const text = new TextDecoder().decode(bytes.subarray(start + 1, lineEnd - 1));
    if (type === sign.error) return { type: 'error', text };
    return { type: type === sign.integer ? 'integer' : 'status', text };
  }
  if (lineEnd + 1 === end) return { type: 'null' };
  return { type: 'bulk', bytes: bytes.slice(lineEnd + 1, end - 2) };
}

const sign = { status: 43, error: 45, integer: 58, bulk: 36, array: 42 };
const signs = new Set(Object.values(sign));

/** Parses the decimal digits in `bytes[from, to)`. Returns -1 for any negative number. */
function numberAt(bytes: Uint8Array, from: number, to: number): number {
  if (bytes[from] === minus) return -1;
  let number = 0;
  for (let at = from; at < to; at++) {
    const digit = bytes[at]! - 48;
    if (digit < 0 || digit > 9) throw new RangeError(`byte ${at}: invalid digit in a length`);
    number = number * 10 + digit;
  }
  return number;
}

function joined(first: Uint8Array, second: Uint8Array): Uint8Array<ArrayBuffer> {
  const whole = new Uint8Array(first.length + second.length);
  whole.set(first);
  whole.set(second, first.length);
  return whole;
}
