/** Detects a text file's encoding from its byte order mark (BOM), which Windows tools write. */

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

/** Like `bomEncoding`, but without a BOM it assumes UTF-16 if the first or second byte is zero. */
export function likelyEncoding(bytes: Uint8Array): BomEncoding | undefined {
  const [first, second] = bytes;
  if (bytes.length >= 2 && first !== 0 && second === 0) return 'utf-16le';
  if (bytes.length >= 2 && first === 0 && second !== 0) return 'utf-16be';
  return bomEncoding(bytes);
}

/** Whether `TextDecoder` supports this encoding label. Undefined means UTF-8. */
export function isSupportedEncoding(name: string | undefined): boolean {
  try {
    return new TextDecoder(name) instanceof TextDecoder;
  } catch {
    return false;
  }
}
