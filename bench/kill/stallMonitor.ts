/** Measures event-loop stalls of this process, during which the load neither sends nor receives. */

const periodMs = 5;

export class StallMonitor {
  readonly #timer: NodeJS.Timeout;
  #lastTickMs = performance.now();
  #longestMs = 0;

  constructor() {
    this.#timer = setInterval(() => this.#tick(), periodMs);
  }

  /** Returns the longest stall since the previous call. */
  takeLongestMs(): number {
    const longestMs = this.#longestMs;
    this.#longestMs = 0;
    return longestMs;
  }

  stop(): void {
    clearInterval(this.#timer);
  }

  #tick(): void {
    const nowMs = performance.now();
    this.#longestMs = Math.max(this.#longestMs, nowMs - this.#lastTickMs - periodMs);
    this.#lastTickMs = nowMs;
  }
}
