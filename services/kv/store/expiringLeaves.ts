/**
 * The leaves that have expiring keys, ordered by a lower bound on their earliest expiry. A bound is
 * made exact only when its leaf reaches the front of the queue, so overwriting a key is cheap.
 */
import { ExpiryQueue } from './expiryQueue.js';
import type { Leaf } from './leaf.js';
import { noExpiry } from './record.js';

export class ExpiringLeaves {
  readonly #queue = new ExpiryQueue<Leaf>();

  /** Whether a key may have expired by `now`, in ms. */
  mayBeDue(now: number): boolean {
    return (this.#queue.earliest?.expiresAt ?? noExpiry) <= now;
  }

  /** The leaf with the earliest expiry. */
  first(): Leaf | undefined {
    for (;;) {
      const leaf = this.#queue.earliest;
      if (leaf === undefined || leaf.isExpiryExact) return leaf;
      leaf.recomputeExpiry();
      this.update(leaf);
    }
  }

  /** Requeues a leaf whose earliest expiry may have changed. */
  update(leaf: Leaf): void {
    if (leaf.expiresAt === leaf.earliestExpiry) return;
    this.remove(leaf);
    leaf.expiresAt = leaf.earliestExpiry;
    if (leaf.expiresAt !== noExpiry) this.#queue.add(leaf);
  }

  remove(leaf: Leaf): void {
    if (leaf.expiresAt !== noExpiry) this.#queue.remove(leaf);
  }

  /** Replaces a leaf with its copy. Must be called before the copy is modified. */
  replace(leaf: Leaf, copy: Leaf): void {
    if (leaf.expiresAt !== noExpiry) this.#queue.replace(leaf, copy);
    copy.expiresAt = leaf.expiresAt;
  }
}
