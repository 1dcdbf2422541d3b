/**
 * Tracks the input record that a map function is processing, so that a failure can be attributed to
 * it. A failure while there is no current record is not blamed on any.
 */
import type { ByteRange } from '../job/jobPlan.js';

/** Called on each change, with undefined while there is no current record. */
export type NoteRecord = (record: ByteRange | undefined) => void;

export class RecordAtHand {
  readonly #note: NoteRecord | undefined;
  #from = 0;
  #to = 0;
  #isAtHand = false;

  /** `listener` is called for every record, so it adds a per-record cost. */
  constructor(note?: NoteRecord) {
    this.#note = note;
  }

  get range(): ByteRange | undefined {
    return this.#isAtHand ? { from: this.#from, to: this.#to } : undefined;
  }

  /** Sets the record that is about to be passed to the map function. */
  take(from: number, to: number): void {
    this.#from = from;
    this.#to = to;
    this.#isAtHand = true;
    this.#note?.({ from, to });
  }

  /** Suspends the current record during unrelated work, such as spilling. */
  putDown(): void {
    if (!this.#isAtHand) return;
    this.#isAtHand = false;
    this.#note?.(undefined);
  }

  /** Restores the suspended record, if any. */
  takeUp(): void {
    if (this.#to > 0) this.take(this.#from, this.#to);
  }

  /** Marks the current record as finished. */
  letGo(): void {
    this.putDown();
    this.#to = 0;
  }
}
