import { expect, it, vi } from 'vitest';
import { ManualClock } from '../../../../../testSupport/manualClock.js';
import { ShardSequencer } from './shardSequencer.js';

/** A message is its number of commands, and an outcome the number of those that have run. */
function start(shardCount: number) {
  const [clock, route, flush] = [new ManualClock(), vi.fn(), vi.fn()];
  const sequencer = new ShardSequencer<number, number>({
    router: { route },
    groupOf: () => 'a',
    shardCount,
    batching: {
      sizeOf: () => 1,
      mayBatch: () => true,
      mayMixShards: () => true,
      join: ({ length }) => length,
      split: (count) => Array<number>(count).fill(1),
    },
    flush,
    clock,
  });
  const submitToEach = (done: (outcome: number) => void = () => {}) => {
    for (let shard = 0; shard < shardCount; shard++) sequencer.submit(1, [shard], done);
  };
  return { sequencer, clock, route, flush, submitToEach };
}

it('flushes once for the commands of a tick, also if they are sent early', () => {
  const { sequencer, clock, flush, submitToEach } = start(2);
  submitToEach();
  sequencer.sendReady();
  clock.settle();
  expect(flush).toHaveBeenCalledOnce();
});

it.each([
  [20, 2, [40]],
  [9, 0, [9, 2]],
  [1, 0, [8, 8, 3]],
])('after %i of 20 commands and %i more per shard, sends %j at once', (count, more, lengths) => {
  const { clock, route, submitToEach } = start(20);
  submitToEach();
  clock.settle();
  for (let n = 0; n < more; n++) submitToEach();
  route.mock.calls.shift()![0].done(count);
  expect(route.mock.calls.map(([{ message }]) => message)).toEqual(lengths);
});

it('sends the successor of a command that has ended synchronously in the next tick', () => {
  const { sequencer, clock, route } = start(2);
  route.mockImplementation(({ done }) => done(1));
  for (let n = 0; n < 2; n++) sequencer.submit(1, [0, 1], () => {});
  for (const count of [1, 2]) {
    clock.turn();
    expect(route).toHaveBeenCalledTimes(count);
  }
});
