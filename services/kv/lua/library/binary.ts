/** Converts between numbers and their big-endian bytes, for `struct` and `cmsgpack`. */
import { latin1, putLatin1 } from '../../../platform/redis/protocol/latin1.js';
import { charge } from '../meter.js';
import { toUint64 } from '../numbers.js';

const bytes = new Uint8Array(8);
const view = new DataView(bytes.buffer);

/** Encodes an integer in `size` big-endian bytes. Sizes above 8 are padded with zeros. */
export function packInteger(value: number, size: number): string {
  charge(10);
  if ((value | 0) === value && size <= 4) view.setInt32(4, value);
  else view.setBigUint64(0, toUint64(value));
  return latin1(bytes, Math.max(8 - size, 0)).padStart(size, '\0');
}

/** Decodes a big-endian integer. If it has more than eight bytes, only the low eight count. */
export function unpackInteger(text: string, isSigned: boolean): number {
  charge(4 + text.length);
  bytes.fill(isSigned && text.charCodeAt(0) >= 128 ? 255 : 0);
  putLatin1(bytes, Math.max(8 - text.length, 0), text.slice(-8));
  return (isSigned ? view.getInt32(0) : view.getUint32(0)) * 0x1_0000_0000 + view.getUint32(4);
}

export function packFloat(value: number, size: number): string {
  charge(10);
  // JavaScript engines encode NaN differently, so always write the bits that 0/0 has on x86.
  if (Number.isNaN(value)) return (size === 4 ? '\xff\xc0' : '\xff\xf8').padEnd(size, '\0');
  if (size === 4) view.setFloat32(0, value);
  else view.setFloat64(0, value);
  return latin1(bytes, 0, size);
}

export function unpackFloat(text: string): number {
  charge(10);
  putLatin1(bytes, 0, text);
  return text.length === 4 ? view.getFloat32(0) : view.getFloat64(0);
}
