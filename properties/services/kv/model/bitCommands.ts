/**
 * The specification of the commands on bits. They set only the three lowest bits of a byte, so a
 * bitmap is a text without spaces, like every string of the model.
 */
import { first, type KvCommands, read, write } from './command.js';
import { type ModelStore, stringAt } from './values.js';

const bytesAt = (store: ModelStore, key: string): number[] =>
  Array.from(stringAt(store, key) ?? '', (character) => character.charCodeAt(0));

const textOf = (bytes: readonly number[]): string =>
  bytes.map((byte) => String.fromCharCode(byte)).join('');

/** Returns a bitmap as a text of binary digits. */
const digitsAt = (store: ModelStore, key: string): string =>
  bytesAt(store, key)
    .map((byte) => byte.toString(2).padStart(8, '0'))
    .join('');

/** Changes one byte, and returns its old value. A byte that keeps its value is not a write. */
function changeByte(
  store: ModelStore,
  key: string,
  index: number,
  change: (byte: number) => number,
): number {
  const old = bytesAt(store, key);
  const bytes = Array.from({ length: Math.max(old.length, index + 1) }, (_, n) => old[n] ?? 0);
  const value = textOf(bytes.with(index, change(bytes[index]!)));
  if (value !== store.get(key)) store.update(key, value);
  return bytes[index]!;
}

export const bitCommands: KvCommands = {
  SETBIT: write(['bitmap 6 1', 'bitmap 6 0', 'bitmap 15 1'], first, (store, [key, offset, bit]) => {
    const mask = 0x80 >> (Number(offset) % 8);
    const change = (byte: number) => (bit === '1' ? byte | mask : byte & ~mask);
    return Math.sign(changeByte(store, key!, Number(offset) >> 3, change) & mask);
  }),
  BITFIELD: write(['bitmap INCRBY u3 5 score'], first, (store, [key, , , , increment]) => {
    const add = (byte: number) => (byte + Number(increment)) % 8;
    return [add(changeByte(store, key!, 0, add))];
  }),
  BITOP: write(
    ['XOR bitmap bitmap bitmap'],
    (position) => position > 0,
    (store, [, destination, ...sources]) => {
      const [a, b] = sources.map((key) => bytesAt(store, key)) as [number[], number[]];
      const bytes = (a.length > b.length ? a : b).map((_, n) => (a[n] ?? 0) ^ (b[n] ?? 0));
      if (bytes.length === 0) store.delete(destination!);
      else store.update(destination!, textOf(bytes));
      return bytes.length;
    },
  ),
  GETBIT: read(['bitmap 6'], first, (store, [key, offset]) =>
    Number(digitsAt(store, key!)[Number(offset)] ?? 0),
  ),
  BITCOUNT: read(['bitmap'], first, (store, [key]) => digitsAt(store, key!).split('1').length - 1),
  BITPOS: read(['bitmap 1'], first, (store, [key]) => digitsAt(store, key!).indexOf('1')),
  BITFIELD_RO: read(['bitmap GET u3 5'], first, (store, [key]) => [bytesAt(store, key!)[0] ?? 0]),
};
