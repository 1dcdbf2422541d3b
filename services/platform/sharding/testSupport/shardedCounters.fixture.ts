/** A minimal shardable state machine for tests, with one counter per shard. */
import type { Shardable } from '../shardable/shardable.js';

export interface Add {
  readonly shard: number;
  readonly by: number;
}

export const counterShards = 8;

/** An addition returns the shard's new sum, and a query its current sum. */
export function shardedCounters(): Shardable<Add, number, { readonly shard: number }, number> {
  let sums = new Map<number, number>();
  const encode = (entries: Iterable<[number, number]>) =>
    new TextEncoder().encode(JSON.stringify([...entries]));
  const decode = (bytes: Uint8Array) =>
    JSON.parse(new TextDecoder().decode(bytes)) as [number, number][];
  return {
    shardCount: counterShards,
    shardsOf: ({ shard }) => [shard],
    apply({ shard, by }) {
      sums.set(shard, (sums.get(shard) ?? 0) + by);
      return sums.get(shard)!;
    },
    query: ({ shard }) => sums.get(shard) ?? 0,
    // One chunk per shard, so that moves have several chunks.
    give({ first, last }, from) {
      const shard = from?.[0] ?? first;
      const piece = encode([...sums].filter(([candidate]) => candidate === shard));
      return shard === last ? { piece } : { piece, next: Uint8Array.of(shard + 1) };
    },
    take(piece) {
      for (const [shard, sum] of decode(piece)) sums.set(shard, sum);
    },
    drop({ first, last }) {
      for (let shard = first; shard <= last; shard++) sums.delete(shard);
    },
    snapshot: () => [encode(sums)],
    restore(chunks) {
      const bytes = [...chunks].flatMap((chunk) => [...chunk]);
      sums = new Map(decode(Uint8Array.from(bytes)));
    },
  };
}
