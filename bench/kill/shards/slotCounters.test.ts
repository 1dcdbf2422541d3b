import { expect, it } from 'vitest';
import { keySlot } from '../../../services/platform/redis/protocol/keySlot.js';
import { counterKeys, SlotCounters } from './slotCounters.js';

const zeros = counterKeys.map(() => 0);

it('there is a counter in each slot', () => {
  const slots = counterKeys.map((key) => keySlot(new TextEncoder().encode(key), 0, key.length));
  expect(slots).toEqual(counterKeys.map((_, slot) => slot));
});

it('an acknowledged increment must count, an unknown one may, and a rejected one must not', () => {
  const counters = new SlotCounters();
  counters.record(5, { type: 'done', value: 1 });
  counters.record(5, { type: 'unknown' });
  counters.record(5, { type: 'notDone' });
  expect(counters.counts).toEqual({ done: 1, notDone: 1, unknown: 1 });
  expect(counters.verify(zeros.with(5, 1))).toEqual([]);
  expect(counters.verify(zeros.with(5, 2))).toEqual([]);
  const [lost, ...others] = counters.verify(zeros);
  expect(lost).toMatch(/^every counter is exact: violated 1 times: .* is 0; expected 1 to 2$/u);
  expect(others).toEqual([]);
  expect(counters.verify(zeros.with(5, 3))).toHaveLength(1);
  expect(counters.verify(zeros.with(6, 1).with(5, 1))).toHaveLength(1);
});

it('no value may be returned twice', () => {
  const counters = new SlotCounters();
  for (const slot of [7, 7]) counters.record(slot, { type: 'done', value: 1 });
  expect(counters.verify(zeros.with(7, 1))).toEqual([
    `each value is returned once: violated 1 times: ${counterKeys[7]} = 1`,
  ]);
});
