/**
 * Converts between bytes and strings with one character per byte. Unlike UTF-8, this is lossless
 * for arbitrary bytes, so it is used wherever a key is needed as a string.
 */

/** A text of at least this length is decoded in chunks, which is faster and takes less memory. */
const chunkedLengthMin = 256;
const chunkLength = 4_096;

/** Decodes the bytes from `start` to `end`. */
export function latin1(bytes: Uint8Array, start = 0, end = bytes.length): string {
  if (end - start >= chunkedLengthMin) return decodeInChunks(bytes, start, end);
  let text = '';
  let offset = start;
  // Convert 16 bytes per call, and the rest 4 at a time. Typical keys then become flat strings in
  // V8, which a Map hashes two to three times as fast as strings built character by character.
  for (; offset + 16 <= end; offset += 16) text += decodeSixteenBytes(bytes, offset);
  for (; offset + 4 <= end; offset += 4) {
    text += String.fromCharCode(
      bytes[offset]!,
      bytes[offset + 1]!,
      bytes[offset + 2]!,
      bytes[offset + 3]!,
    );
  }
  for (; offset < end; offset++) text += String.fromCharCode(bytes[offset]!);
  return text;
}

function decodeInChunks(bytes: Uint8Array, start: number, end: number): string {
  let text = '';
  for (let offset = start; offset < end; offset += chunkLength) {
    const chunk = bytes.subarray(offset, Math.min(offset + chunkLength, end));
    text += Reflect.apply(String.fromCharCode, undefined, chunk) as string;
  }
  return text;
}

function decodeSixteenBytes(bytes: Uint8Array, offset: number): string {
  return String.fromCharCode(
    bytes[offset]!,
    bytes[offset + 1]!,
    bytes[offset + 2]!,
    bytes[offset + 3]!,
    bytes[offset + 4]!,
    bytes[offset + 5]!,
    bytes[offset + 6]!,
    bytes[offset + 7]!,
    bytes[offset + 8]!,
    bytes[offset + 9]!,
    bytes[offset + 10]!,
    bytes[offset + 11]!,
    bytes[offset + 12]!,
    bytes[offset + 13]!,
    bytes[offset + 14]!,
    bytes[offset + 15]!,
  );
}

/** Writes `text`, whose characters must be below 256, at `offset`. Returns the end offset. */
export function putLatin1(target: Uint8Array, offset: number, text: string): number {
  for (let index = 0; index < text.length; index++) target[offset + index] = text.charCodeAt(index);
  return offset + text.length;
}

/** Encodes a string whose characters are all below 256. */
export function latin1Bytes(text: string): Uint8Array {
  const bytes = new Uint8Array(text.length);
  putLatin1(bytes, 0, text);
  return bytes;
}
