/**
 * Maps a key to one of 16,384 hash slots, as Redis Cluster does. Slots are the unit of sharding.
 *
 * The slot is the key's CRC-16 (XMODEM: polynomial 0x1021, initial value 0, most significant bit
 * first) modulo 16,384. If at least one byte lies between the first `{` and the next `}`, only
 * those bytes are hashed. This is the hash tag, which lets users put related keys in one slot.
 */
export const slotCount = 16_384;

const polynomial = 0x1021;
const open = 0x7b; //  {
const close = 0x7d; // }

const table = Uint16Array.from({ length: 256 }, (_, byte) => {
  let remainder = byte << 8;
  for (let bit = 0; bit < 8; bit++) {
    const isDivisible = (remainder & 0x8000) !== 0;
    remainder = ((remainder << 1) & 0xffff) ^ (isDivisible ? polynomial : 0);
  }
  return remainder;
});

/** Returns the slot, from 0 to 16,383, of the key from `start` to `end`. */
export function keySlot(bytes: Uint8Array, start = 0, end = bytes.length): number {
  let crc = 0;
  for (let at = start; at < end; at++) {
    const byte = bytes[at]!;
    if (byte === open) return taggedSlot(bytes, at + 1, start, end);
    crc = crcWith(crc, byte);
  }
  return crc & (slotCount - 1);
}

/** Returns the slot of a key whose first `{` is immediately before `tagStart`. */
function taggedSlot(bytes: Uint8Array, tagStart: number, start: number, end: number): number {
  let tagEnd = tagStart;
  while (tagEnd < end && bytes[tagEnd] !== close) tagEnd++;
  const isTagged = tagEnd < end && tagEnd > tagStart;
  return (isTagged ? crc16(bytes, tagStart, tagEnd) : crc16(bytes, start, end)) % slotCount;
}

/** CRC-16/XMODEM of the bytes from `start` to `end`. */
export function crc16(bytes: Uint8Array, start = 0, end = bytes.length): number {
  let crc = 0;
  for (let at = start; at < end; at++) crc = crcWith(crc, bytes[at]!);
  return crc;
}

const crcWith = (crc: number, byte: number) => ((crc << 8) & 0xffff) ^ table[(crc >>> 8) ^ byte]!;
