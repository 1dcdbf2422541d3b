/** Lowers the sizes at which the store splits leaves, trees, snapshots and moves. */
import { structureLimits } from '../../../services/kv/store/structureLimits.js';

const tinyLimits: typeof structureLimits = {
  leafKeysMax: 2,
  leafBytesMax: 2_048,
  childrenMax: 4,
  fragmentBytesMin: 2_100,
  snapshotSliceBytes: 256,
  chunkBytesMax: 64,
  creationKeyCells: 1_024,
};

/** Calls `run`, with tiny limits if `isTiny` is set. They apply to all stores of the process. */
export function withTinyStructures<T>(isTiny: boolean | undefined, run: () => T): T {
  if (isTiny !== true) return run();
  const saved = { ...structureLimits };
  Object.assign(structureLimits, tinyLimits);
  try {
    return run();
  } finally {
    Object.assign(structureLimits, saved);
  }
}
