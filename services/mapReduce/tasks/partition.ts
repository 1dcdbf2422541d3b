/** The default partitioner. */

/** Hashes the key's UTF-16 code units with FNV-1a, which gives the same result on every worker. */
export function partition(key: string, parts: number): number {
  let hash = 0x811c9dc5;
  for (let at = 0; at < key.length; at++) {
    hash = Math.imul(hash ^ key.charCodeAt(at), 0x01000193);
  }
  return (hash >>> 0) % parts;
}
