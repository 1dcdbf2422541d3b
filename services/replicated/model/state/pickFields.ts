/**
 * Parses some fields of a patched state, and skips the others.
 *
 * Skipping a value means finding the comma or bracket that ends it. A base remembers, for each
 * block of its bytes, how the block changes the depth of nesting. So a later version of the state
 * scans only its literals and the blocks in which a value ends.
 *
 * @example
 * pickFields(text, [['context', 'total']]); // { context: { total: 42 } }
 */
import { strictDecoder } from '../../../../actors/wire/utf8.js';
import type { PatchedText, SharedRange } from './patchedText.js';

type Path = readonly string[];

const blockBytes = 512;
const [quote, backslash, comma, dollar] = [0x22, 0x5c, 0x2c, 0x24];
const [openBrace, closeBrace, openBracket, closeBracket] = [0x7b, 0x7d, 0x5b, 0x5d];
/** Where a scan is: outside of strings, in a string, or after a backslash in one. */
const [outside, inString, escaped] = [0, 1, 2];

/**
 * Returns a value that equals the parsed text at each path. It omits other fields where it can. The
 * text must come from `JSON.stringify`.
 */
export function pickFields(text: PatchedText, paths: readonly Path[]): unknown {
  return new Picker(text).pick(0, text.byteLength, paths);
}

class Picker {
  readonly #bytes: Uint8Array;
  readonly #ranges: SharedRange[] = [];
  #mode = outside;
  #depth = 0;
  /** The lowest depth at which the latest scan has met a comma or a closing bracket. */
  #lowest = 0;

  constructor(text: PatchedText) {
    this.#bytes = text.transientUtf8((range) => this.#ranges.push(range));
  }

  pick(start: number, end: number, paths: readonly Path[]): unknown {
    const bytes = this.#bytes;
    if (bytes[start] !== openBrace || paths.some((path) => path.length === 0))
      return this.#parse(start, end);
    const picked = Object.create(null) as Record<string, unknown>;
    for (let from = start + 1; bytes[from] === quote;) {
      // The key may be a type tag, which gives the other fields their meaning.
      if (bytes[from + 1] === dollar) return this.#parse(start, end);
      const colon = this.#endOfKey(from);
      const to = this.#endOfValue(colon + 1);
      const name = this.#parse(from, colon) as string;
      const rests = paths.filter((path) => path[0] === name).map((path) => path.slice(1));
      if (rests.length > 0) picked[name] = this.pick(colon + 1, to, rests);
      if (bytes[to] !== comma) break;
      from = to + 1;
    }
    return picked;
  }

  #parse(start: number, end: number): unknown {
    return JSON.parse(strictDecoder.decode(this.#bytes.subarray(start, end)));
  }

  #endOfKey(start: number): number {
    const bytes = this.#bytes;
    let offset = start + 1;
    while (offset < bytes.length && bytes[offset] !== quote)
      offset += bytes[offset] === backslash ? 2 : 1;
    return offset + 1;
  }

  #endOfValue(start: number): number {
    this.#mode = outside;
    this.#depth = 0;
    let offset = start;
    for (const range of this.#ranges) {
      const first = Math.max(offset, range.start) + range.shift;
      let block = Math.ceil(first / blockBytes);
      for (; (block + 1) * blockBytes <= range.end + range.shift; block++) {
        const blockStart = block * blockBytes - range.shift;
        offset = this.#scan(offset, blockStart);
        if (offset < blockStart) return offset;
        if (this.#skips((range.base.blockSummaries ??= []), block, offset)) offset += blockBytes;
      }
    }
    return this.#scan(offset, this.#bytes.length);
  }

  /** Passes the block that begins at `start`, unless the value ends within it. */
  #skips(summaries: number[], block: number, start: number): boolean {
    const [mode, depth] = [this.#mode, this.#depth];
    // A summary has two bits for the mode at each end, and two depths from 512 to 1,536.
    while (summaries.length <= block) summaries.push(3);
    if ((summaries[block]! & 3) !== mode) {
      this.#depth = 2 * blockBytes;
      this.#scan(start, start + blockBytes);
      summaries[block] = mode | (this.#mode << 2) | (this.#depth << 4) | (this.#lowest << 16);
    }
    const summary = summaries[block]!;
    const isSkipped = depth + (summary >> 16) - 2 * blockBytes > 0;
    this.#mode = isSkipped ? (summary >> 2) & 3 : mode;
    this.#depth = isSkipped ? depth + ((summary >> 4) & 0xfff) - 2 * blockBytes : depth;
    return isSkipped;
  }

  /** Returns the offset of the first comma or closing bracket at depth 0, and otherwise `end`. */
  #scan(start: number, end: number): number {
    const bytes = this.#bytes;
    let [mode, depth, lowest, offset] = [this.#mode, this.#depth, 3 * blockBytes, start];
    for (; offset < end; offset++) {
      const byte = bytes[offset]!;
      if (mode === escaped) mode = inString;
      else if (mode === inString) {
        if (byte === quote) mode = outside;
        else if (byte === backslash) mode = escaped;
      } else if (byte === quote) mode = inString;
      else if (byte === openBrace || byte === openBracket) depth++;
      else if (byte === comma || byte === closeBrace || byte === closeBracket) {
        if (depth === 0) break;
        lowest = Math.min(lowest, depth);
        if (byte !== comma) depth--;
      }
    }
    this.#mode = mode;
    this.#depth = depth;
    this.#lowest = lowest;
    return offset;
  }
}
