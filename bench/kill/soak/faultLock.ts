/**
 * A readers-writer lock for the faults of both clusters. An overload takes all processors, and so
 * does a deploy, whose leader migrates all instances while a server restarts. Beside a fault of the
 * other cluster, a leader would stall for lack of a processor.
 */
export class FaultLock {
  /** Whether each running or waiting piece of work is exclusive. */
  readonly #holders = new Map<Promise<void>, boolean>();

  /** Runs `work` after the earlier work that conflicts with it. Calls must not be nested. */
  hold(work: () => Promise<void>, isExclusive = false): Promise<void> {
    const conflicts = [...this.#holders.keys()].filter(
      (holder) => isExclusive || this.#holders.get(holder),
    );
    const holder = Promise.allSettled(conflicts).then(work);
    this.#holders.set(holder, isExclusive);
    return holder.finally(() => this.#holders.delete(holder));
  }
}
