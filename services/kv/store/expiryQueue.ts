/**
 * A priority queue ordered by expiry time. It is a binary min-heap whose members store their own
 * index, so any member can be removed immediately and no stale entries accumulate.
 */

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
    this.#heap.push(member);
    this.#siftUp(member, this.#heap.length - 1);
  }

  /** Removes a member, which must be in the queue. */
  remove(member: T): void {
    const last = this.#heap.pop()!;
    if (last === member) return;
    if (last.expiresAt < member.expiresAt) this.#siftUp(last, member.heapIndex);
    else this.#siftDown(last, member.heapIndex);
  }

  /** Replaces a member with one that has the same expiry time. */
  replace(member: T, replacement: T): void {
    this.placeAt(replacement, member.heapIndex);
  }

  /** Moves `member` from index `from` towards the root until the heap is ordered. */
  #siftUp(member: T, from: number): void {
    let index = from;
    while (index > 0) {
      const parentIndex = (index - 1) >> 1;
      const parent = this.#heap[parentIndex]!;
      if (parent.expiresAt <= member.expiresAt) break;
      this.placeAt(parent, index);
      index = parentIndex;
    }
    this.placeAt(member, index);
  }

  /** Moves `member` from index `from` towards the leaves until the heap is ordered. */
  #siftDown(member: T, from: number): void {
    let index = from;
    for (;;) {
      const leftIndex = 2 * index + 1;
      const rightIndex = leftIndex + 1;
      const leftChild = this.#heap[leftIndex];
      if (leftChild === undefined) break;
      const rightChild = this.#heap[rightIndex];
      const isRightEarlier = rightChild !== undefined && rightChild.expiresAt < leftChild.expiresAt;
      const child = isRightEarlier ? rightChild : leftChild;
      if (child.expiresAt >= member.expiresAt) break;
      this.placeAt(child, index);
      index = isRightEarlier ? rightIndex : leftIndex;
    }
    this.placeAt(member, index);
  }

  placeAt(member: T, index: number): void {
    this.#heap[index] = member;
    member.heapIndex = index;
  }
}
