/** Determines which keys or shards the checks must ignore after a group is lost. */

/**
 * Returns the `lost` keys or shards, plus all that are written together with them, transitively. A
 * transaction that involves a lost group may stay partly applied. Each element of `writes` lists
 * the keys or shards of one write.
 */
export function withCoWrittenParts<T>(
  lost: readonly T[],
  writes: readonly (readonly T[])[],
): Set<T> {
  const affectedParts = new Set(lost);
  // The set grows during the loop, which therefore computes the transitive closure.
  for (const part of affectedParts)
    for (const coWrittenPart of writes.filter((write) => write.includes(part)).flat())
      affectedParts.add(coWrittenPart);
  return affectedParts;
}
