/**
 * Measures CPU contention on Linux, which reports the current number of runnable tasks. Other
 * systems offer only a one-minute average, which lags too much to be useful.
 */

interface NodeProcess {
  /** Available since Node 20.16. */
  getBuiltinModule?(id: 'node:fs'): { readFileSync(path: string, encoding: 'latin1'): string };
  getBuiltinModule?(id: 'node:os'): { availableParallelism(): number };
}

/** Minimum interval between samples, in ms. A sample takes 50 µs. */
const sampleIntervalMs = 200;

/** Returns a function that reports runnable tasks per processor, or 0 if that is unknown. */
export function createCpuLoadSampler(nowMs: () => number): () => number {
  const { process } = globalThis as { readonly process?: NodeProcess };
  const fs = process?.getBuiltinModule?.('node:fs');
  const processors = process?.getBuiltinModule?.('node:os').availableParallelism() ?? 1;
  let sampledAtMs = Number.NEGATIVE_INFINITY;
  let load = 0;
  return () => {
    if (fs === undefined || nowMs() - sampledAtMs < sampleIntervalMs) return load;
    sampledAtMs = nowMs();
    load = readRunnableTasks(fs) / processors;
    return load;
  };
}

/** Parses `/proc/loadavg`: in "9.20 7.62 6.80 12/319 18603", 12 of 319 tasks are runnable. */
function readRunnableTasks(fs: { readFileSync(path: string, encoding: 'latin1'): string }): number {
  try {
    return Number(/ (\d+)\//u.exec(fs.readFileSync('/proc/loadavg', 'latin1'))?.[1] ?? 0);
  } catch {
    return 0;
  }
}
