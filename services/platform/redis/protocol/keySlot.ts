/**
 * Maps a key to one of 16,384 slots, as Redis Cluster does, and to the hash that orders the keys.
 *
 * The slot is the key's CRC-16 (XMODEM: polynomial 0x1021, initial value 0, most significant bit
 * first) modulo 16,384. If at least one byte lies between the first `{` and the next `}`, only
 * those bytes are hashed. This is the hash tag, which lets users put related keys in one slot.
 */
export const slotCount = 16_384;

const polynomial = 0x1021;
const openBrace = 0x7b; //  {
const closeBrace = 0x7d; // }

const crcTable = Uint16Array.from({ length: 256 }, (_, byte) => {
  let remainder = byte << 8;
  for (let bit = 0; bit < 8; bit++) {
    const isTopBitSet = (remainder & 0x8000) !== 0;
    remainder = ((remainder << 1) & 0xffff) ^ (isTopBitSet ? polynomial : 0);
  }
  return remainder;
});

/** Returns the slot, from 0 to 16,383, of the key from `start` to `end`. */
export function keySlot(bytes: Uint8Array, start = 0, end = bytes.length): number {
  let crc = 0;
  for (let offset = start; offset < end; offset++) {
    const byte = bytes[offset]!;
    if (byte === openBrace) return taggedSlot(bytes, offset + 1, start, end);
    crc = updateCrc(crc, byte);
  }
  return crc & (slotCount - 1);
}

/** Returns the slot of a key whose first `{` is immediately before `tagStart`. */
function taggedSlot(bytes: Uint8Array, tagStart: number, start: number, end: number): number {
  let tagEnd = tagStart;
  while (tagEnd < end && bytes[tagEnd] !== closeBrace) tagEnd++;
  const isTagged = tagEnd < end && tagEnd > tagStart;
  return (isTagged ? crc16(bytes, tagStart, tagEnd) : crc16(bytes, start, end)) % slotCount;
}

/** CRC-16/XMODEM of the bytes from `start` to `end`. */
export function crc16(bytes: Uint8Array, start = 0, end = bytes.length): number {
  let crc = 0;
  for (let offset = start; offset < end; offset++) crc = updateCrc(crc, bytes[offset]!);
  return crc;
}

const updateCrc = (crc: number, byte: number) =>
  ((crc << 8) & 0xffff) ^ crcTable[(crc >>> 8) ^ byte]!;

const lowHashBits = 16;

/** Number of possible hash values. */
export const hashCount = slotCount << lowHashBits;

/**
 * Returns the 30-bit hash by which keys are sorted. Its upper 14 bits are the slot, so the keys of
 * a slot are adjacent. Its lower 16 bits hash the whole key. Keys with equal hashes are sorted by
 * their bytes. The hash determines the order of keys in snapshots, so it must never change.
 */
export function keyHash(bytes: Uint8Array, start = 0, end = bytes.length): number {
  // Hash with FNV-1a. A client can provoke collisions, but they only cost extra key comparisons.
  let hash = 0x811c9dc5 | 0;
  // Compute the CRC in the same loop, where the processor can overlap the two.
  let crc = 0;
  let mayHaveTag = false;
  for (let offset = start; offset < end; offset++) {
    const byte = bytes[offset]!;
    hash = Math.imul(hash ^ byte, 0x01000193);
    crc = updateCrc(crc, byte);
    if (byte === openBrace) mayHaveTag = true;
  }
  const slot = mayHaveTag ? keySlot(bytes, start, end) : crc & (slotCount - 1);
  return (slot << lowHashBits) | ((hash ^ (hash >>> lowHashBits)) & 0xffff);
}
