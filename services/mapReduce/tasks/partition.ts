/** The default partitioner. */

/** Hashes the key's UTF-16 code units with FNV-1a, which gives the same result on every worker. */
export function hashPartition(key: string, parts: number): number {
  let hash = 0x811c9dc5;
  for (let index = 0; index < key.length; index++) {
    hash = Math.imul(hash ^ key.charCodeAt(index), 0x01000193);
  }
  return (hash >>> 0) % parts;
}
