/** The most memory that processes have had, as Linux counts it. */
import { readFileSync } from 'node:fs';

/** The kernel forgets a process's peak memory when it exits, so it must be sampled often. */
const sampleIntervalMs = 20;

/** Tracks the peak resident memory (VmHWM) of a process and its direct children. */
export class PeakMemoryMonitor {
  readonly #pid: number;
  /** Peak memory by process id. */
  readonly #peakBytes = new Map<number, number>();
  readonly #timer: NodeJS.Timeout;

  constructor(pid: number) {
    this.#pid = pid;
    this.#timer = setInterval(() => this.#sample(), sampleIntervalMs);
  }

  /**
   * Stops sampling. Returns the peak of the process and the highest peak of its children, in bytes.
   */
  stop(): { readonly own: number; readonly children: number } {
    clearInterval(this.#timer);
    const own = this.#peakBytes.get(this.#pid) ?? 0;
    this.#peakBytes.delete(this.#pid);
    return { own, children: Math.max(0, ...this.#peakBytes.values()) };
  }

  #sample(): void {
    for (const pid of [this.#pid, ...childrenOf(this.#pid)]) {
      const [, kilobytes] = /^VmHWM:\s*(\d+) kB/mu.exec(readProcFile(`/proc/${pid}/status`)) ?? [];
      if (kilobytes !== undefined) this.#peakBytes.set(pid, 1_024 * Number(kilobytes));
    }
  }
}

function childrenOf(pid: number): readonly number[] {
  return (readProcFile(`/proc/${pid}/task/${pid}/children`).match(/\d+/gu) ?? []).map(Number);
}

/** Returns an empty string if the process has exited. */
function readProcFile(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}
