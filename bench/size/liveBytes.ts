/** Measures this process's live memory after a full garbage collection. */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

/** Returns the bytes on the heap and in array buffers. Slow, because it collects twice. */
export function liveBytes(): number {
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc') as () => void;
  collect();
  collect(); // frees the off-heap memory of objects that the first pass found dead
  const { heapUsed, external } = process.memoryUsage();
  return heapUsed + external; // array buffers are part of `external`
}
