/**
 * Tracks the input record that a map function is processing, so that a failure can be attributed to
 * it. If there is no current record, a failure is not attributed to any record.
 */
import type { ByteRange } from '../job/jobPlan.js';

/** Called whenever the current record changes. Receives undefined if there is none. */
export type RecordListener = (record: ByteRange | undefined) => void;

export class CurrentRecord {
  readonly #listener: RecordListener | undefined;
  #from = 0;
  #to = 0;
  #isActive = false;

  /** `listener` is called for every record, so it adds a per-record cost. */
  constructor(listener?: RecordListener) {
    this.#listener = listener;
  }

  get range(): ByteRange | undefined {
    return this.#isActive ? { from: this.#from, to: this.#to } : undefined;
  }

  /** Sets the record that is about to be passed to the map function. */
  set(from: number, to: number): void {
    this.#from = from;
    this.#to = to;
    this.#isActive = true;
    this.#listener?.({ from, to });
  }

  /** Stops attributing failures to the current record during unrelated work, such as spilling. */
  suspend(): void {
    if (!this.#isActive) return;
    this.#isActive = false;
    this.#listener?.(undefined);
  }

  /** Undoes `suspend`: failures are again attributed to the current record, if there is one. */
  resume(): void {
    if (this.#to > 0) this.set(this.#from, this.#to);
  }

  /** Marks the current record as finished. */
  clear(): void {
    this.suspend();
    this.#to = 0;
  }
}
