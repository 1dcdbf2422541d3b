/**
 * The sizes at which the store splits its structures. The searches lower them
 * (`properties/services/kv/tinyStructures.ts`), so that small data takes the paths of large data.
 */
export const structureLimits = {
  /**
   * A leaf is split when it has more keys or bytes than this. Large leaves mean fewer cache misses:
   * setting a million keys takes 25% less time than with 128 keys per leaf.
   */
  leafKeysMax: 512,
  leafBytesMax: 64 * 1024,
  /** The most children of a branch in the tree of a collection. */
  childrenMax: 32,
  /** The size of the records into which snapshots and moves divide a collection; above a block. */
  fragmentBytesMin: 32 * 1024,
  snapshotSliceBytes: 64 * 1024,
  /** Caps the chunks of a move below the size that the mover requests, in bytes. */
  chunkBytesMax: 2 ** 30,
  /** The cells for keys in `keyCreations.ts`. Snapshots hold them: never change the value. */
  creationKeyCells: 2 ** 18,
};
