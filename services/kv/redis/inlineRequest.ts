/**
 * Inline requests: a command typed as a line of words, as with telnet. Words may be quoted. Double
 * quotes support the escapes `\n \r \t \b \a \\ \"` and `\xhh`; single quotes only `\'`.
 */

const space = 0x20;
const doubleQuote = 0x22;
const singleQuote = 0x27;
const backslash = 0x5c;

/** Maps the character after a backslash to the byte that it stands for. */
const escapes: Readonly<Record<number, number>> = {
  0x6e: 0x0a, // n
  0x72: 0x0d, // r
  0x74: 0x09, // t
  0x62: 0x08, // b
  0x61: 0x07, // a
};

/** The unquoted words of a line, concatenated in `bytes`. */
export interface InlineWords {
  readonly bytes: Uint8Array;
  readonly starts: number[];
  readonly ends: number[];
}

/** Splits the line from `start` to `end` into words. Returns undefined for unbalanced quotes. */
export function splitInline(line: Uint8Array, start: number, end: number): InlineWords | undefined {
  const words: InlineWords = { bytes: new Uint8Array(end - start), starts: [], ends: [] };
  let offset = start;
  let written = 0;
  for (;;) {
    while (offset < end && isSpace(line[offset]!)) offset++;
    if (offset >= end) return words;
    words.starts.push(written);
    // A quote may open inside a word, but a closing quote must be followed by whitespace.
    while (offset < end && !isSpace(line[offset]!)) {
      const byte = line[offset]!;
      if (byte !== doubleQuote && byte !== singleQuote) {
        words.bytes[written++] = byte;
        offset++;
        continue;
      }
      const quoted = unquote(line, offset, end, words.bytes, written);
      if (quoted === undefined) return undefined;
      offset = quoted.offset;
      written = quoted.written;
      if (offset < end && !isSpace(line[offset]!)) return undefined;
    }
    words.ends.push(written);
  }
}

/** Unescapes the quoted text at `start` into `target`. Returns undefined if it is unterminated. */
function unquote(
  line: Uint8Array,
  start: number,
  end: number,
  target: Uint8Array,
  from: number,
): { offset: number; written: number } | undefined {
  const quote = line[start]!;
  let written = from;
  for (let offset = start + 1; offset < end; offset++) {
    const byte = line[offset]!;
    if (byte === quote) return { offset: offset + 1, written };
    if (byte !== backslash || offset + 1 >= end) {
      target[written++] = byte;
    } else if (quote === singleQuote) {
      if (line[offset + 1] === singleQuote) offset++;
      target[written++] = line[offset]!;
    } else if (line[offset + 1] === 0x78 && hexByte(line, offset + 2, end) !== undefined) {
      target[written++] = hexByte(line, offset + 2, end)!;
      offset += 3;
    } else {
      offset++;
      target[written++] = escapes[line[offset]!] ?? line[offset]!;
    }
  }
  return undefined;
}

/** ASCII whitespace or NUL, which also ends a word. */
function isSpace(byte: number): boolean {
  return byte === space || (byte >= 0x09 && byte <= 0x0d) || byte === 0;
}

function hexByte(line: Uint8Array, offset: number, end: number): number | undefined {
  if (offset + 2 > end) return undefined;
  const high = hexDigit(line[offset]!);
  const low = hexDigit(line[offset + 1]!);
  return high === undefined || low === undefined ? undefined : high * 16 + low;
}

function hexDigit(byte: number): number | undefined {
  if (byte >= 0x30 && byte <= 0x39) return byte - 0x30;
  const lower = byte | 0x20;
  return lower >= 0x61 && lower <= 0x66 ? lower - 0x61 + 10 : undefined;
}
