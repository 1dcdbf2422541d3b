/** Base64 (RFC 4648) for any platform. */
import { decoder, encoder } from './utf8.js';

const digits = encoder.encode('ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/');
/** The value of each ASCII character, or -1. */
const values = Int8Array.from({ length: 128 }, (_, code) => digits.indexOf(code));
const paddingCode = 0x3d;

/** Encodes bytes as base64, without depending on Node's `Buffer` or the browser's `window`. */
export function encodeBase64(bytes: Uint8Array): string {
  const codes = new Uint8Array(4 * Math.ceil(bytes.length / 3));
  for (let from = 0, to = 0; from < bytes.length; from += 3) {
    const triple = (bytes[from]! << 16) | ((bytes[from + 1] ?? 0) << 8) | (bytes[from + 2] ?? 0);
    codes[to++] = digits[triple >>> 18]!;
    codes[to++] = digits[(triple >>> 12) & 63]!;
    codes[to++] = digits[(triple >>> 6) & 63]!;
    codes[to++] = digits[triple & 63]!;
  }
  return decoder.decode(codes.fill(paddingCode, Math.ceil((4 * bytes.length) / 3)));
}

/** Decodes base64 text. Returns undefined if `text` is not valid base64. */
export function decodeBase64(text: string): Uint8Array | undefined {
  if (text.length % 4 !== 0) return undefined;
  const digitCount = text.length - (text.endsWith('==') ? 2 : Number(text.endsWith('=')));
  const bytes = new Uint8Array(Math.floor((3 * digitCount) / 4));
  for (let from = 0, to = 0, bits = 0; from < digitCount; from++) {
    const value = values[text.charCodeAt(from)] ?? -1;
    if (value < 0) return undefined;
    bits = (bits << 6) | value;
    // Each digit but the first of four completes a byte.
    if ((from & 3) > 0) bytes[to++] = bits >>> (6 - 2 * (from & 3));
  }
  return bytes;
}
