/**
 * The leaves that have expiring keys, ordered by a lower bound on their earliest expiry. A bound is
 * made exact only when its leaf reaches the front of the queue, so overwriting a key is cheap.
 */
import { ExpiryQueue } from './expiryQueue.js';
import type { Leaf } from './leaf.js';
import { never } from './record.js';

export class ExpiringLeaves {
  readonly #queue = new ExpiryQueue<Leaf>();

  /** Whether a key may have expired by `now`, in ms. */
  mayBeDue(now: number): boolean {
    return (this.#queue.earliest?.expiresAt ?? never) <= now;
  }

  /** The leaf with the earliest expiry. */
  first(): Leaf | undefined {
    for (;;) {
      const leaf = this.#queue.earliest;
      if (leaf === undefined || leaf.isExact) return leaf;
      leaf.settle();
      this.note(leaf);
    }
  }

  /** Requeues a leaf whose earliest expiry may have changed. */
  note(leaf: Leaf): void {
    if (leaf.expiresAt === leaf.earliest) return;
    this.remove(leaf);
    leaf.expiresAt = leaf.earliest;
    if (leaf.expiresAt !== never) this.#queue.add(leaf);
  }

  remove(leaf: Leaf): void {
    if (leaf.expiresAt !== never) this.#queue.remove(leaf);
  }

  /** Replaces a leaf with its copy. Must be called before the copy is modified. */
  replace(leaf: Leaf, by: Leaf): void {
    if (leaf.expiresAt !== never) this.#queue.replace(leaf, by);
    by.expiresAt = leaf.expiresAt;
  }
}
