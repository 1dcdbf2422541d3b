/**
 * A copy-on-write map from address to instance. `freeze` takes constant time; afterwards each page
 * is copied on its first write.
 */
import { type Digest, type Instance, minus, noDigest, plus } from './instance.js';

/** With a million instances, a page holds about 250. */
const pagesMax = 4_096;

interface Page {
  /** The only generation in which this page may be mutated. Later, frozen views share it. */
  readonly generation: number;
  readonly instances: Map<string, Instance>;
}

/** An immutable view of the table. Its iteration order is deterministic. */
export interface FrozenTable {
  readonly size: number;
  readonly digest: Digest;
  instances(): Iterable<Instance>;
}

export class InstanceTable {
  #pages: (Page | undefined)[] = [];
  #pagesGeneration = 0;
  #generation = 0;
  #size = 0;
  #digest = noDigest;

  get size(): number {
    return this.#size;
  }

  /** The sum of the digests of all instances. */
  get digest(): Digest {
    return this.#digest;
  }

  get(address: string): Instance | undefined {
    return this.#pages[pageOf(address)]?.instances.get(address);
  }

  /** Inserts or replaces the instance at its address. */
  put(instance: Instance): void {
    const page = this.#changeable(pageOf(instance.address));
    const before = page.get(instance.address);
    page.set(instance.address, instance);
    if (before === undefined) this.#size++;
    else this.#digest = minus(this.#digest, before.digest);
    this.#digest = plus(this.#digest, instance.digest);
  }

  /** Removes the instance, if it is present. */
  remove({ address, digest }: Instance): void {
    if (!this.#changeable(pageOf(address)).delete(address)) return;
    this.#size--;
    this.#digest = minus(this.#digest, digest);
  }

  /** Iterates over the live table, which must not change meanwhile. */
  instances(): Iterable<Instance> {
    return instancesOf(this.#pages);
  }

  /**
   * Returns whole pages from `firstPage` on until they hold at least `countMin` instances, and the
   * next page (undefined after the last). An instance never moves to another page.
   */
  pagesFrom(first: number, least: number): { instances: Instance[]; next: number | undefined } {
    const instances: Instance[] = [];
    for (let page = first; page < pagesMax; page++) {
      if (instances.length >= least) return { instances, next: page };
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

  #changeable(number: number): Map<string, Instance> {
    if (this.#pagesGeneration !== this.#generation) {
      this.#pages = this.#pages.slice();
      this.#pagesGeneration = this.#generation;
    }
    const page = this.#pages[number];
    if (page?.generation === this.#generation) return page.instances;
    const instances = new Map(page?.instances);
    this.#pages[number] = { generation: this.#generation, instances };
    return instances;
  }
}

function* instancesOf(pages: readonly (Page | undefined)[]): Generator<Instance> {
  for (const page of pages) if (page !== undefined) yield* page.instances.values();
}

function pageOf(address: string): number {
  let hash = 0x811c9dc5;
  for (let at = 0; at < address.length; at++) {
    hash = Math.imul(hash ^ address.charCodeAt(at), 0x01000193);
  }
  return ((hash ^ (hash >>> 15)) >>> 0) % pagesMax;
}
