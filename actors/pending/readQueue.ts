/**
 * Batches linearizable reads at the leader. Reads that arrive during a confirmation round share the
 * next round. A confirmed read then waits until its read index is applied (§8, thesis §6.4).
 */

/** Called with undefined when the local state may be read, or otherwise with the reason why not. */
export type ReadDone = (refusal: string | undefined) => void;

interface Confirmed {
  readonly readIndex: number;
  readonly reads: readonly ReadDone[];
}

export class ReadQueue {
  #gathering: ReadDone[] = [];
  #asking: ReadDone[] | undefined;
  #confirmed: Confirmed[] = [];
  #batch = 0;

  add(read: ReadDone): void {
    this.#gathering.push(read);
  }

  /** Starts the next batch and returns its id, unless one is in flight or no reads are queued. */
  nextBatch(): number | undefined {
    if (this.#asking !== undefined || this.#gathering.length === 0) return undefined;
    this.#asking = this.#gathering;
    this.#gathering = [];
    return ++this.#batch;
  }

  confirmed(batch: number, readIndex: number): void {
    if (batch !== this.#batch || this.#asking === undefined) return;
    this.#confirmed.push({ readIndex, reads: this.#asking });
    this.#asking = undefined;
  }

  /** Removes and returns the confirmed reads whose read index is at most `lastApplied`. */
  takeReady(lastApplied: number): readonly ReadDone[] {
    if (this.#confirmed.length === 0 || this.#confirmed[0]!.readIndex > lastApplied) return [];
    const ready = this.#confirmed.filter((c) => c.readIndex <= lastApplied);
    this.#confirmed = this.#confirmed.filter((c) => c.readIndex > lastApplied);
    return ready.flatMap((c) => c.reads);
  }

  /**
   * Fails the pending reads when the server loses leadership or stops; they are safe to retry.
   * Confirmed reads with a read index up to `commitIndex` are kept, since it will be applied.
   */
  refuse(reason: string, commitIndex = 0): void {
    const hopeless = this.#confirmed.filter((c) => c.readIndex > commitIndex);
    const refused = [
      ...hopeless.flatMap((c) => c.reads),
      ...(this.#asking ?? []),
      ...this.#gathering,
    ];
    this.#confirmed = this.#confirmed.filter((c) => c.readIndex <= commitIndex);
    this.#asking = undefined;
    this.#gathering = [];
    for (const read of refused) read(reason);
  }
}
