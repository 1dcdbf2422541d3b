/** The Node flags for a server process, used by the CLI's `start` command and by the benchmarks. */
import { availableParallelism } from 'node:os';
import process from 'node:process';
import { setFlagsFromString } from 'node:v8';

/** The size of V8's thread pool. V8's default of four could leave no CPU for the server itself. */
const helperThreadCount = Math.max(1, Math.min(4, availableParallelism() - 1));

/**
 * The Node flags that size the heap and V8's thread pool.
 *
 * Most allocations live only as long as a command. With V8's default young generation, many of them
 * are promoted under load and then cost far more to collect. With a young generation of 32 MiB, the
 * protocol runs about twice as fast.
 *
 * V8 also starts a full collection whenever the old generation has grown by a certain fraction, and
 * it counts incoming buffers as growth. Keys are stored off-heap, so the heap is small, and a shard
 * migration would trigger a full collection for every 10 MB. A larger initial old generation saves
 * a third of a migration's CPU time.
 */
export const nodeOptions: readonly string[] = [
  '--max-semi-space-size=32',
  '--initial-old-space-size=256',
  `--v8-pool-size=${helperThreadCount}`,
];

/**
 * Makes V8 allocate all objects in the young generation. Otherwise it soon takes the actors of a
 * step for long-lived, and a leader promotes three times as many bytes. `NODE_OPTIONS` does not
 * accept this flag. Call it only in a process that raftchart owns.
 */
export function disablePretenuring(): void {
  if ('bun' in process.versions || 'deno' in process.versions) return;
  setFlagsFromString('--no-allocation-site-pretenuring');
}
