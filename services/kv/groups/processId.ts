/** Redis node ids. */
import type { ServerId } from '../../../machines/entry.js';

/** Returns the Redis node id, 40 hexadecimal digits, of the process that hosts a group's server. */
export function processId(group: string, server: ServerId): string {
  const words = [0, 1, 2, 3, 4].map((part) => hashText(`${part}/${group}/${server}`));
  return words.map((word) => word.toString(16).padStart(8, '0')).join('');
}

/** FNV-1a, followed by MurmurHash3's finalizer. */
function hashText(text: string): number {
  let value = 0x811c9dc5;
  for (let index = 0; index < text.length; index++) {
    value = Math.imul(value ^ text.charCodeAt(index), 0x01000193);
  }
  value = Math.imul(value ^ (value >>> 16), 0x85ebca6b);
  value = Math.imul(value ^ (value >>> 13), 0xc2b2ae35);
  return (value ^ (value >>> 16)) >>> 0;
}
