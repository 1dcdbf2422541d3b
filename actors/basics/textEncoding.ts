/**
 * The one rule for text files: a file has the encoding that its byte order mark (BOM) names, which
 * Windows tools write, and is otherwise UTF-8.
 */

/** The `TextDecoder` label of an encoding that has a byte order mark. */
export type BomEncoding = 'utf-8' | 'utf-16le' | 'utf-16be';

const byteOrderMarks: readonly (readonly [BomEncoding, readonly number[]])[] = [
  ['utf-8', [0xef, 0xbb, 0xbf]],
  ['utf-16le', [0xff, 0xfe]],
  ['utf-16be', [0xfe, 0xff]],
];

/** Returns the encoding indicated by a leading BOM, or undefined if there is none. */
export function bomEncoding(bytes: Uint8Array): BomEncoding | undefined {
  return byteOrderMarks.find(([, mark]) =>
    mark.every((byte, offset) => bytes[offset] === byte),
  )?.[0];
}

export const notUtf8Message = 'it is not text in UTF-8; save it as UTF-8';

/** Returns the text of a file, without its BOM. Throws if the bytes are not text by the rule. */
export function decodeText(bytes: Uint8Array): string {
  let text: string;
  try {
    text = new TextDecoder(bomEncoding(bytes), { fatal: true }).decode(bytes);
  } catch (cause) {
    throw new Error(notUtf8Message, { cause });
  }
  // UTF-16 without a BOM, and UTF-32, can decode without an error, but then contain zeros.
  if (text.includes('\0')) throw new Error(notUtf8Message);
  return text;
}

/** Whether `TextDecoder` supports this encoding label. Undefined means UTF-8. */
export function isSupportedEncoding(name: string | undefined): boolean {
  try {
    return new TextDecoder(name) instanceof TextDecoder;
  } catch {
    return false;
  }
}
