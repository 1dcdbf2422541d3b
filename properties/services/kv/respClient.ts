/**
 * The client's side of RESP2, written independently of the server's parser and serializer.
 *
 * Large values stay short in schedules and histories: `<n>` stands for n filler bytes. Requests are
 * expanded when they are encoded, and replies are abbreviated when they are decoded.
 */
import { decoder, encoder } from '../../../actors/wire/utf8.js';

export type RespValue = string | number | null | { readonly error: string } | readonly RespValue[];

const filler = '~';
const fillerNotation = /<(\d+)>/gu;

export function encodeRequests(requests: readonly (readonly string[])[]): Uint8Array {
  const bulk = (text: string) => {
    const expanded = text.replaceAll(fillerNotation, (_, count) => filler.repeat(Number(count)));
    return `$${byteLengthOf(text)}\r\n${expanded}\r\n`;
  };
  const texts = requests.map((words) => `*${words.length}\r\n${words.map(bulk).join('')}`);
  return encoder.encode(texts.join(''));
}

/** Returns the number of bytes that an abbreviated value stands for. */
export function byteLengthOf(text: string): number {
  let length = encoder.encode(text.replaceAll(fillerNotation, '')).length;
  for (const [, count] of text.matchAll(fillerNotation)) length += Number(count);
  return length;
}

/** Returns a value as text, with `<n>` for each run of filler bytes. */
export function abbreviated(bytes: Uint8Array): string {
  return decoder.decode(bytes).replaceAll(/~+/gu, (run) => `<${run.length}>`);
}

export function isError(value: RespValue | undefined): value is { readonly error: string } {
  return typeof value === 'object' && value !== null && 'error' in value;
}

/** Splits a stream of bytes into replies. */
export class ReplyParser {
  #bytes: Uint8Array = new Uint8Array(0);
  #offset = 0;

  /** Returns the replies that `chunk` completes. Throws if the bytes are not RESP. */
  push(chunk: Uint8Array): RespValue[] {
    const bytes = new Uint8Array(this.#bytes.length + chunk.length);
    bytes.set(this.#bytes);
    bytes.set(chunk, this.#bytes.length);
    this.#bytes = bytes;
    const replies: RespValue[] = [];
    for (;;) {
      this.#offset = 0;
      const reply = this.#read();
      if (reply === undefined) return replies;
      replies.push(reply);
      this.#bytes = this.#bytes.subarray(this.#offset);
    }
  }

  #read(): RespValue | undefined {
    const end = this.#bytes.indexOf(0x0a, this.#offset);
    if (end < 0) return undefined;
    const line = decoder.decode(this.#bytes.subarray(this.#offset, end - 1));
    this.#offset = end + 1;
    const rest = line.slice(1);
    switch (line[0]) {
      case '+':
        return rest;
      case '-':
        return { error: rest };
      case ':':
        return Number(rest);
      case '$':
        return rest === '-1' ? null : this.#readBulk(Number(rest));
      case '*':
        return rest === '-1' ? null : this.#readArray(Number(rest));
      default:
        throw new Error(`a reply starts with ${JSON.stringify(line.slice(0, 20))}`);
    }
  }

  #readBulk(length: number): string | undefined {
    const start = this.#offset;
    this.#offset += length + 2;
    if (this.#offset > this.#bytes.length) return undefined;
    return abbreviated(this.#bytes.subarray(start, start + length));
  }

  #readArray(length: number): RespValue[] | undefined {
    const items: RespValue[] = [];
    while (items.length < length) {
      const item = this.#read();
      if (item === undefined) return undefined;
      items.push(item);
    }
    return items;
  }
}
