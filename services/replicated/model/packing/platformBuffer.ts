/** The adapter for Node's `Buffer`, which a browser lacks. */

interface BufferClass {
  readonly prototype: object;
  from(buffer: ArrayBufferLike, byteOffset: number, length: number): Uint8Array;
}

const bufferClass = (globalThis as { readonly Buffer?: BufferClass }).Buffer;

export function isBuffer(value: object): boolean {
  return Object.getPrototypeOf(value) === bufferClass?.prototype;
}

/** Returns a `Buffer` that shares the memory of `bytes`, or `bytes` if the platform has none. */
export function asBuffer(bytes: Uint8Array): Uint8Array {
  return bufferClass?.from(bytes.buffer, bytes.byteOffset, bytes.length) ?? bytes;
}
