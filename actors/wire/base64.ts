/** Base64 (RFC 4648) for any platform. */

const base64Digits = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/';
const base64Values = new Map(
  Array.from(base64Digits, (digit, value) => [digit.charCodeAt(0), value]),
);
const base64Pattern = /^(?:[A-Za-z0-9+/]{4})*(?:[A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?$/u;

/** The number of bytes to encode at a time. Must be a multiple of 3. */
const sliceBytes = 3 * 1024;

/** Encodes bytes as base64, without depending on Node's `Buffer` or the browser's `window`. */
export function encodeBase64(bytes: Uint8Array): string {
  let text = '';
  for (let from = 0; from < bytes.length; from += sliceBytes) {
    text += encodeSlice(bytes.subarray(from, from + sliceBytes));
  }
  return text;
}

function encodeSlice(bytes: Uint8Array): string {
  let text = '';
  for (let index = 0; index < bytes.length; index += 3) {
    const triple = (bytes[index]! << 16) | ((bytes[index + 1] ?? 0) << 8) | (bytes[index + 2] ?? 0);
    text += base64Digits[triple >>> 18]! + base64Digits[(triple >>> 12) & 63]!;
    text += index + 1 < bytes.length ? base64Digits[(triple >>> 6) & 63]! : '=';
    text += index + 2 < bytes.length ? base64Digits[triple & 63]! : '=';
  }
  return text;
}

/** Decodes base64 text. Returns undefined if `text` is not valid base64. */
export function decodeBase64(text: string): Uint8Array | undefined {
  if (!base64Pattern.test(text)) return undefined;
  const padding = text.endsWith('==') ? 2 : text.endsWith('=') ? 1 : 0;
  const bytes = new Uint8Array((text.length / 4) * 3 - padding);
  for (let from = 0, index = 0; from < text.length; from += 4) {
    const sextets = [0, 1, 2, 3].map(
      (digit) => base64Values.get(text.charCodeAt(from + digit)) ?? 0,
    );
    const triple = (sextets[0]! << 18) | (sextets[1]! << 12) | (sextets[2]! << 6) | sextets[3]!;
    for (let shift = 16; shift >= 0 && index < bytes.length; shift -= 8)
      bytes[index++] = triple >>> shift;
  }
  return bytes;
}
