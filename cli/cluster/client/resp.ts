/** The client's side of RESP2: encodes commands, and parses replies. */

import { Buffer } from 'node:buffer';
import { decoder } from '../../../actors/wire/utf8.js';

export type RedisCommand = readonly (string | Uint8Array)[];

/** A parsed RESP2 reply. Simple strings and integers both have the type `text`. */
export type RedisReply =
  | { readonly type: 'text' | 'error'; readonly text: string }
  | { readonly type: 'bytes'; readonly bytes: Uint8Array }
  | { readonly type: 'array'; readonly items: readonly RedisReply[] }
  | { readonly type: 'null' };

export function encodeCommands(commands: readonly RedisCommand[]): Uint8Array {
  /** Maximum length of a line that holds a count: a type byte, up to 10 digits, and CR LF. */
  const countBytesMax = 13;
  let capacity = 0;
  for (const command of commands) {
    capacity += countBytesMax;
    for (const word of command) capacity += countBytesMax + Buffer.byteLength(word) + 2;
  }
  const bytes = Buffer.allocUnsafe(capacity);
  let end = 0;
  for (const command of commands) {
    end += bytes.write(`*${command.length}\r\n`, end);
    for (const word of command) {
      const length = Buffer.byteLength(word);
      end += bytes.write(`$${length}\r\n`, end);
      if (typeof word === 'string') bytes.write(word, end);
      else bytes.set(word, end);
      end = bytes.writeUInt16BE(crLf, end + length);
    }
  }
  return bytes.subarray(0, end);
}

const crLf = 0x0d0a;
const lineFeed = 0x0a;
const lineBytesMax = 64 * 1024;
/** The longest string that Redis stores by default. */
const bulkBytesMax = 512 * 1024 * 1024;
const depthMax = 16;
const notRedisMessage = 'it does not speak the Redis protocol';

/** Parses replies from a stream of chunks. The bytes in a reply are views of the chunks. */
export class ReplyParser {
  readonly replies: RedisReply[] = [];
  /** The chunks received so far of an incomplete line or bulk string. */
  #chunks: Uint8Array[] = [];
  #length = 0;
  #neededLength = 0;
  /** The arrays that are incomplete, outermost first. */
  readonly #openArrays: { readonly items: RedisReply[]; readonly count: number }[] = [];

  /** Parses a chunk. Returns an error message if the data is invalid. */
  push(chunk: Uint8Array): string | undefined {
    this.#chunks.push(chunk);
    this.#length += chunk.length;
    if (this.#length < this.#neededLength) return undefined;
    const bytes = Buffer.concat(this.#chunks);
    this.#neededLength = 0;
    let offset = 0;
    for (;;) {
      const end = this.#parseItem(bytes, offset);
      if (typeof end === 'string') return end;
      if (end === undefined) break;
      offset = end;
    }
    this.#chunks = [bytes.subarray(offset)];
    this.#length = bytes.length - offset;
    return undefined;
  }

  /** Returns the end of the item at `start`, undefined if it is incomplete, or an error message. */
  #parseItem(bytes: Buffer, start: number): number | string | undefined {
    const lineEnd = bytes.indexOf(lineFeed, start) + 1;
    if (lineEnd === 0) return bytes.length - start > lineBytesMax ? notRedisMessage : undefined;
    const type = String.fromCharCode(bytes[start]!);
    const text = bytes.toString('utf8', start + 1, lineEnd).trimEnd();
    if (type === '-' || type === '+' || type === ':') {
      this.#add({ type: type === '-' ? 'error' : 'text', text });
      return lineEnd;
    }
    if ((type !== '$' && type !== '*') || !/^(?:-1|\d{1,9})$/u.test(text)) return notRedisMessage;
    const count = Number(text);
    if (count < 0) this.#add({ type: 'null' });
    else if (type === '$') return this.#parseBulk(bytes, start, lineEnd, count);
    else if (count === 0) this.#add({ type: 'array', items: [] });
    else if (this.#openArrays.push({ items: [], count }) > depthMax) return notRedisMessage;
    return lineEnd;
  }

  #parseBulk(bytes: Buffer, start: number, lineEnd: number, length: number) {
    if (length > bulkBytesMax) return 'its reply is too long';
    const end = lineEnd + length + 2;
    if (end > bytes.length) {
      this.#neededLength = end - start;
      return undefined;
    }
    const view = new Uint8Array(bytes.buffer, bytes.byteOffset + lineEnd, length);
    this.#add({ type: 'bytes', bytes: view });
    return end;
  }

  #add(reply: RedisReply): void {
    const array = this.#openArrays.at(-1);
    if (array === undefined) this.replies.push(reply);
    else if (array.items.push(reply) === array.count)
      this.#add({ type: 'array', items: this.#openArrays.pop()!.items });
  }
}

/** Returns the text of a reply; empty for an array or null. */
export function textOf(reply: RedisReply | undefined): string {
  if (reply?.type === 'bytes') return decoder.decode(reply.bytes);
  return reply?.type === 'text' || reply?.type === 'error' ? reply.text : '';
}

/** Parses a bulk string as JSON. Returns undefined for invalid JSON, and for any other reply. */
export function jsonOf(reply: RedisReply): unknown {
  try {
    return reply.type === 'bytes' ? JSON.parse(textOf(reply)) : undefined;
  } catch {
    return undefined;
  }
}

/** Returns the items of an array; none for any other reply. */
export function itemsOf(reply: RedisReply | undefined): readonly RedisReply[] {
  return reply?.type === 'array' ? reply.items : [];
}
