/**
 * A priority queue ordered by expiry time. It is a binary min-heap whose members store their own
 * index, so any member can be removed immediately and no stale entries accumulate.
 */

/** A queue member. `expiresAt` is in ms; the queue maintains `heapIndex`. */
export interface Expiring {
  readonly expiresAt: number;
  place: number;
}

export class ExpiryQueue<T extends Expiring> {
  readonly #heap: T[] = [];

  get length(): number {
    return this.#heap.length;
  }

  get earliest(): T | undefined {
    return this.#heap[0];
  }

  add(member: T): void {
    this.#heap.push(member);
    this.#moveUp(member, this.#heap.length - 1);
  }

  /** Removes a member, which must be in the queue. */
  remove(member: T): void {
    const last = this.#heap.pop()!;
    if (last === member) return;
    if (last.expiresAt < member.expiresAt) this.#moveUp(last, member.place);
    else this.#moveDown(last, member.place);
  }

  /** Replaces a member with one that has the same expiry time. */
  replace(member: T, by: T): void {
    this.#put(by, member.place);
  }

  /** Moves `member` from index `from` towards the root until the heap is ordered. */
  #moveUp(member: T, from: number): void {
    let place = from;
    while (place > 0) {
      const above = (place - 1) >> 1;
      const parent = this.#heap[above]!;
      if (parent.expiresAt <= member.expiresAt) break;
      this.#put(parent, place);
      place = above;
    }
    this.#put(member, place);
  }

  /** Moves `member` from index `from` towards the leaves until the heap is ordered. */
  #moveDown(member: T, from: number): void {
    let place = from;
    for (;;) {
      const left = 2 * place + 1;
      const right = left + 1;
      const leftChild = this.#heap[left];
      if (leftChild === undefined) break;
      const rightChild = this.#heap[right];
      const isRight = rightChild !== undefined && rightChild.expiresAt < leftChild.expiresAt;
      const child = isRight ? rightChild : leftChild;
      if (child.expiresAt >= member.expiresAt) break;
      this.#put(child, place);
      place = isRight ? right : left;
    }
    this.#put(member, place);
  }

  #put(member: T, place: number): void {
    this.#heap[place] = member;
    member.place = place;
  }
}
