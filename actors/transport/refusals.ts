/**
 * Deduplicates connection errors. An unreachable server is redialed every second, but the operator
 * needs to see each problem only once.
 */

/** Prefix for a rejection reason that is quoted from the peer. */
export const refusesUs = 'it refuses us: ';

const reasonsMax = 8;
const othersMax = 256;

/** Reports each distinct error once per peer. */
export class Refusals {
  readonly #say: (other: string, reason: string) => void;
  readonly #said = new Map<string, Set<string>>();

  constructor(say: (other: string, reason: string) => void) {
    this.#say = say;
  }

  /**
   * Reports `reason` unless it was already reported for `peer` since the last `forget`. To prevent
   * log flooding, reports at most 8 reasons per peer; the latest 256 peers are tracked. A reason
   * quoted from the peer counts as equal to the same local reason.
   */
  add(other: string, reason: string): void {
    const reasons = this.#said.get(other) ?? new Set();
    const what = reason.startsWith(refusesUs) ? reason.slice(refusesUs.length) : reason;
    if (reasons.has(what) || reasons.size >= reasonsMax) return;
    reasons.add(what);
    if (reasons.size === 1) this.#keep(other, reasons);
    this.#say(other, reason);
  }

  /** Clears the history of a peer that works again, so that its next error is reported. */
  forget(other: string): void {
    this.#said.delete(other);
  }

  #keep(other: string, reasons: Set<string>): void {
    if (this.#said.size >= othersMax) this.#said.delete(this.#said.keys().next().value!);
    this.#said.set(other, reasons);
  }
}
