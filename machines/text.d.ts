/** The only platform APIs that pure code may use. Both are deterministic and do no I/O. */
declare class TextEncoder {
  encode(text?: string): Uint8Array;
  /** Encodes as much as fits. Returns the code units read and the bytes written. */
  encodeInto(text: string, bytes: Uint8Array): { read: number; written: number };
}
declare class TextDecoder {
  constructor(label?: string, options?: { fatal?: boolean });
  decode(bytes?: Uint8Array): string;
}
