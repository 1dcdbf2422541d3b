/** The Node flags for a server process, used by the CLI's `start` command and by the benchmarks. */
import { availableParallelism } from 'node:os';

/**
 * The number of V8 helper threads, chosen to leave one CPU to the server. By default V8 uses four,
 * regardless of the CPU count.
 */
const helperThreadCount = Math.max(1, Math.min(4, availableParallelism() - 1));

/**
 * Most allocations live only as long as a command. With V8's default young generation, many are
 * promoted under load and cost far more to collect; with 32 MiB the protocol runs about twice as
 * fast.
 *
 * V8 also starts a full collection whenever the old generation has grown by a fraction, and counts
 * incoming buffers as growth. The heap is small because keys are off-heap, so a shard migration
 * would trigger one for every 10 MB. A larger initial size saves a third of a migration's CPU time.
 */
export const nodeOptions: readonly string[] = [
  '--max-semi-space-size=32',
  '--initial-old-space-size=256',
  `--v8-pool-size=${helperThreadCount}`,
];
