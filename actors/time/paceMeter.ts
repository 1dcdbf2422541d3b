/**
 * Measures local slowness for the statechart, which has no clock: write latency, timer lateness and
 * CPU contention. Reports only significant changes, so a fast server gets no reports.
 *
 * Contention is measured separately because a mostly idle process is woken on time even on a busy
 * machine. Without it, a follower would not notice that a leader with megabytes to copy is starved
 * of CPU, and would start an election.
 */

export interface MeasuredPace {
  readonly syncMs: number;
  readonly pauseMs: number;
  readonly crowdMs: number;
}

/** Delays below this count as zero, in ms; any disk and any process has them occasionally. */
const quickMs = 10;
/** A peak takes effect at once, and decays by this fraction with each later sample. */
const forgotten = 1 / 8;
/** Cap on a single pause, in ms. One long pause says little about the next. */
const pauseMsMax = 400;
/** Runnable tasks per processor that are normal when servers and clients share a machine. */
const crowdMin = 3;
/** Estimated scheduling delay for each runnable task above the normal load, in ms. */
const crowdedMs = 150;
/** Number of consecutive samples that must show contention, to ignore brief spikes. */
const looks = 3;
/** A value is reported again once it differs from the last report by this factor. */
const changeMin = 1.25;

export class PaceMeter {
  readonly #tell: (pace: MeasuredPace) => void;
  readonly #crowd: () => number;
  readonly #crowds: number[] = [];
  #syncMs = 0;
  #pauseMs = 0;
  #told: MeasuredPace = { syncMs: 0, pauseMs: 0, crowdMs: 0 };

  /** `sampleCpuLoad` returns the number of runnable tasks per processor. */
  constructor(tell: (pace: MeasuredPace) => void, crowd = () => 0) {
    this.#tell = tell;
    this.#crowd = crowd;
  }

  /** Decaying maximum of recent write latencies, in ms. */
  get syncMs(): number {
    return this.#syncMs;
  }

  /** Records that a write took `ms` to become durable. */
  synced(ms: number): void {
    this.#syncMs = Math.max(ms, this.#syncMs * (1 - forgotten));
    if (this.#syncMs >= quickMs || this.#told.syncMs > 0) this.#compare();
  }

  /** Records that a timer fired `lateMs` late, and samples the CPU load. */
  woke(lateMs: number): void {
    const left = this.#pauseMs * (1 - forgotten);
    this.#pauseMs = Math.max(Math.min(pauseMsMax, lateMs), left);
    if (this.#crowds.push(this.#crowd()) > looks) this.#crowds.shift();
    const { pauseMs, crowdMs } = this.#told;
    if (Math.max(this.#pauseMs, this.#crowdMs) >= quickMs || pauseMs + crowdMs > 0) this.#compare();
  }

  get #crowdMs(): number {
    if (this.#crowds.length < looks) return 0;
    return Math.max(0, Math.min(...this.#crowds) - crowdMin) * crowdedMs;
  }

  #compare(): void {
    const pace = {
      syncMs: notable(this.#syncMs),
      pauseMs: notable(this.#pauseMs),
      crowdMs: notable(this.#crowdMs),
    };
    const told = this.#told;
    const names = ['syncMs', 'pauseMs', 'crowdMs'] as const;
    if (!names.some((name) => hasChanged(pace[name], told[name]))) return;
    this.#told = pace;
    this.#tell(pace);
  }
}

function notable(ms: number): number {
  return ms < quickMs ? 0 : Math.round(ms);
}

function hasChanged(ms: number, toldMs: number): boolean {
  return ms > toldMs * changeMin || ms * changeMin < toldMs;
}
