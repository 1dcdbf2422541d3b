import { expect, it } from 'vitest';
import { LoadShedder } from './loadShedder.js';

/** Whether a queue with these counts of calls in each second ever sheds. */
function sheds(arrived: readonly number[], served: readonly number[]): boolean {
  const shedder = new LoadShedder();
  return arrived.some((count, second) => {
    for (let n = 0; n < count; n++) shedder.onArrival(second * 1_000);
    for (let n = 0; n < served[second]!; n++) shedder.onDeparture(true);
    return shedder.isOverloadedFor(5_000, second * 1_000);
  });
}

it('sheds a load that keeps arriving, even if its rate varies', () => {
  expect(sheds([500, 300, 600, 400], [100, 100, 100, 100])).toBe(true);
});

it('does not shed a burst that begins slowly, as on a cold server', () => {
  expect(sheds([20, 3_000, 5_000, 3_000, 6_000], [10, 80, 500, 3_000, 6_000])).toBe(false);
});

it('does not shed a burst that backpressure holds back', () => {
  expect(sheds([8_000, 310, 910, 3_000, 6_000], [80, 300, 900, 3_000, 6_000])).toBe(false);
});
