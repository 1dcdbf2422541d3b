/** Determines which data the checks must give up when a group is lost. */

/**
 * Returns a lost group's keys or shards, plus all that share a write with them, since a transaction
 * with a lost group may stay partial. Each element of `writes` lists the parts of one write.
 */
export function withTiedParts<T>(lost: readonly T[], writes: readonly (readonly T[])[]): Set<T> {
  const parts = new Set(lost);
  // The loop also visits the parts that it adds.
  for (const part of parts)
    for (const tied of writes.filter((write) => write.includes(part)).flat()) parts.add(tied);
  return parts;
}
