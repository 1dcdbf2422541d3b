/** What Node is started with for a server, by `start` and by the benchmarks alike. */
import { availableParallelism } from 'node:os';

/**
 * V8 compiles and collects in four threads, however few processors there are: one of those is left
 * to the server itself.
 */
const helpers = Math.max(1, Math.min(4, availableParallelism() - 1));

/**
 * Most of what a server allocates lives no longer than a command takes. With what V8 usually has
 * for the young, much of that is taken for old under load, and costs far more to collect; with 32
 * MiB the protocol was measured to run about twice as fast.
 *
 * V8 collects the old, too, as soon as they have grown by a part of what they are, and counts bytes
 * that arrive as growth. In a server whose keys are elsewhere in memory they are few: while shards
 * moved, it marked all of them for every 10 MB. With room from the start, moving takes two thirds
 * of the processor time.
 */
export const nodeOptions: readonly string[] = [
  '--max-semi-space-size=32',
  '--initial-old-space-size=256',
  `--v8-pool-size=${helpers}`,
];
