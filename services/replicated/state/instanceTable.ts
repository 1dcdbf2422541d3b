/** A copy-on-write map of instances: after `freeze`, each page is copied on its first write. */
import {
  addDigests,
  emptyDigest,
  type Instance,
  type StateDigest,
  subtractDigests,
} from './instance.js';

/** With a million instances, a page holds about 250. */
const pageCount = 4_096;

interface Page {
  /** The only generation in which this page may be mutated. Later, frozen views share it. */
  readonly generation: number;
  readonly instances: Map<string, Instance>;
}

export interface FrozenTable {
  readonly size: number;
  readonly digest: StateDigest;
  instances(): Iterable<Instance>;
}

export class InstanceTable {
  #pages: (Page | undefined)[] = [];
  #pagesGeneration = 0;
  #generation = 0;
  #size = 0;
  #digest = emptyDigest;

  get size(): number {
    return this.#size;
  }

  /** The sum of the digests of all instances. */
  get digest(): StateDigest {
    return this.#digest;
  }

  get(address: string): Instance | undefined {
    return this.#pages[pageOf(address)]?.instances.get(address);
  }

  put(instance: Instance): void {
    const page = this.#writablePage(pageOf(instance.address));
    const before = page.get(instance.address);
    page.set(instance.address, instance);
    if (before === undefined) this.#size++;
    else this.#digest = subtractDigests(this.#digest, before.digest);
    this.#digest = addDigests(this.#digest, instance.digest);
  }

  remove({ address, digest }: Instance): void {
    if (!this.#writablePage(pageOf(address)).delete(address)) return;
    this.#size--;
    this.#digest = subtractDigests(this.#digest, digest);
  }

  /** Iterates over the live table, which must not change meanwhile. */
  instances(): Iterable<Instance> {
    return instancesOf(this.#pages);
  }

  /**
   * Returns whole pages from `firstPage` on until they hold at least `countMin` instances, and the
   * next page (undefined after the last). An instance never moves to another page.
   */
  pagesFrom(
    firstPage: number,
    countMin: number,
  ): { instances: Instance[]; next: number | undefined } {
    const instances: Instance[] = [];
    for (let page = firstPage; page < pageCount; page++) {
      if (instances.length >= countMin) return { instances, next: page };
      instances.push(...(this.#pages[page]?.instances.values() ?? []));
    }
    return { instances, next: undefined };
  }

  /** Returns an immutable view in constant time. */
  freeze(): FrozenTable {
    this.#generation++;
    const pages = this.#pages;
    return { size: this.#size, digest: this.#digest, instances: () => instancesOf(pages) };
  }

  #writablePage(pageIndex: number): Map<string, Instance> {
    if (this.#pagesGeneration !== this.#generation) {
      this.#pages = this.#pages.slice();
      this.#pagesGeneration = this.#generation;
    }
    const page = this.#pages[pageIndex];
    if (page?.generation === this.#generation) return page.instances;
    const instances = new Map(page?.instances);
    this.#pages[pageIndex] = { generation: this.#generation, instances };
    return instances;
  }
}

function* instancesOf(pages: readonly (Page | undefined)[]): Generator<Instance> {
  for (const page of pages) if (page !== undefined) yield* page.instances.values();
}

function pageOf(address: string): number {
  let hash = 0x811c9dc5;
  for (let index = 0; index < address.length; index++) {
    hash = Math.imul(hash ^ address.charCodeAt(index), 0x01000193);
  }
  return ((hash ^ (hash >>> 15)) >>> 0) % pageCount;
}
