/**
 * The state machine for random tests of shard moves. It keeps a sum in each of eight shards. Each
 * addend is stored together with a filler item, called a blank, that expires with log time. Because
 * blanks expire, two attempts to move a shard send different chunks.
 */
import type {
  Shardable,
  ShardPiece,
} from '../../../../../services/platform/sharding/shardable/shardable.js';

/** Adds `by` to a shard's sum, or only reads it if `by` is absent. The result is the sum. */
export interface Add {
  readonly shard: number;
  readonly by?: number;
}

export const sumShardCount = 8;

/** Filler items expire whenever log time passes a multiple of this many ms. */
const fillerLifetimeMs = 128;
const itemsPerChunk = 2;

/** A stored item: its shard, its sequence number there, and its addend (null for filler). */
type Item = readonly [shard: number, number: number, addend: number | null];

/** The position of an item: its shard and its sequence number in that shard. */
type Cursor = readonly [shard: number, number: number];

const encode = (value: unknown) => new TextEncoder().encode(JSON.stringify(value));
const decode = (bytes: Uint8Array) => JSON.parse(new TextDecoder().decode(bytes)) as unknown;

function itemsAfter(items: readonly Item[], [shard, sequence]: Cursor): readonly Item[] {
  return items
    .filter((item) => shard < item[0] || (shard === item[0] && sequence < item[1]))
    .sort((a, b) => a[0] - b[0] || a[1] - b[1]);
}

function firstChunkOf(remaining: readonly Item[]): ShardPiece {
  const chunkItems = remaining.slice(0, itemsPerChunk);
  const piece = encode(chunkItems);
  return chunkItems.length === remaining.length
    ? { piece }
    : { piece, next: encode(chunkItems.at(-1)) };
}

export function expiringSums(): Shardable<Add, number, Add, number> {
  let items: readonly Item[] = [];
  let lastExpiryMs = 0;
  const itemsOf = (shard: number) => items.filter((item) => item[0] === shard);
  const sumOf = (shard: number) => itemsOf(shard).reduce((sum, item) => sum + (item[2] ?? 0), 0);
  const tick = (atMs: number) => {
    if (atMs - lastExpiryMs < fillerLifetimeMs) return;
    lastExpiryMs = atMs - (atMs % fillerLifetimeMs);
    items = items.filter((item) => item[2] !== null);
  };
  return {
    shardCount: sumShardCount,
    shardsOf: ({ shard }) => [shard],
    apply({ shard, by = 0 }, { at }) {
      tick(at);
      const sequence = (itemsOf(shard).at(-1)?.[1] ?? 0) + 1;
      items = [...items, [shard, sequence, by], [shard, sequence + 1, null]];
      return sumOf(shard);
    },
    query: ({ shard }) => sumOf(shard),
    tick,
    give({ first, last }, from) {
      const shardItems = items.filter(([shard]) => first <= shard && shard <= last);
      const cursor: Cursor = from === undefined ? [first, 0] : (decode(from) as Cursor);
      return firstChunkOf(itemsAfter(shardItems, cursor));
    },
    take(piece) {
      items = [...items, ...(decode(piece) as Item[])];
    },
    drop({ first, last }) {
      items = items.filter(([shard]) => shard < first || last < shard);
    },
    snapshot: () => [encode([lastExpiryMs, items])],
    restore(chunks) {
      const bytes = [...chunks].flatMap((chunk) => [...chunk]);
      [lastExpiryMs, items] = decode(Uint8Array.from(bytes)) as [number, Item[]];
    },
  };
}
