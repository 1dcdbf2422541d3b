/**
 * A queue in which keys take turns (round robin), and the items of one key keep their order. Each
 * operation takes constant time, and a key without items takes no memory.
 */
export class FairQueue<T> {
  readonly #keys = new Map<T, unknown>();
  readonly #queues = new Map<unknown, LinkedSet<T>>();
  /** The queues of the keys that are not blocked, in the order of their turns. */
  readonly #turns = new LinkedSet<LinkedSet<T>>();
  readonly #isBlocked: (key: unknown) => boolean;

  /** Call `update` whenever the result of `isBlocked` changes for a key. */
  constructor(isBlocked: (key: unknown) => boolean = () => false) {
    this.#isBlocked = isBlocked;
  }

  get size(): number {
    return this.#keys.size;
  }

  /** Whether the key of some item is not blocked. */
  get hasReady(): boolean {
    return this.#turns.size > 0;
  }

  has(item: T): boolean {
    return this.#keys.has(item);
  }

  isReady(item: T): boolean {
    return this.has(item) && !this.#isBlocked(this.#keys.get(item));
  }

  add(item: T, key: unknown): this {
    if (this.has(item) && this.#keys.get(item) !== key) this.delete(item);
    this.#keys.set(item, key);
    if (!this.#queues.has(key)) this.#queues.set(key, new LinkedSet());
    this.#queues.get(key)!.add(item);
    this.update(key);
    return this;
  }

  /** Removes an item. With `endsTurn`, its key goes behind all others. */
  delete(item: T, endsTurn = false): boolean {
    const key = this.#keys.get(item);
    if (!this.#keys.delete(item)) return false;
    const queue = this.#queues.get(key)!;
    queue.delete(item);
    if (endsTurn || queue.size === 0) this.#turns.delete(queue);
    if (queue.size === 0) this.#queues.delete(key);
    else this.update(key);
    return true;
  }

  update(key: unknown): void {
    const queue = this.#queues.get(key);
    if (queue === undefined) return;
    if (this.#isBlocked(key)) this.#turns.delete(queue);
    else this.#turns.add(queue);
  }

  /** Yields each item once, unless its key is blocked. The caller may remove items meanwhile. */
  *values(): Generator<T, undefined> {
    const cursors = new Map<LinkedSet<T>, Iterator<T>>();
    let round: Iterable<LinkedSet<T>> = this.#turns.values();
    do {
      const unfinished = new Set<LinkedSet<T>>();
      for (const queue of round) {
        if (!cursors.has(queue)) cursors.set(queue, queue.values());
        const next = cursors.get(queue)!.next();
        if (next.done || !this.#turns.has(queue)) continue;
        unfinished.add(queue);
        yield next.value;
      }
      if (unfinished.size === 0) return;
      round = unfinished;
    } while (this.hasReady);
  }
}

interface Link<T> {
  readonly item: T;
  previous: Link<T> | undefined;
  next: Link<T> | undefined;
}

/** Like a `Set`, whose first item V8 finds only by passing over those that were deleted. */
class LinkedSet<T> {
  readonly #links = new Map<T, Link<T>>();
  readonly #head: Link<T> = { item: undefined as T, previous: undefined, next: undefined };
  #tail = this.#head;

  get size(): number {
    return this.#links.size;
  }

  has(item: T): boolean {
    return this.#links.has(item);
  }

  add(item: T): void {
    if (this.has(item)) return;
    const link: Link<T> = { item, previous: this.#tail, next: undefined };
    this.#tail.next = link;
    this.#tail = link;
    this.#links.set(item, link);
  }

  delete(item: T): void {
    const link = this.#links.get(item);
    if (link === undefined) return;
    this.#links.delete(item);
    link.previous!.next = link.next;
    if (link.next === undefined) this.#tail = link.previous!;
    else link.next.previous = link.previous;
  }

  *values(): Generator<T> {
    for (let link = this.#head.next; link !== undefined; link = link.next) {
      yield link.item;
      // A deleted link still leads back into the list.
      while (link !== this.#head && this.#links.get(link.item) !== link) link = link.previous!;
    }
  }
}
