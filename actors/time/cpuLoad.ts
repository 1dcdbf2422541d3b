/**
 * Measures CPU contention on Linux, as runnable tasks per processor. Other systems offer only a
 * one-minute average, which lags too much to be useful.
 *
 * The result is the lower of two estimates, since each alone can be too high:
 *
 * - The run queue's length, divided by the processors that this process may use. A container sees
 *   the whole host's run queue, although those tasks may all run on other processors.
 * - This thread's time in the run queue, relative to its time on a processor. A thread that shares
 *   a processor with n others waits n times as long as it runs, but a mostly idle thread exceeds
 *   that ratio with a single wait.
 */

interface NodeProcess {
  /** Loads a built-in Node module without an import. */
  getBuiltinModule?(id: 'node:fs'): { readFileSync(path: string, encoding: 'latin1'): string };
  getBuiltinModule?(id: 'node:os'): { availableParallelism(): number };
}

/** The system whose load is measured. */
export interface LoadSource {
  /** Number of processors that this process may use. */
  readonly processors: number;
  /** Returns the text of a file, or an empty string if it cannot be read. */
  read(path: string): string;
}

/** Minimum interval between CPU load samples, in ms. Taking a sample costs 100 µs. */
const sampleIntervalMs = 200;

/** Returns a function that reports runnable tasks per processor, or 0 if that is unknown. */
export function createCpuLoadSampler(nowMs: () => number, source = systemSource()): () => number {
  let sampledAtMs = Number.NEGATIVE_INFINITY;
  let previousSample = { runNs: 0, waitNs: 0 };
  let load = 0;
  return () => {
    if (nowMs() - sampledAtMs < sampleIntervalMs) return load;
    sampledAtMs = nowMs();
    // In "9.20 7.62 6.80 12/319 18603", 12 of 319 tasks are runnable.
    const runnableTasks = Number(/ (\d+)\//u.exec(source.read('/proc/loadavg'))?.[1] ?? 0);
    // The file's fields are this thread's time on a processor, its time in a run queue, and its
    // number of time slices.
    const [runNs = 0, waitNs = 0] = source
      .read('/proc/thread-self/schedstat')
      .split(' ')
      .map(Number);
    const runDeltaNs = runNs - previousSample.runNs;
    const threadLoad = runDeltaNs > 0 ? 1 + (waitNs - previousSample.waitNs) / runDeltaNs : 0;
    previousSample = { runNs, waitNs };
    load = Math.min(runnableTasks / source.processors, threadLoad);
    return load;
  };
}

function systemSource(): LoadSource {
  const { process } = globalThis as { readonly process?: NodeProcess };
  const fs = process?.getBuiltinModule?.('node:fs');
  return {
    processors: process?.getBuiltinModule?.('node:os').availableParallelism() ?? 1,
    read(path) {
      try {
        return fs?.readFileSync(path, 'latin1') ?? '';
      } catch {
        return '';
      }
    },
  };
}
