import { expect, it } from 'vitest';
import { fromShardReducer } from './fromShardReducer.js';

const create = fromShardReducer({
  shardCount: 4,
  initial: 0,
  shardOf: ({ shard }: { shard: number }) => shard,
  apply: (count) => ({ state: count + 1, result: count }),
});

it('gives, takes, drops and restores exactly the shards that it is asked for', () => {
  const [source, destination, shards] = [create(), create(), [0, 1, 2, 3]];
  const countsOf = (machine: typeof source) => shards.map((it) => machine.query!(it)).join('');
  const range = { first: 1, last: 2 };
  for (const shard of shards) source.apply({ shard }, {} as never);
  const first = source.give(range, undefined, 1);
  const last = source.give(range, first.next, 1);
  for (const { piece } of [first, last]) destination.take(piece, 1);
  source.drop(range);
  expect([countsOf(source), countsOf(destination), last.next]).toEqual(['1001', '0110', undefined]);
  destination.restore(source.snapshot());
  expect(countsOf(destination)).toBe('1001');
});

it('takes a number for its shard, and null for the initial state, as stored logs require', () => {
  const machine = fromShardReducer<number | null, number, void>({
    shardCount: 2,
    initial: 5,
    shardOf: () => 0,
    apply: (state) => ({ state: state === 5 ? 0 : null, result: undefined }),
  })();
  for (const state of [0, 5]) {
    machine.apply(1, {} as never);
    expect([machine.query!(0), machine.query!(1)]).toEqual([5, state]);
  }
});
