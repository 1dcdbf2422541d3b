/**
 * Group commit for a state machine whose entries need decisions (`../applying/logAhead.ts`).
 *
 * A leader decides on new entries only once it has applied its previous decision. Appending them
 * earlier would cost every server a write, and complete none of them sooner. So proposals wait here
 * in order, and then share one write with their decision.
 */
import type { Cancel, Clock } from '../time/clock.js';

export class GroupCommit {
  readonly #clock: Clock;
  readonly #waitMsMax: number;
  readonly #waiting: (() => void)[] = [];
  /** The index of the decision for which proposals wait, or 0. */
  #decisionIndex = 0;
  #cancelTimeout: Cancel | undefined;

  /** No proposal waits longer than `waitMsMax`, so that timeouts and admission control apply. */
  constructor(clock: Clock, waitMsMax: number) {
    this.#clock = clock;
    this.#waitMsMax = waitMsMax;
  }

  /** Whether a proposal must be passed to `hold`. */
  get isHolding(): boolean {
    return this.#decisionIndex > 0 || this.#waiting.length > 0;
  }

  hold(propose: () => void): void {
    this.#waiting.push(propose);
    this.#cancelTimeout ??= this.#clock.schedule(this.#waitMsMax, () => this.release());
  }

  onDecision(index: number): void {
    this.#decisionIndex = index;
  }

  onApplied(lastApplied: number): void {
    if (this.#decisionIndex === 0 || lastApplied < this.#decisionIndex) return;
    this.#decisionIndex = 0;
    // The responses to the applied entries leave before the leader works on the next ones.
    if (this.#waiting.length > 0) this.#clock.defer(() => this.#decisionIndex || this.release());
  }

  /** Runs the waiting proposals, and holds none until the next decision. */
  release(): void {
    this.#decisionIndex = 0;
    this.#cancelTimeout?.();
    this.#cancelTimeout = undefined;
    for (const propose of this.#waiting.splice(0)) propose();
  }
}
