import { expect, it } from 'vitest';
import { ManualClock } from '../../testSupport/manualClock.js';
import { GroupCommit } from './groupCommit.js';

function holdTwo() {
  const clock = new ManualClock();
  const group = new GroupCommit(clock, 50);
  const proposed: number[] = [];
  group.onDecision(7);
  for (const n of [1, 2]) group.hold(() => proposed.push(n));
  return { clock, group, proposed };
}

it('proposals wait until the decision is applied, and no later one overtakes them', () => {
  const { clock, group, proposed } = holdTwo();
  group.onApplied(6);
  clock.settle();
  group.onApplied(7);
  expect([proposed, group.isHolding]).toEqual([[], true]);
  clock.settle();
  expect([proposed, group.isHolding]).toEqual([[1, 2], false]);
});

it('a decision that is never committed holds proposals for a bounded time', () => {
  const { clock, group, proposed } = holdTwo();
  clock.advance(50);
  expect([proposed, group.isHolding]).toEqual([[1, 2], false]);
});

it('proposals leave in order, in the tick after the latest decision is applied', () => {
  const clock = new ManualClock();
  const [commit, order] = [new GroupCommit(clock, 50), [] as number[]];
  commit.onDecision(2);
  commit.hold(() => order.push(1));
  commit.onApplied(2);
  if (commit.isHolding) commit.hold(() => order.push(2));
  commit.onDecision(4);
  commit.onApplied(3);
  clock.turn();
  commit.onApplied(4);
  expect(order).toEqual([]);
  clock.turn();
  expect([order, commit.isHolding, clock.timers]).toEqual([[1, 2], false, 0]);
});

it('defers nothing after a decision for which no proposal waits', () => {
  const clock = new ManualClock();
  const groupCommit = new GroupCommit(clock, 10);
  groupCommit.onDecision(3);
  groupCommit.onApplied(3);
  expect([groupCommit.isHolding, clock.deferred]).toEqual([false, 0]);
});
