/**
 * Stores the recent steps of each instance. Histories are part of snapshots and move with their
 * shard, but no step reads them and no digest covers them. So servers may keep different lengths.
 */
import { pageIndexOf, pagesPerShard } from './shardMapping.js';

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

export class Histories {
  /** The histories by page of the instance table. Each map is in the order of the last change. */
  readonly #pages: (Map<string, string> | undefined)[] = [];
  /** The pages that no snapshot can be reading. Any other page is copied before a write. */
  readonly #ownPages = new Set<number>();
  #length = 0;

  /** The approximate memory of all histories, in bytes. */
  get length(): number {
    return this.#length;
  }

  get(address: string): string | undefined {
    return this.#pages[pageIndexOf(address)]?.get(address);
  }

  set(address: string, lines: string): void {
    const page = this.#writablePage(address);
    this.#delete(page, address);
    page.set(address, lines);
    this.#length += lines.length + overheadLength;
    if (this.#length <= historyLimits.totalLengthMax) return;
    // A page is a random sample, so its oldest history is among the oldest of all.
    for (const oldest of page.keys()) {
      if (oldest === address || this.#length <= historyLimits.totalLengthMax) return;
      this.#delete(page, oldest);
    }
  }

  delete(address: string): void {
    if (this.#length > 0 && this.get(address) !== undefined)
      this.#delete(this.#writablePage(address), address);
  }

  ofShard(shard: number): Iterable<StoredHistory> {
    return historiesOf(this.#pages.slice(shard * pagesPerShard, (shard + 1) * pagesPerShard));
  }

  /** Returns an immutable view, without copying any history. */
  freeze(): Iterable<StoredHistory> {
    const pages = this.#pages.slice();
    this.#ownPages.clear();
    return { [Symbol.iterator]: () => historiesOf(pages) };
  }

  #delete(page: Map<string, string>, address: string): void {
    const lines = page.get(address);
    if (lines === undefined) return;
    page.delete(address);
    this.#length -= lines.length + overheadLength;
  }

  #writablePage(address: string): Map<string, string> {
    const index = pageIndexOf(address);
    if (this.#ownPages.has(index)) return this.#pages[index]!;
    this.#ownPages.add(index);
    return (this.#pages[index] = new Map(this.#pages[index]));
  }
}

function* historiesOf(pages: readonly (Map<string, string> | undefined)[]) {
  for (const page of pages) if (page !== undefined) yield* page;
}

export function isStoredHistory(value: unknown): value is StoredHistory {
  return Array.isArray(value) && value.length === 2 && value.every((it) => typeof it === 'string');
}
