/**
 * Estimates the work of each script in a leader's log from that script's own latest runs, since
 * other commands say nothing about it. A new script counts as costly until it has proved cheap,
 * which takes one round trip.
 */
import type { Clock } from '../time/clock.js';

/** The work of a script that has not run yet, in ms. */
const assumedMs = 10;
/** The weight of the latest run in the moving average. */
const sampleShare = 1 / 4;
const scriptsMax = 1_024;
/** Maximum number of unapplied scripts, in case their cost jumps. */
const unappliedMax = 512;
/** A longer round trip than this raises that limit in proportion, or it would cap the rate. */
const roundTripMs = 50;

interface ScriptCost {
  ms: number;
  /** The number of unfinished entries with this script. */
  count: number;
}

export class ScriptCosts {
  readonly #costs = new Map<number, ScriptCost>();
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  #unappliedCount = 0;
  /** The shortest latency of a script since the log last had none, in ms. */
  #latencyMs = 0;

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
  }

  /** Returns the expected work of a script's unfinished entries, in ms. */
  backlogMsOf(scriptId: number): number {
    if (this.#unappliedCount >= unappliedMax * Math.max(1, this.#latencyMs / roundTripMs))
      return Infinity;
    const cost = this.#costs.get(scriptId);
    return cost === undefined ? 0 : cost.count * cost.ms;
  }

  /** Returns the callback for the entry's end. Its `workMs` is undefined if it did not run. */
  onAdmitted(scriptId: number): (workMs: number | undefined) => void {
    const cost = this.#costs.get(scriptId) ?? { ms: assumedMs, count: 0 };
    if (this.#costs.size === scriptsMax && !this.#costs.has(scriptId)) this.#costs.clear();
    this.#costs.set(scriptId, cost);
    cost.count++;
    const [isFirst, startMs] = [this.#unappliedCount++ === 0, this.#clock.monotonicMs()];
    return (workMs) => {
      cost.count--;
      this.#unappliedCount--;
      if (workMs !== undefined) cost.ms += sampleShare * (workMs - cost.ms);
      const ms = this.#clock.monotonicMs() - startMs;
      if (isFirst || ms < this.#latencyMs) this.#latencyMs = ms;
    };
  }
}
