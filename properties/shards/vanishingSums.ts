/**
 * The state machine for random tests of shard moves: a sum in each of eight shards. Each addend is
 * stored with a blank item that expires with log time, so a shard's chunks differ between attempts.
 */
import type { Shardable, ShardPiece } from '../../services/shards/shardable.js';

/** Adds to a shard or, without `by`, queries it. Both return the sum. */
export interface Add {
  readonly shard: number;
  readonly by?: number;
}

export const sumShards = 8;

/** Blanks expire whenever log time passes a multiple of this, in ms. */
const blankMs = 128;
const itemsPerPiece = 2;

/** An addend or a blank, numbered within its shard. */
type Item = readonly [shard: number, number: number, addend: number | null];

type Place = readonly [shard: number, number: number];

const encode = (value: unknown) => new TextEncoder().encode(JSON.stringify(value));
const decode = (bytes: Uint8Array) => JSON.parse(new TextDecoder().decode(bytes)) as unknown;

/** Returns the items after a cursor, in order. */
function behind(items: readonly Item[], [shard, number]: Place): readonly Item[] {
  return items
    .filter((item) => shard < item[0] || (shard === item[0] && number < item[1]))
    .sort((a, b) => a[0] - b[0] || a[1] - b[1]);
}

function pieceOf(left: readonly Item[]): ShardPiece {
  const given = left.slice(0, itemsPerPiece);
  const piece = encode(given);
  return given.length === left.length ? { piece } : { piece, next: encode(given.at(-1)) };
}

export function vanishingSums(): Shardable<Add, number, Add, number> {
  let items: readonly Item[] = [];
  let vanishedMs = 0;
  const itemsOf = (shard: number) => items.filter((item) => item[0] === shard);
  const sumOf = (shard: number) => itemsOf(shard).reduce((sum, item) => sum + (item[2] ?? 0), 0);
  const tick = (atMs: number) => {
    if (atMs - vanishedMs < blankMs) return;
    vanishedMs = atMs - (atMs % blankMs);
    items = items.filter((item) => item[2] !== null);
  };
  return {
    shardCount: sumShards,
    shardsOf: ({ shard }) => [shard],
    apply({ shard, by = 0 }, { at }) {
      tick(at);
      const number = (itemsOf(shard).at(-1)?.[1] ?? 0) + 1;
      items = [...items, [shard, number, by], [shard, number + 1, null]];
      return sumOf(shard);
    },
    query: ({ shard }) => sumOf(shard),
    tick,
    give({ first, last }, from) {
      const held = items.filter(([shard]) => first <= shard && shard <= last);
      const left = behind(held, from === undefined ? [first, 0] : (decode(from) as Place));
      return pieceOf(left);
    },
    take(piece) {
      items = [...items, ...(decode(piece) as Item[])];
    },
    drop({ first, last }) {
      items = items.filter(([shard]) => shard < first || last < shard);
    },
    snapshot: () => [encode([vanishedMs, items])],
    restore(chunks) {
      const whole = [...chunks].flatMap((chunk) => [...chunk]);
      [vanishedMs, items] = decode(Uint8Array.from(whole)) as [number, Item[]];
    },
  };
}
