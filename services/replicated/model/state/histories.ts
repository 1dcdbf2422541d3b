/**
 * Stores the recent steps of each instance. Histories are part of snapshots and move with their
 * shard, but no step reads them and no digest covers them. So servers may keep different lengths.
 */
import { pageCount, pageIndexOf, pagesPerShard } from './shardMapping.js';

/** An instance's address, and its entries as lines of JSON, oldest first. */
export type StoredHistory = readonly [address: string, lines: string];

export const historyLimits = {
  entriesDefault: 20,
  entriesMax: 1_000,
  /** A longer event is recorded without its payload, in characters of JSON. */
  eventLengthMax: 1_000,
  /** Beyond this total length in a group, the least recently extended histories are dropped. */
  totalLengthMax: 128 * 1024 * 1024,
};

/** The memory that a history takes besides its text, in bytes. */
const overheadLength = 100;

/**
 * A history in memory: one text as it was restored, or a list of lines once it has been extended.
 * Extending a list copies no text.
 */
type Lines = string | string[];

type Page = Map<string, Lines>;

export class Histories {
  /** The histories by page of the instance table. Old ones are dropped in a map's order. */
  readonly #pages: (Page | undefined)[] = [];
  /** Marks the pages that no snapshot can be reading. Any other page is copied before a write. */
  readonly #isOwnPage = new Uint8Array(pageCount);
  #length = 0;
  #lengthMax = historyLimits.totalLengthMax;
  #nextTrimmedPage = 0;

  /** The approximate memory of all histories, in bytes. */
  get length(): number {
    return this.#length;
  }

  get(address: string): string | undefined {
    const lines = this.#pages[pageIndexOf(address)]?.get(address);
    return lines === undefined ? undefined : textOf(lines);
  }

  set(address: string, lines: string): void {
    if (this.#lengthMax === 0) return this.delete(address);
    const page = this.#writablePage(address);
    this.#delete(page, address);
    this.#add(page, address, lines, lengthOf(lines));
  }

  /** Appends a line that ends in a line feed, and keeps the last `countMax` lines. */
  append(address: string, line: string, countMax: number): void {
    if (this.#lengthMax === 0) return this.delete(address);
    const page = this.#writablePage(address);
    const before = page.get(address);
    const lines: string[] =
      typeof before === 'string' ? (before.match(/[^\n]*\n/gu) ?? []) : (before ?? []);
    // The order of the last change matters only near the limit, and is expensive to keep.
    if (lines.length === countMax && 2 * this.#length < this.#lengthMax) {
      this.#length += line.length - lines.shift()!.length;
      lines.push(line);
      if (lines !== before) page.set(address, lines);
      return;
    }
    const droppedCount = Math.max(0, lines.length + 1 - countMax);
    let addedLength = line.length + (page.delete(address) ? 0 : overheadLength);
    for (let index = 0; index < droppedCount; index++) addedLength -= lines[index]!.length;
    // Unlike `push`, `concat` allocates no spare capacity.
    this.#add(page, address, lines.slice(droppedCount).concat([line]), addedLength);
  }

  delete(address: string): void {
    if (this.#length > 0 && this.#pages[pageIndexOf(address)]?.has(address))
      this.#delete(this.#writablePage(address), address);
  }

  /** Sets the limit on `length`. One call drops at most a history per page. */
  limitTo(lengthMax: number): void {
    this.#lengthMax = Math.min(lengthMax, historyLimits.totalLengthMax);
    for (let count = 0; count < pageCount && this.#length > this.#lengthMax; count++) {
      const page = this.#pages[this.#nextTrimmedPage];
      if (page !== undefined && page.size > 0) this.delete(page.keys().next().value!);
      this.#nextTrimmedPage = (this.#nextTrimmedPage + 1) % pageCount;
    }
  }

  ofShard(shard: number): Iterable<StoredHistory> {
    return historiesOf(this.#pagesOf(shard));
  }

  /** Returns a shard's part of `length`. */
  lengthOfShard(shard: number): number {
    let length = 0;
    for (const page of this.#pagesOf(shard))
      for (const lines of page?.values() ?? []) length += lengthOf(lines);
    return length;
  }

  /** Returns an immutable view, without copying any history. */
  freeze(): Iterable<StoredHistory> {
    const pages = this.#pages.slice();
    this.#isOwnPage.fill(0);
    return { [Symbol.iterator]: () => historiesOf(pages) };
  }

  #pagesOf(shard: number): (Page | undefined)[] {
    return this.#pages.slice(shard * pagesPerShard, (shard + 1) * pagesPerShard);
  }

  #add(page: Page, address: string, lines: Lines, addedLength: number): void {
    page.set(address, lines);
    this.#length += addedLength;
    if (this.#length <= this.#lengthMax) return;
    // A page is a random sample, so its oldest history is among the oldest of all.
    for (const oldest of page.keys()) {
      if (oldest === address || this.#length <= this.#lengthMax) return;
      this.#delete(page, oldest);
    }
  }

  #delete(page: Page, address: string): void {
    const lines = page.get(address);
    if (lines === undefined) return;
    page.delete(address);
    this.#length -= lengthOf(lines);
  }

  #writablePage(address: string): Page {
    const index = pageIndexOf(address);
    if (this.#isOwnPage[index] === 1) return this.#pages[index]!;
    this.#isOwnPage[index] = 1;
    const page: Page = new Map();
    for (const [other, lines] of this.#pages[index] ?? []) page.set(other, lines.slice());
    return (this.#pages[index] = page);
  }
}

function lengthOf(lines: Lines): number {
  if (typeof lines === 'string') return overheadLength + lines.length;
  return lines.reduce((sum, line) => sum + line.length, overheadLength);
}

function textOf(lines: Lines): string {
  return typeof lines === 'string' ? lines : lines.join('');
}

function* historiesOf(pages: readonly (Page | undefined)[]): Generator<StoredHistory> {
  for (const page of pages) {
    if (page !== undefined) for (const [address, lines] of page) yield [address, textOf(lines)];
  }
}

export function isStoredHistory(value: unknown): value is StoredHistory {
  return Array.isArray(value) && value.length === 2 && value.every((it) => typeof it === 'string');
}
