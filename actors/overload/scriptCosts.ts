/**
 * Estimates the work of each script in a leader's log from that script's own latest runs, since
 * other commands say nothing about it. A new script counts as costly until it has proved cheap,
 * which takes one round trip.
 */

/** The work of a script that has not run yet, in ms. */
const assumedMs = 10;
/** The weight of the latest run in the moving average. */
const sampleShare = 1 / 4;
const scriptsMax = 1_024;

export interface ScriptCost {
  ms: number;
  /** The number of unfinished entries with this script. */
  count: number;
}

export class ScriptCosts {
  readonly #costs = new Map<number, ScriptCost>();

  /** Returns the expected work of a script's unfinished entries, in ms. */
  backlogMsOf(scriptId: number): number {
    const cost = this.#costs.get(scriptId);
    return cost === undefined ? 0 : cost.count * cost.ms;
  }

  onAdmitted(scriptId: number): ScriptCost {
    let cost = this.#costs.get(scriptId);
    if (cost === undefined) {
      if (this.#costs.size === scriptsMax) this.#costs.clear();
      cost = { ms: assumedMs, count: 0 };
      this.#costs.set(scriptId, cost);
    }
    cost.count++;
    return cost;
  }

  /** `workMs` is undefined if the entry did not run. */
  onFinished(cost: ScriptCost, workMs: number | undefined): void {
    cost.count--;
    if (workMs !== undefined) cost.ms += sampleShare * (workMs - cost.ms);
  }
}
