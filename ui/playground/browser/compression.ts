/** Compresses a schedule for a shareable URL, and decompresses it with a size limit. */
import { linkErrors, scheduleBytesMax } from '../link.js';

export async function compress(text: string): Promise<string> {
  const stream = new Blob([text]).stream().pipeThrough(new CompressionStream('deflate-raw'));
  const bytes = new Uint8Array(await new Response(stream).arrayBuffer());
  const binary = Array.from(bytes, (byte) => String.fromCharCode(byte)).join('');
  return btoa(binary).replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '');
}

/** Decompresses a schedule. Rejects with a message for the user if it is damaged or too large. */
export async function decompress(encoded: string): Promise<string> {
  const chunks: Uint8Array<ArrayBuffer>[] = [];
  let length = 0;
  try {
    const binary = atob(encoded.replaceAll('-', '+').replaceAll('_', '/'));
    const source = new Blob([Uint8Array.from(binary, (it) => it.charCodeAt(0))]).stream();
    const reader = source.pipeThrough(new DecompressionStream('deflate-raw')).getReader();
    while (length <= scheduleBytesMax) {
      const { value } = await reader.read();
      if (value === undefined) break;
      chunks.push(value);
      length += value.length;
    }
  } catch (cause) {
    throw new RangeError(linkErrors.damaged, { cause });
  }
  if (length > scheduleBytesMax) throw new RangeError(linkErrors.tooLarge);
  return new Blob(chunks).text();
}
