/** The limit on event-loop pauses, and the measurement of this process's live memory. */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

/** The longest event-loop pause allowed: half of the minimum election timeout. */
export const pauseMsMax = 100;

/** Returns the bytes on the heap and in array buffers after two full garbage collections. Slow. */
export function liveBytes(): number {
  setFlagsFromString('--expose-gc');
  const collectGarbage = runInNewContext('gc') as () => void;
  collectGarbage();
  // A second collection frees the off-heap memory of objects that the first one found dead.
  collectGarbage();
  const { heapUsed, external } = process.memoryUsage();
  return heapUsed + external; // `external` includes the array buffers.
}
