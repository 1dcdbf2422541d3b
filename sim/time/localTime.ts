/**
 * The clocks of one host: a monotonic clock that can drift, and a wall clock that can also jump.
 */
import type { VirtualClock } from './virtualClock.js';

/** The wall clock at the start of every run: 2020-01-01. */
const epochMs = 1_577_836_800_000;

/** An active clock fault. `amount` returns its current size: ms for a jump, percent for drift. */
interface Wrong {
  readonly by: () => number;
  readonly mattered: () => void;
}

export class LocalTime {
  readonly #clock: VirtualClock;
  /** Local ms per virtual ms. */
  #rate = 1;
  /** The virtual and the local time of the last rate change, in ms. */
  #fromMs = 0;
  #localMs = 0;
  readonly #drifts = new Set<Wrong>();
  readonly #jumps = new Set<Wrong>();

  constructor(clock: VirtualClock) {
    this.#clock = clock;
  }

  get monotonicMs(): number {
    return this.#localMs + (this.#clock.nowMs - this.#fromMs) * this.#rate;
  }

  get wallMs(): number {
    let ms = epochMs + Math.floor(this.monotonicMs);
    for (const { by, mattered } of this.#jumps) {
      const jumpMs = by();
      ms += jumpMs;
      if (jumpMs !== 0) mattered();
    }
    return ms;
  }

  /** Shifts the wall clock by `ms`. Returns a function that undoes the shift. */
  jump(ms: number, mattered: () => void): () => void {
    return this.#setWall({ by: () => ms, mattered });
  }

  /** Alternately shifts the wall clock by `ms` and back, every `everyMs`. */
  strobe(ms: number, everyMs: number, mattered: () => void): () => void {
    const fromMs = this.#clock.nowMs;
    const isAhead = () => Math.floor((this.#clock.nowMs - fromMs) / everyMs) % 2 === 0;
    return this.#setWall({ by: () => (isAhead() ? ms : 0), mattered });
  }

  /** Speeds the clock up by `percent`, or slows it down if negative. Returns the undo function. */
  drift(percent: number, mattered: () => void): () => void {
    const drift = { by: () => percent, mattered };
    this.#drifts.add(drift);
    this.#changeRate();
    return () => {
      this.#drifts.delete(drift);
      this.#changeRate();
    };
  }

  /**
   * Converts a local duration to virtual ms. Rounds up to 1/1,024 ms, so that a timer for a tiny
   * remainder still advances the clock.
   */
  virtual(ms: number): number {
    for (const { by, mattered } of this.#drifts) if (by() !== 0) mattered();
    return Math.ceil((ms / this.#rate) * 1_024) / 1_024;
  }

  #changeRate(): void {
    this.#localMs = this.monotonicMs;
    this.#fromMs = this.#clock.nowMs;
    this.#rate = 1;
    for (const { by } of this.#drifts) this.#rate *= 1 + by() / 100;
  }

  #setWall(jump: Wrong): () => void {
    this.#jumps.add(jump);
    return () => this.#jumps.delete(jump);
  }
}
