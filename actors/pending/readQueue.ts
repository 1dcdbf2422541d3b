/**
 * Batches linearizable reads at the leader. Reads that arrive during one round of confirming
 * leadership share the next round. A confirmed read then waits until its read index is applied (§8,
 * thesis §6.4).
 */

/** Called with undefined when the local state may be read, or with the reason for a rejection. */
export type ReadCallback = (rejection: string | undefined) => void;

interface ConfirmedBatch {
  readonly batchId: number;
  readonly readIndex: number;
  readonly reads: readonly ReadCallback[];
}

export class ReadQueue {
  /** Set by the protocol trace: receives the id of each batch that is about to be served. */
  onReady: ((batchId: number) => void) | undefined;
  #queuedReads: ReadCallback[] = [];
  #inFlightReads: ReadCallback[] | undefined;
  #confirmedBatches: ConfirmedBatch[] = [];
  #lastBatchId = 0;

  add(read: ReadCallback): void {
    this.#queuedReads.push(read);
  }

  /**
   * Starts a batch of reads and returns its id. Does nothing if a batch is already in flight or no
   * reads are queued.
   */
  nextBatch(): number | undefined {
    if (this.#inFlightReads !== undefined || this.#queuedReads.length === 0) return undefined;
    this.#inFlightReads = this.#queuedReads;
    this.#queuedReads = [];
    return ++this.#lastBatchId;
  }

  confirm(batchId: number, readIndex: number): void {
    if (batchId !== this.#lastBatchId || this.#inFlightReads === undefined) return;
    this.#confirmedBatches.push({ batchId, readIndex, reads: this.#inFlightReads });
    this.#inFlightReads = undefined;
  }

  /** Removes and returns the confirmed reads whose read index is at most `lastApplied`. */
  takeReady(lastApplied: number): readonly ReadCallback[] {
    if (this.#confirmedBatches.length === 0 || this.#confirmedBatches[0]!.readIndex > lastApplied)
      return [];
    const readyBatches = this.#confirmedBatches.filter((batch) => batch.readIndex <= lastApplied);
    this.#confirmedBatches = this.#confirmedBatches.filter(
      (batch) => batch.readIndex > lastApplied,
    );
    if (this.onReady !== undefined) for (const { batchId } of readyBatches) this.onReady(batchId);
    // One batch is the usual case, and `flatMap` is slow enough to show in the profile of reads.
    if (readyBatches.length === 1) return readyBatches[0]!.reads;
    return readyBatches.flatMap((batch) => batch.reads);
  }

  /**
   * Fails the pending reads when the server loses leadership or stops. The failed reads are safe to
   * retry. A confirmed read is kept if its read index is at most `commitIndex`, since committed
   * entries will still be applied.
   */
  rejectPending(reason: string, commitIndex = 0): void {
    const uncommittedBatches = this.#confirmedBatches.filter(
      (batch) => batch.readIndex > commitIndex,
    );
    const confirmedReads = uncommittedBatches.flatMap((batch) => batch.reads);
    const rejectedReads = [...confirmedReads, ...(this.#inFlightReads ?? []), ...this.#queuedReads];
    this.#confirmedBatches = this.#confirmedBatches.filter(
      (batch) => batch.readIndex <= commitIndex,
    );
    this.#inFlightReads = undefined;
    this.#queuedReads = [];
    for (const read of rejectedReads) read(reason);
  }
}
