/**
 * Detects violations of monotonic reads within a connection. Concurrent reads may see different
 * states: a long reply that backpressure defers comes from a newer state than the short ones behind
 * it.
 *
 * Each group has its own log, so only reads from the same group are compared.
 */

/** A read in its connection's queue. */
export interface SequencedRead {
  readonly sequence: number;
  /** Log index of the state that was read; 0 if pending or not applicable. */
  index: number;
  /** The group whose log `index` refers to. */
  logName: string | undefined;
  readonly next: SequencedRead | undefined;
}

export type ReadOrdering = 'inOrder' | 'older' | 'late';

/** High watermarks of the completed reads from one log. */
interface Watermarks {
  /** The highest sequence number and the highest log index. */
  sequence: number;
  index: number;
  /** The highest log index among the replies already written. */
  writtenIndex: number;
}

export class ReadOrder {
  #lastSequence = 0;
  readonly #watermarks = new Map<string | undefined, Watermarks>();

  nextSequence(): number {
    return ++this.#lastSequence;
  }

  onWritten({ logName, index }: SequencedRead): void {
    if (index === 0) return;
    const watermarks = this.#watermarksOf(logName);
    watermarks.writtenIndex = Math.max(watermarks.writtenIndex, index);
  }

  /**
   * Classifies a read that just completed. `older`: it saw an older state than an earlier read.
   * `late`: it completed out of order, so later reads may have seen older states. `head` is the
   * oldest request in the queue.
   */
  classify(read: SequencedRead, head: SequencedRead | undefined): ReadOrdering {
    const { sequence, index, logName } = read;
    if (index === 0) return 'inOrder';
    const watermarks = this.#watermarksOf(logName);
    const isInOrder = sequence > watermarks.sequence && index >= watermarks.index;
    watermarks.sequence = Math.max(watermarks.sequence, sequence);
    watermarks.index = Math.max(watermarks.index, index);
    if (isInOrder) return 'inOrder';
    let earlierIndexMax = watermarks.writtenIndex;
    for (let earlier = head; earlier !== undefined && earlier !== read; earlier = earlier.next) {
      if (earlier.logName === logName) earlierIndexMax = Math.max(earlierIndexMax, earlier.index);
    }
    return earlierIndexMax > index ? 'older' : 'late';
  }

  #watermarksOf(logName: string | undefined): Watermarks {
    const existing = this.#watermarks.get(logName);
    if (existing !== undefined) return existing;
    const watermarks = { sequence: 0, index: 0, writtenIndex: 0 };
    this.#watermarks.set(logName, watermarks);
    return watermarks;
  }
}
