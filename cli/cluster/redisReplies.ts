/**
 * Reads replies of a Redis server, as far as the command line asks for any: no arrays, nothing of
 * RESP3.
 */

export type RedisReply =
  | { readonly type: 'text' | 'error'; readonly text: string }
  | { readonly type: 'bytes'; readonly bytes: Uint8Array }
  | { readonly type: 'null' };

/** Well above the 8 MiB that a server allows for a value. */
const replyBytesMax = 64 * 1024 * 1024;
const lineFeed = 10;

/** Parses replies from a stream of chunks. */
export class ReplyParser {
  readonly replies: RedisReply[] = [];
  #partialReply = new Uint8Array(0);

  /** Parses a chunk. Returns an error message if the data is invalid. */
  push(chunk: Uint8Array): string | undefined {
    const bytes = concatBytes(this.#partialReply, chunk);
    let offset = 0;
    for (;;) {
      const reply = parseReply(bytes, offset);
      if (typeof reply === 'string') return reply;
      if (reply === undefined) break;
      this.replies.push(reply.reply);
      offset = reply.end;
    }
    this.#partialReply = bytes.slice(offset);
    return this.#partialReply.length > replyBytesMax ? 'its reply is too long' : undefined;
  }
}

/**
 * Parses the reply at `start`. Returns undefined if it is incomplete, or an error message if it is
 * invalid.
 */
function parseReply(
  bytes: Uint8Array,
  start: number,
): { readonly reply: RedisReply; readonly end: number } | string | undefined {
  const lineEnd = bytes.indexOf(lineFeed, start) + 1;
  if (lineEnd === 0) return undefined;
  const line = new TextDecoder().decode(bytes.subarray(start, lineEnd)).trimEnd();
  const text = line.slice(1);
  if (line.startsWith('-')) return { reply: { type: 'error', text }, end: lineEnd };
  if (line.startsWith('+') || line.startsWith(':'))
    return { reply: { type: 'text', text }, end: lineEnd };
  if (line === '$-1') return { reply: { type: 'null' }, end: lineEnd };
  if (!/^\$\d{1,9}$/u.test(line)) return 'it does not speak the Redis protocol';
  const end = lineEnd + Number(text);
  if (bytes.length < end + 2) return undefined;
  return { reply: { type: 'bytes', bytes: bytes.slice(lineEnd, end) }, end: end + 2 };
}

function concatBytes(first: Uint8Array, second: Uint8Array): Uint8Array<ArrayBuffer> {
  const result = new Uint8Array(first.length + second.length);
  result.set(first);
  result.set(second, first.length);
  return result;
}
