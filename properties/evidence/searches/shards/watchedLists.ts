/** The state machine of `clientPrograms.ts`: lists with watches and preconditions. */
import type { Shardable } from '../../../../services/platform/sharding/shardable/shardable.js';
import { fromShardReducer } from '../../../../services/platform/sharding/shards/fromShardReducer.js';

export const watchedShardCount = 6;
/** The size that the machine reports for each shard, in bytes. */
export const shardBytes = 100;

export type List = readonly string[];

/** A command or query. Its result is the shard's list, after the append if there is one. */
export interface ListRequest {
  readonly shard: number;
  readonly value?: string;
  /** `refused` fails its precondition, `throws` fails in `apply`, and `all` claims every shard. */
  readonly flaw?: 'refused' | 'throws' | 'all';
  readonly padding?: string;
  /** A watch waits until the list is longer than this. */
  readonly length?: number;
}

const lists = fromShardReducer({
  shardCount: watchedShardCount,
  initial: [] as List,
  shardOf: ({ shard }: ListRequest) => shard,
  apply(list, { value, flaw }) {
    if (flaw === 'throws') throw new Error(`cannot append ${value}`);
    const state: List = value === undefined ? list : [...list, value];
    return { state, result: state };
  },
  refuses: (_, { value, flaw }) => (flaw === 'refused' ? [value!] : undefined),
});

export function watchedLists(): Shardable<ListRequest, List, ListRequest, List> {
  const inner = lists();
  const watches = new Set<() => void>();
  const query = ({ shard }: ListRequest) => inner.query!(shard);
  const afterChange = <T>(result: T): T => {
    for (const check of watches) check();
    return result;
  };
  return {
    shardCount: watchedShardCount,
    shardsOf: (request) => (request.flaw === 'all' ? 'all' : inner.shardsOf(request)),
    refuses: (command) => inner.refuses!(command),
    onlyReads: ({ value }) => value === undefined,
    apply: (command, entry) => afterChange(inner.apply(command, entry)),
    query,
    watch(request, answer) {
      const initialLength = query(request).length;
      // A list that is dropped has changed too. `sharded` must keep that answer from the client.
      const check = (): void => {
        const list = query(request);
        if (list.length <= request.length! && list.length >= initialLength) return;
        watches.delete(check);
        answer(list);
      };
      watches.add(check);
      check();
      return () => void watches.delete(check);
    },
    bytesOf: ({ first, last }) => (last - first + 1) * shardBytes,
    give: (shards, from) => inner.give(shards, from, 1),
    take: (chunk, index) => inner.take(chunk, index),
    drop: (shards) => afterChange(inner.drop(shards)),
    snapshot: () => inner.snapshot(),
    restore: (chunks) => afterChange(inner.restore(chunks)),
  };
}
