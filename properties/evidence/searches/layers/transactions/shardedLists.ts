/** A test state machine with eight shards. Each holds a list that shows the order of appends. */
import type { Shardable } from '../../../../../services/platform/sharding/shardable/shardable.js';
import type { ListStep, ListValue } from '../../../../../sim/transactions/transaction.js';

export const listShardCount = 8;

/** Returns the shard that a step accesses. A step's key is the shard number. */
export const listShardOf = ({ key }: Pick<ListStep, 'key'>): number => Number(key);

/** Returns the transaction that appended a value: `7.2` is from step 2 of transaction 7. */
export const transactionOf = (value: ListValue) => String(value).split('.')[0]!;

const encode = (value: unknown) => new TextEncoder().encode(JSON.stringify(value));
const decode = (bytes: Uint8Array) =>
  JSON.parse(new TextDecoder().decode(bytes)) as [number, ListValue[]][];

type List = readonly ListValue[];

/** Creates the state machine. A read returns the shard's list, and an append returns null. */
export function shardedLists(): Shardable<ListStep, List | null, { readonly key: string }, List> {
  let lists = new Map<number, List>();
  const listOf = (step: { readonly key: string }) => lists.get(listShardOf(step)) ?? [];
  return {
    shardCount: listShardCount,
    shardsOf: (step) => [listShardOf(step)],
    onlyReads: ({ type }) => type === 'read',
    apply(step) {
      if (step.type === 'read') return listOf(step);
      lists.set(listShardOf(step), [...listOf(step), step.value]);
      return null;
    },
    query: listOf,
    give: ({ first, last }) => ({
      piece: encode([...lists].filter(([shard]) => first <= shard && shard <= last)),
    }),
    take(chunk) {
      for (const [shard, list] of decode(chunk)) lists.set(shard, list);
    },
    drop({ first, last }) {
      for (let shard = first; shard <= last; shard++) lists.delete(shard);
    },
    snapshot: () => [encode([...lists])],
    restore(chunks) {
      lists = new Map(decode(Uint8Array.from([...chunks].flatMap((chunk) => [...chunk]))));
    },
  };
}
