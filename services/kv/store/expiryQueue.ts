/**
 * A priority queue ordered by expiry time. It is a binary min-heap whose members store their own
 * index, so any member can be removed immediately and no stale entries accumulate.
 */
import { placeInHeap } from '../../../actors/basics/binaryHeap.js';

/** A queue member. `expiresAt` is in ms; the queue maintains `heapIndex`. */
export interface Expiring {
  readonly expiresAt: number;
  heapIndex: number;
}

export class ExpiryQueue<T extends Expiring> {
  readonly #heap: T[] = [];

  get length(): number {
    return this.#heap.length;
  }

  get earliest(): T | undefined {
    return this.#heap[0];
  }

  /** Counts the members that have expired by `now`, but stops at `countMax`. */
  countExpired(now: number, countMax: number, index = 0): number {
    const member = this.#heap[index];
    if (countMax <= 0 || member === undefined || member.expiresAt > now) return 0;
    const count = 1 + this.countExpired(now, countMax - 1, 2 * index + 1);
    return count + this.countExpired(now, countMax - count, 2 * index + 2);
  }

  add(member: T): void {
    placeInHeap(this.#heap, this.#heap.length, member, isBefore, setIndex);
  }

  /** Removes a member, which must be in the queue. */
  remove(member: T): void {
    const last = this.#heap.pop()!;
    if (last !== member) placeInHeap(this.#heap, member.heapIndex, last, isBefore, setIndex);
  }

  /** Replaces a member with one that has the same expiry time. */
  replace(member: T, replacement: T): void {
    this.#heap[member.heapIndex] = replacement;
    replacement.heapIndex = member.heapIndex;
  }
}

const isBefore = (a: Expiring, b: Expiring): boolean => a.expiresAt < b.expiresAt;

const setIndex = (member: Expiring, index: number): void => {
  member.heapIndex = index;
};
