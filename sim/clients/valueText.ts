/**
 * Formats client inputs and outputs for display: as JSON, with byte arrays shown as text, or as
 * hexadecimal if they are not text.
 */

const decoder = new TextDecoder();
/** Matches control characters, and the replacement character for invalid UTF-8. */
const unreadable = /[\p{Cc}\uFFFD]/u;

/** Returns undefined for values that JSON cannot represent. */
export function valueText(value: unknown): string | undefined {
  return JSON.stringify(value, readable);
}

function readable(this: Readonly<Record<string, unknown>>, name: string, value: unknown): unknown {
  // `value` has been through `toJSON`, which turns a Buffer into a plain object.
  const own = this[name];
  if (!(own instanceof Uint8Array)) return value;
  const text = decoder.decode(own);
  return unreadable.test(text) ? `0x${hexOf(own)}` : text;
}

function hexOf(bytes: Uint8Array): string {
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('');
}
