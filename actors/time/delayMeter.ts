/**
 * Measures write latency, timer lateness and CPU contention, and reports them to the statechart,
 * which has no clock. Only significant changes are reported, so a fast server gets no reports.
 *
 * Contention is measured separately because the timers of a mostly idle process fire almost on
 * time, even on a busy machine. Without this measurement, a follower would start an election when
 * the leader is merely starved of CPU while it copies megabytes of data.
 */
import { minOf } from '../../machines/basics/arrays.js';

export interface MeasuredDelays {
  readonly syncMs: number;
  readonly pauseMs: number;
  readonly crowdMs: number;
}

/** Delays below this many ms count as zero, since every disk and process has them occasionally. */
const negligibleDelayMs = 10;
/** Fraction by which a recorded peak delay decays per sample. A new peak takes effect at once. */
const decayRate = 1 / 8;
/** Process pauses are capped at this many ms, because one long pause does not predict another. */
const pauseMsMax = 400;
/**
 * A longer pause is an outage. No timeout would cover another one, so it must not delay later
 * failovers. It counts only until the next timer, while the server reads what it has missed.
 */
export const outageMs = 1_000;
/** Runnable tasks per processor that are normal when servers and clients share a machine. */
const normalCpuLoad = 3;
/** Estimated scheduling delay for each runnable task above the normal load, in ms. */
const delayPerTaskMs = 150;
/** Number of consecutive samples that must show contention, to ignore brief spikes. */
const loadSampleCount = 3;
/** A delay is reported again once it differs from its last reported value by this factor. */
const changeFactorMin = 1.25;

export class DelayMeter {
  readonly #onChange: (delays: MeasuredDelays) => void;
  readonly #sampleCpuLoad: () => number;
  readonly #loadSamples: number[] = [];
  #syncMs = 0;
  #pauseMs = 0;
  #isAfterOutage = false;
  #lastReported: MeasuredDelays = { syncMs: 0, pauseMs: 0, crowdMs: 0 };

  /** `sampleCpuLoad` returns the number of runnable tasks per processor. */
  constructor(onChange: (delays: MeasuredDelays) => void, sampleCpuLoad = () => 0) {
    this.#onChange = onChange;
    this.#sampleCpuLoad = sampleCpuLoad;
  }

  /** The peak of recent write latencies, in ms. Each faster write lowers it a little. */
  get syncMs(): number {
    return this.#syncMs;
  }

  recordSync(ms: number): void {
    this.#syncMs = Math.max(ms, this.#syncMs * (1 - decayRate));
    if (this.#syncMs >= negligibleDelayMs || this.#lastReported.syncMs > 0) this.#reportIfChanged();
  }

  /** Records that a timer fired `lateMs` late, and samples the CPU load. */
  recordTimerDelay(lateMs: number): void {
    const decayedMs = this.#isAfterOutage ? 0 : this.#pauseMs * (1 - decayRate);
    this.#isAfterOutage = lateMs > outageMs;
    this.#pauseMs = Math.max(Math.min(pauseMsMax, lateMs), decayedMs);
    if (this.#loadSamples.push(this.#sampleCpuLoad()) > loadSampleCount) this.#loadSamples.shift();
    const { pauseMs, crowdMs } = this.#lastReported;
    if (Math.max(this.#pauseMs, this.#contentionMs) >= negligibleDelayMs || pauseMs + crowdMs > 0)
      this.#reportIfChanged();
  }

  get #contentionMs(): number {
    if (this.#loadSamples.length < loadSampleCount) return 0;
    return Math.max(0, minOf(this.#loadSamples) - normalCpuLoad) * delayPerTaskMs;
  }

  #reportIfChanged(): void {
    const delays = {
      syncMs: roundDelay(this.#syncMs),
      pauseMs: roundDelay(this.#pauseMs),
      crowdMs: roundDelay(this.#contentionMs),
    };
    const lastReported = this.#lastReported;
    const delayNames = ['syncMs', 'pauseMs', 'crowdMs'] as const;
    if (!delayNames.some((name) => hasChanged(delays[name], lastReported[name]))) return;
    this.#lastReported = delays;
    this.#onChange(delays);
  }
}

function roundDelay(ms: number): number {
  return ms < negligibleDelayMs ? 0 : Math.round(ms);
}

function hasChanged(ms: number, reportedMs: number): boolean {
  return ms > reportedMs * changeFactorMin || ms * changeFactorMin < reportedMs;
}
