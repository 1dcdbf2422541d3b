/** Writes to a cluster while something else happens to it, and says how fast at which time. */
import type { Load } from '../cluster/load.js';
import { openSetLoad } from './setLoad.js';

/** The load runs in slices of this length; between them it checks whether to stop. */
const sliceMs = 200;

/** Throughput and latency of the writes in an interval. */
export interface WriteStats {
  readonly perSecond: number;
  readonly p99Ms: number;
  /** The interval, in ms since the Unix epoch. */
  readonly fromMs: number;
  readonly toMs: number;
}

/** Keeps a cluster under write load during some other activity. */
export class SteadyWriter {
  readonly #load: Load;

  /** Keeps `outstanding` SETs of existing keys in flight to the leader at `port`. */
  static async open(port: number, outstanding: number, keys: number): Promise<SteadyWriter> {
    let sequence = 0;
    // The multiplier is coprime to powers of ten, so every key is visited.
    const nextKey = () => (++sequence * 7_919) % keys;
    return new SteadyWriter(await openSetLoad(port, outstanding, nextKey));
  }

  private constructor(load: Load) {
    this.#load = load;
  }

  /** Writes until `activity` settles. */
  async writeDuring(activity: Promise<unknown>): Promise<WriteStats> {
    let isOver = false;
    const markOver = () => {
      isOver = true;
    };
    const finished = activity.finally(markOver);
    finished.catch(() => {});
    const fromMs = epochMs();
    let [operations, seconds, p99Ms] = [0, 0, 0];
    do {
      const result = await this.#load.run({ ms: sliceMs });
      operations += result.operations;
      seconds += result.seconds;
      p99Ms = Math.max(p99Ms, result.p99Ms);
    } while (!isOver);
    await finished;
    return { perSecond: operations / seconds, p99Ms, fromMs, toMs: epochMs() };
  }

  close(): void {
    this.#load.close();
  }
}

/** Returns the current time on the clock of the servers' reports. */
export function epochMs(): number {
  return performance.timeOrigin + performance.now();
}
