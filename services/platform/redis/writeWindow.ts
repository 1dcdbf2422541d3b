/**
 * Makes connections take turns: a congestion window for the logged commands of one connection.
 *
 * Submitted commands are served in order, so another connection's write waits for all of them. The
 * window admits about as much work as a leader keeps in its log. The rest of a bulk load waits in
 * its own pipeline, where it delays no other connection.
 *
 * Some commands serve as probes. If this process's state machines did more than the allowed work
 * while a probe was in flight, the window shrinks in proportion. Every connection's work counts,
 * so concurrent bulk loads share the allowance. Waiting for a disk or the network is no work, and
 * never shrinks the window.
 *
 * Limits: a window learns from replies, so the first costly commands after a pipeline of cheap ones
 * pass together. The work of a group on other processes is not measured; it only slows the growth.
 */

/** The work that may be ahead of a command, in ms. */
const allowedMsMin = 200;
/**
 * The allowance is at least this many round trips. With several groups, a slot has only one entry
 * in flight, so short entries would leave a distant leader idle.
 */
const allowedRoundTrips = 8;
/** The factor by which a window can grow in one round trip. */
const growthMax = 8;
/** Every size is a multiple of this, so the command that fills a window is a probe. */
const probeInterval = 8;
export const windowSizeMin = 16;

export interface WorkClock {
  monotonicMs(): number;
  /** Returns the total time that this process's state machines have worked, in ms. */
  workMs(): number;
}

export interface Probe {
  /** The number of commands that were in flight, including the probe. */
  readonly depth: number;
  readonly atMs: number;
  readonly workMs: number;
}

export class WriteWindow {
  readonly #clock: WorkClock;
  #size: number;
  #inFlightCount = 0;
  /** The shortest latency, less work, of a command that found the window empty, in ms. */
  #roundTripMs: number | undefined;

  constructor(clock: WorkClock, initialSize: number) {
    this.#clock = clock;
    this.#size = initialSize;
  }

  get isOpen(): boolean {
    return this.#inFlightCount < this.#size;
  }

  /** Counts a command. The caller passes the result to `onOutcome`. */
  onSubmit(): Probe | undefined {
    const depth = ++this.#inFlightCount;
    if (depth > 1 && depth % probeInterval !== 0) return undefined;
    return { depth, atMs: this.#clock.monotonicMs(), workMs: this.#clock.workMs() };
  }

  onOutcome(probe: Probe | undefined, isDone: boolean): void {
    this.#inFlightCount--;
    // During an outage, a pipeline would otherwise wait for one timeout for each window.
    if (!isDone) this.#size = Number.POSITIVE_INFINITY;
    else if (probe !== undefined) this.#resize(probe);
  }

  #resize(probe: Probe): void {
    const { depth } = probe;
    const latencyMs = this.#clock.monotonicMs() - probe.atMs;
    // The total falls when a group leaves this process.
    const workedMs = Math.max(0, this.#clock.workMs() - probe.workMs);
    if (depth === 1) {
      this.#roundTripMs = Math.min(this.#roundTripMs ?? latencyMs, latencyMs - workedMs);
      return;
    }
    const allowedMs = Math.max(allowedMsMin, allowedRoundTrips * (this.#roundTripMs ?? 0));
    if (workedMs > allowedMs) this.#size = roundUp((depth * allowedMs) / workedMs);
    else {
      // Growth follows the latency, because a follower may get a result before it does the work.
      const fittingCount = depth * Math.min(growthMax, allowedMs / latencyMs);
      this.#size = Math.max(this.#size, depth + probeInterval, roundUp(fittingCount));
    }
  }
}

function roundUp(size: number): number {
  return Math.max(windowSizeMin, probeInterval * Math.ceil(size / probeInterval));
}
