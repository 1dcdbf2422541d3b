import { expect, it } from 'vitest';
import { ManualClock } from '../../properties/testSupport/manualClock.js';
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
