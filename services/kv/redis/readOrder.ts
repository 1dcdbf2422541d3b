/**
 * Detects violations of monotonic reads within a connection. Concurrent reads may see different
 * states: a long reply that backpressure defers comes from a newer state than the short ones behind
 * it.
 *
 * Each group has its own log, so only reads from the same group are compared.
 */

/** A read in its connection's queue. */
export interface PlacedRead {
  readonly place: number;
  /** Log index of the state that was read; 0 if pending or not applicable. */
  index: number;
  /** The group whose log `index` refers to. */
  log: string | undefined;
  readonly next: PlacedRead | undefined;
}

export type ReadPlace = 'inOrder' | 'older' | 'late';

/** High watermarks of the completed reads from one log. */
interface Marks {
  /** The highest sequence number and the highest log index. */
  place: number;
  index: number;
  /** The highest log index among the replies already written. */
  writtenIndex: number;
}

export class ReadOrder {
  #lastPlace = 0;
  readonly #marks = new Map<string | undefined, Marks>();

  nextPlace(): number {
    return ++this.#lastPlace;
  }

  written({ log, index }: PlacedRead): void {
    if (index === 0) return;
    const marks = this.#marksOf(log);
    marks.writtenIndex = Math.max(marks.writtenIndex, index);
  }

  /**
   * Classifies a read that just completed. `older`: it saw an older state than an earlier read.
   * `late`: it completed out of order, so later reads may have seen older states. `head` is the
   * oldest request in the queue.
   */
  place(read: PlacedRead, head: PlacedRead | undefined): ReadPlace {
    const { place, index, log } = read;
    if (index === 0) return 'inOrder';
    const marks = this.#marksOf(log);
    const isInOrder = place > marks.place && index >= marks.index;
    marks.place = Math.max(marks.place, place);
    marks.index = Math.max(marks.index, index);
    if (isInOrder) return 'inOrder';
    let beforeIndex = marks.writtenIndex;
    for (let before = head; before !== undefined && before !== read; before = before.next) {
      if (before.log === log) beforeIndex = Math.max(beforeIndex, before.index);
    }
    return beforeIndex > index ? 'older' : 'late';
  }

  #marksOf(log: string | undefined): Marks {
    const known = this.#marks.get(log);
    if (known !== undefined) return known;
    const marks = { place: 0, index: 0, writtenIndex: 0 };
    this.#marks.set(log, marks);
    return marks;
  }
}
