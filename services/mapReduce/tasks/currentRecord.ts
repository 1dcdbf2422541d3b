/**
 * Which record of its piece a map is at, so that it can be said where it came to nothing. What goes
 * wrong while none is at hand is no record's fault.
 */
import type { ByteRange } from '../job/jobPlan.js';

/** Is told of each change; undefined while no record is at hand. */
export type NoteRecord = (record: ByteRange | undefined) => void;

export class RecordAtHand {
  readonly #note: NoteRecord | undefined;
  #from = 0;
  #to = 0;
  #isAtHand = false;

  /** With `note`, each record costs as much as noting it. */
  constructor(note?: NoteRecord) {
    this.#note = note;
  }

  get range(): ByteRange | undefined {
    return this.#isAtHand ? { from: this.#from, to: this.#to } : undefined;
  }

  /** This one is handed out next. */
  take(from: number, to: number): void {
    this.#from = from;
    this.#to = to;
    this.#isAtHand = true;
    this.#note?.({ from, to });
  }

  /** Something else is done meanwhile. */
  putDown(): void {
    if (!this.#isAtHand) return;
    this.#isAtHand = false;
    this.#note?.(undefined);
  }

  /** Goes on with what was put down, if something was. */
  takeUp(): void {
    if (this.#to > 0) this.take(this.#from, this.#to);
  }

  /** It is done with. */
  letGo(): void {
    this.putDown();
    this.#to = 0;
  }
}
