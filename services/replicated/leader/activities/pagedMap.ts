/**
 * A map that grows without long pauses. A `Map` rehashes all its entries whenever it doubles, which
 * with a million entries can take as long as an election timeout. This one has a `Map` for each
 * range of numbers, and so keeps no order.
 */
const numbersPerPage = 8_192;

/** Spreads texts over 256 pages by their last characters. Any other key is on the first page. */
export function numberOfText(key: unknown): number {
  if (typeof key !== 'string') return 0;
  let hash = 0;
  for (let at = Math.max(0, key.length - 24); at < key.length; at++)
    hash = (31 * hash + key.charCodeAt(at)) & 255;
  return hash * numbersPerPage;
}

export class PagedMap<Key, Value> {
  /** No page is empty. */
  readonly #pages = new Map<number, Map<Key, Value>>();
  readonly #numberOf: (key: Key) => number;
  #size = 0;

  /** `numberOf` must spread the keys over many pages, and give each always the same number. */
  constructor(numberOf: (key: Key) => number) {
    this.#numberOf = numberOf;
  }

  get size(): number {
    return this.#size;
  }

  get(key: Key): Value | undefined {
    return this.#pages.get(this.#pageIndexOf(key))?.get(key);
  }

  set(key: Key, value: Value): void {
    const index = this.#pageIndexOf(key);
    const page = this.#pages.get(index) ?? new Map<Key, Value>();
    if (page.size === 0) this.#pages.set(index, page);
    const { size } = page;
    this.#size += page.set(key, value).size - size;
  }

  delete(key: Key): void {
    const index = this.#pageIndexOf(key);
    const page = this.#pages.get(index);
    if (page?.delete(key) !== true) return;
    this.#size--;
    if (page.size === 0) this.#pages.delete(index);
  }

  clear(): void {
    this.#pages.clear();
    this.#size = 0;
  }

  *keys(): Generator<Key, undefined> {
    for (const page of this.#pages.values()) yield* page.keys();
  }

  *values(): Generator<Value, undefined> {
    for (const page of this.#pages.values()) yield* page.values();
  }

  #pageIndexOf(key: Key): number {
    return Math.floor(this.#numberOf(key) / numbersPerPage);
  }
}
