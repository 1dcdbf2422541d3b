/** Searches files for a text. */
import { Buffer } from 'node:buffer';

/** Finds UTF-8, UTF-16, hex, and up to two layers of base64, as a moved receipt has. */
export function holdsSecret(bytes: Uint8Array, secret: string): boolean {
  const file = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  const encode = (text: string): string[] =>
    [0, 1, 2].map((skipped) => Buffer.from(text.slice(skipped)).toString('base64').slice(0, -4));
  const once = encode(secret);
  const forms = [secret, Buffer.from(secret, 'utf16le'), Buffer.from(secret).toString('hex')];
  return [...forms, ...once, ...once.flatMap(encode)].some((form) => file.includes(form));
}
