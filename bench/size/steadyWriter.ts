/** Writes to a cluster while something else happens to it, and says how fast at which time. */
import type { Load } from '../cluster/load.js';
import { openSetLoad } from './setLoad.js';

/** The load runs in slices of this length; between them it checks whether to stop. */
const sliceMs = 200;

/** Throughput and latency of the writes in an interval. */
export interface Written {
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
    let turn = 0;
    // The multiplier is coprime to powers of ten, so every key is visited.
    const nextKey = () => (++turn * 7_919) % keys;
    return new SteadyWriter(await openSetLoad(port, outstanding, nextKey));
  }

  private constructor(load: Load) {
    this.#load = load;
  }

  /** Writes until `activity` settles. */
  async writeDuring(happening: Promise<unknown>): Promise<Written> {
    let isOver = false;
    const end = () => {
      isOver = true;
    };
    const over = happening.finally(end);
    over.catch(() => {});
    const fromMs = epochMs();
    let [operations, seconds, p99Ms] = [0, 0, 0];
    do {
      const drive = await this.#load.drive({ ms: sliceMs });
      operations += drive.operations;
      seconds += drive.seconds;
      p99Ms = Math.max(p99Ms, drive.p99Ms);
    } while (!isOver);
    await over;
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
