/** Names the temporary keys of an import, each of which must be in the slot of another key. */
import { Buffer } from 'node:buffer';
import { randomBytes } from 'node:crypto';
import { crc16, keySlot, slotCount } from '../../../services/platform/redis/protocol/keySlot.js';

const slotNameLength = 4;
/** A longer key is not repeated in its staging key, because RENAME must hold both names. */
const prefixBytesMax = 1024;

let cachedSlotNames: readonly string[] | undefined;

/** Returns a name of four digits and letters for each slot. */
export function slotNames(): readonly string[] {
  if (cachedSlotNames !== undefined) return cachedSlotNames;
  const names = Array.from({ length: slotCount }, () => '');
  for (let number = 0, missingCount = slotCount; missingCount > 0; number++) {
    const name = number.toString(36).padStart(slotNameLength, '0');
    const slot = keySlot(Buffer.from(name));
    if (names[slot] === '') missingCount--;
    names[slot] = name;
  }
  return (cachedSlotNames = names);
}

/**
 * Returns an unused name in the slot of `key`. It starts with `key`, so that an ACL pattern such as
 * `app:*` covers it, and so that it has the same hash tag, if there is one.
 */
export function stagingKeyOf(key: Uint8Array): Uint8Array {
  const name = Buffer.concat([
    key.length > prefixBytesMax ? Buffer.alloc(0) : key,
    Buffer.from(`:raftchart-import:${randomBytes(6).toString('hex')}`),
    Buffer.alloc(slotNameLength),
  ]);
  // A CRC is linear: replacing the final zeros changes it by the CRC of the replacement.
  const ending = slotNames()[(crc16(name) ^ keySlot(key)) % slotCount]!;
  name.write(ending, name.length - slotNameLength);
  return name;
}
