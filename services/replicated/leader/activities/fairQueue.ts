/**
 * The order in which waiting activities start, on the leader and on workers: keys take turns (round
 * robin), and the items of one key go by rank, whenever they were added. A key without items takes
 * no memory.
 */
import { numberOfText, PagedMap } from './pagedMap.js';

export class FairQueue<T> {
  readonly #entries: PagedMap<T, Entry<T>>;
  readonly #queues = new PagedMap<unknown, SortedList<T>>(numberOfText);
  /** The queues of the keys that are not blocked, in the order of their turns. */
  readonly #turns = new SortedList<SortedList<T>>();
  readonly #isBlocked: (key: unknown) => boolean;
  #serial = 0;

  /**
   * Call `update` whenever the result of `isBlocked` changes for a key. A long queue of other items
   * than texts needs `numberOf`; see `pagedMap.ts`.
   */
  constructor(
    isBlocked: (key: unknown) => boolean = () => false,
    numberOf: (item: T) => number = numberOfText,
  ) {
    this.#entries = new PagedMap(numberOf);
    this.#isBlocked = isBlocked;
  }

  get size(): number {
    return this.#entries.size;
  }

  /** Whether the key of some item is not blocked. */
  get hasReady(): boolean {
    return !this.#turns.isEmpty;
  }

  has(item: T): boolean {
    return this.#entries.get(item) !== undefined;
  }

  isReady(item: T): boolean {
    return this.has(item) && !this.#isBlocked(this.#entries.get(item)!.key);
  }

  /** Returns the first item of a key, if its rank is below `rank`. */
  firstBefore(key: unknown, rank: string): T | undefined {
    const first = this.#queues.get(key)?.after(undefined);
    return first !== undefined && first.rank < rank ? first.item : undefined;
  }

  /** The lowest rank goes first. The rank of an item must not change while it is in the queue. */
  add(item: T, key: unknown, rank: string): this {
    if (this.has(item) && this.#entries.get(item)!.key === key) return this;
    this.delete(item);
    const entry: Entry<T> = { item, key, rank, serial: ++this.#serial };
    this.#entries.set(item, entry);
    const queue = this.#queues.get(key) ?? new SortedList<T>();
    if (queue.isEmpty) this.#queues.set(key, queue);
    queue.add(entry);
    this.update(key);
    return this;
  }

  /** Removes an item. With `endsTurn`, its key goes behind all others. */
  delete(item: T, endsTurn = false): boolean {
    const entry = this.#entries.get(item);
    if (entry === undefined) return false;
    const queue = this.#queues.get(entry.key)!;
    this.#entries.delete(item);
    queue.delete(entry);
    if (endsTurn || queue.isEmpty) this.#leaveTurns(queue);
    if (queue.isEmpty) this.#queues.delete(entry.key);
    else this.update(entry.key);
    return true;
  }

  update(key: unknown): void {
    const queue = this.#queues.get(key);
    if (queue === undefined) return;
    if (this.#isBlocked(key)) this.#leaveTurns(queue);
    else if (queue.turn === undefined)
      this.#turns.add((queue.turn = { item: queue, key, rank: '', serial: ++this.#serial }));
  }

  /** Yields each item once, unless its key is blocked. The caller may remove items meanwhile. */
  *values(): Generator<T, undefined> {
    const cursors = new Map<SortedList<T>, Entry<T>>();
    let round: Iterable<SortedList<T>> = this.#turns.values();
    do {
      const unfinished = new Set<SortedList<T>>();
      for (const queue of round) {
        const next = queue.turn && queue.after(cursors.get(queue));
        if (next === undefined) continue;
        cursors.set(queue, next);
        unfinished.add(queue);
        yield next.item;
      }
      if (unfinished.size === 0) return;
      round = unfinished;
    } while (this.hasReady);
  }

  #leaveTurns(queue: SortedList<T>): void {
    if (queue.turn !== undefined) this.#turns.delete(queue.turn);
    queue.turn = undefined;
  }
}

interface Entry<T> {
  readonly item: T;
  readonly key: unknown;
  readonly rank: string;
  /** Orders the entries of one rank. */
  readonly serial: number;
}

const chunkLengthMax = 256;

/** Entries in order. They are kept in short arrays, so that a change moves only a few of them. */
class SortedList<T> {
  /** For the list of a key that is not blocked: its entry among the turns. */
  turn: Entry<SortedList<T>> | undefined;
  /** No chunk is empty. */
  readonly #chunks: Entry<T>[][] = [];

  get isEmpty(): boolean {
    return this.#chunks.length === 0;
  }

  add(entry: Entry<T>): void {
    if (this.isEmpty) return void this.#chunks.push([entry]);
    const index = this.#chunkIndexOf(entry);
    const chunk = this.#chunks[index]!;
    chunk.splice(countUpTo(entry, chunk, itself), 0, entry);
    if (chunk.length > chunkLengthMax)
      this.#chunks.splice(index + 1, 0, chunk.splice(chunkLengthMax / 2));
  }

  /** The entry must be in the list. */
  delete(entry: Entry<T>): void {
    const index = this.#chunkIndexOf(entry);
    const chunk = this.#chunks[index]!;
    if (chunk.length === 1) this.#chunks.splice(index, 1);
    else chunk.splice(chunk.indexOf(entry), 1);
  }

  /** Returns the first entry, or the one that follows `entry`, even if that has been deleted. */
  after(entry: Entry<T> | undefined): Entry<T> | undefined {
    if (entry === undefined || this.isEmpty) return this.#chunks[0]?.[0];
    const index = this.#chunkIndexOf(entry);
    const chunk = this.#chunks[index]!;
    return chunk[countUpTo(entry, chunk, itself)] ?? this.#chunks[index + 1]?.[0];
  }

  *values(): Generator<T> {
    for (let entry = this.after(undefined); entry; entry = this.after(entry)) yield entry.item;
  }

  #chunkIndexOf(entry: Entry<T>): number {
    return Math.max(0, countUpTo(entry, this.#chunks, firstOf) - 1);
  }
}

const itself = (entry: Entry<unknown>): Entry<unknown> => entry;
const firstOf = (chunk: readonly Entry<unknown>[]): Entry<unknown> => chunk[0]!;

/** Binary search: returns the number of sorted elements that do not come after `entry`. */
function countUpTo<E>(
  { rank, serial }: Entry<unknown>,
  elements: readonly E[],
  entryOf: (element: E) => Entry<unknown>,
): number {
  let [low, high] = [0, elements.length];
  for (let step = 0; low < high; step++) {
    // Most entries join at the end and leave at the front, so the search tries those first.
    const probe = step === 0 ? high - 1 : step < 3 ? low : (low + high) >> 1;
    const other = entryOf(elements[probe]!);
    if (other.rank === rank ? other.serial <= serial : other.rank < rank) low = probe + 1;
    else high = probe;
  }
  return low;
}
