/**
 * The instances of one machine in the order of their versions, for each shard. The index is derived
 * from the instances, and only a server that is asked for a feed builds it.
 *
 * A change appends an entry and leaves the outdated one behind, until the list has grown by half.
 */
import type { Instance } from './instance.js';
import { shardOfAddress } from './shardMapping.js';

export type IndexEntry = Pick<Instance, 'address' | 'version'>;

export interface IndexedStore {
  readonly table: { instancesOfShard(shard: number): Iterable<Instance> };
  get(address: string): Instance | undefined;
}

const entryBytes = 56;

export class RevisionIndex {
  bytes = 0;
  readonly #prefix: string;
  readonly #store: IndexedStore;
  readonly #lists = new Map<
    number,
    { readonly entries: IndexEntry[]; readonly lengthMax: number }
  >();

  constructor(machine: string, store: IndexedStore) {
    this.#prefix = `${machine}/`;
    this.#store = store;
  }

  /** Indexes the shards. Returns false if it stops early, after about `countMax` instances. */
  build(shards: readonly number[], countMax: number): boolean {
    let count = 0;
    for (const shard of shards) {
      if (this.#lists.has(shard)) continue;
      if (count >= countMax) return false;
      const entries: IndexEntry[] = [];
      for (const { address, version: revision } of this.#store.table.instancesOfShard(shard)) {
        count++;
        if (address.startsWith(this.#prefix)) entries.push({ address, version: revision });
      }
      entries.sort((a, b) => a.version - b.version);
      this.#set(shard, entries);
    }
    return true;
  }

  entriesOf(shard: number): readonly IndexEntry[] {
    return this.#lists.get(shard)!.entries;
  }

  /** Returns undefined if the entry is outdated. */
  instanceOf({ address, version: revision }: IndexEntry): Instance | undefined {
    const instance = this.#store.get(address);
    return instance?.version === revision ? instance : undefined;
  }

  add({ address, version: revision }: Instance): void {
    const shard = shardOfAddress(address);
    const list = this.#lists.get(shard);
    if (list === undefined) return;
    const { entries, lengthMax } = list;
    // The claims of one log entry reserve their versions, and may be stored in another order.
    entries.splice(entries.findLastIndex((it) => it.version < revision) + 1, 0, {
      address,
      version: revision,
    });
    this.bytes += entryBytes;
    if (entries.length <= lengthMax) return;
    const current = entries.filter((it) => this.instanceOf(it) !== undefined);
    this.#set(shard, current);
  }

  drop(shard: number): void {
    this.bytes -= entryBytes * (this.#lists.get(shard)?.entries.length ?? 0);
    this.#lists.delete(shard);
  }

  #set(shard: number, entries: IndexEntry[]): void {
    this.drop(shard);
    this.#lists.set(shard, { entries, lengthMax: 1.5 * entries.length + 8 });
    this.bytes += entryBytes * entries.length;
  }
}
