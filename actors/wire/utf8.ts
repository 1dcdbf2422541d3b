/**
 * The shared UTF-8 encoder and decoder. The jsdom environment of jest hides the global classes, so
 * they then come from Node.
 */
interface TextClasses {
  readonly TextEncoder: typeof TextEncoder;
  readonly TextDecoder: typeof TextDecoder;
}

interface Platform extends Partial<TextClasses> {
  readonly process?: { getBuiltinModule(id: 'node:util'): TextClasses };
}

const platform = globalThis as unknown as Platform;
const classes = (
  platform.TextEncoder === undefined ? platform.process!.getBuiltinModule('node:util') : platform
) as TextClasses;

export const encoder: InstanceType<typeof TextEncoder> = new classes.TextEncoder();
export const decoder: InstanceType<typeof TextDecoder> = new classes.TextDecoder();

const strictOptions = { fatal: true, ignoreBOM: true };
/** Rejects invalid UTF-8, and keeps a leading U+FEFF instead of dropping it. */
export const strictDecoder: typeof decoder = new classes.TextDecoder('utf-8', strictOptions);

let scratch = new Uint8Array(0);

/** Returns bytes of any content without allocating a buffer. They are valid until the next call. */
export function transientBytes(length: number): Uint8Array {
  if (scratch.length < length) scratch = new Uint8Array(2 * length);
  return scratch.subarray(0, length);
}

/** Returns a text's UTF-8, in the buffer of {@link transientBytes}. */
export function transientUtf8Of(text: string): Uint8Array {
  if (scratch.length < 3 * text.length) scratch = new Uint8Array(4 * text.length);
  return scratch.subarray(0, encoder.encodeInto(text, scratch).written);
}
