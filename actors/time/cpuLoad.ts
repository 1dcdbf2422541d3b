/**
 * How crowded the machine is, as far as the system says. Linux does, at every moment; what others
 * say is a mean over a minute, which tells of a crowd when it may be over.
 */

interface Process {
  /** Of Node from 20.16 on. */
  getBuiltinModule?(id: 'node:fs'): { readFileSync(path: string, encoding: 'latin1'): string };
  getBuiltinModule?(id: 'node:os'): { availableParallelism(): number };
}

/** To read it takes 50 µs: not more often than this, ms. */
const lookMs = 200;

/** Answers how many tasks run or want to run for each processor; 0 where nobody says so. */
export function machineCrowd(nowMs: () => number): () => number {
  const { process } = globalThis as { readonly process?: Process };
  const fs = process?.getBuiltinModule?.('node:fs');
  const processors = process?.getBuiltinModule?.('node:os').availableParallelism() ?? 1;
  let lookedMs = Number.NEGATIVE_INFINITY;
  let crowd = 0;
  return () => {
    if (fs === undefined || nowMs() - lookedMs < lookMs) return crowd;
    lookedMs = nowMs();
    crowd = runningIn(fs) / processors;
    return crowd;
  };
}

/** From a text such as "9.20 7.62 6.80 12/319 18603": 12 of 319 tasks. */
function runningIn(fs: { readFileSync(path: string, encoding: 'latin1'): string }): number {
  try {
    return Number(/ (\d+)\//u.exec(fs.readFileSync('/proc/loadavg', 'latin1'))?.[1] ?? 0);
  } catch {
    return 0;
  }
}
