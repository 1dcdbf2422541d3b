/** Collects the chunks of a request body, up to a limit. */
import { decoder } from '../../../../actors/wire/utf8.js';
export class BodyBuffer {
  readonly #bytesMax: number;
  readonly #chunks: Uint8Array[] = [];
  #byteCount = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** Appends a chunk. Returns false, and discards the chunk, once the body exceeds the limit. */
  add(chunk: Uint8Array): boolean {
    if (this.#byteCount + chunk.length > this.#bytesMax) {
      this.#byteCount = Number.POSITIVE_INFINITY;
      return false;
    }
    this.#chunks.push(chunk);
    this.#byteCount += chunk.length;
    return true;
  }

  /** Returns the body, or undefined if it has exceeded the limit. */
  text(): string | undefined {
    if (this.#byteCount > this.#bytesMax) return undefined;
    const bytes = new Uint8Array(this.#byteCount);
    let offset = 0;
    for (const chunk of this.#chunks) {
      bytes.set(chunk, offset);
      offset += chunk.length;
    }
    return decoder.decode(bytes);
  }
}
