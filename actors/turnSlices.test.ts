import { describe, expect, it } from 'vitest';
import { TurnSlices } from './turnSlices.js';

/** A clock whose turns the test begins, and answers that take as long as they say. */
function startSlices() {
  const deferred: (() => void)[] = [];
  let nowMs = 0;
  const clock = { monotonicMs: () => nowMs, defer: (run: () => void) => void deferred.push(run) };
  const slices = new TurnSlices(clock);
  const made: number[] = [];
  const ask = (number: number, bytes: number, ms: number) =>
    slices.run(() => {
      made.push(number);
      nowMs += ms;
      return bytes;
    });
  const turn = () => {
    for (const run of deferred.splice(0)) run();
  };
  return { slices, made, ask, turn };
}

describe('answers', () => {
  it('are made at once while they take no time, however long and many they are', () => {
    const { made, ask } = startSlices();
    for (let number = 0; number < 1_000; number++) ask(number, 7_000_000, 0);
    expect(made).toHaveLength(1_000);
  });

  it('that take time are made turn by turn, in order, with what is asked later behind them', () => {
    const { made, ask, turn } = startSlices();
    for (let number = 0; number < 6; number++) ask(number, 7_000_000, 5);
    expect(made).toEqual([0, 1]);
    ask(6, 1, 0);
    turn();
    expect(made).toEqual([0, 1, 2, 3]);
    turn();
    turn();
    expect(made).toEqual([0, 1, 2, 3, 4, 5, 6]);
  });

  it('that wait are made when all ends', () => {
    const { slices, made, ask } = startSlices();
    for (let number = 0; number < 4; number++) ask(number, 7_000_000, 5);
    slices.flush();
    expect(made).toEqual([0, 1, 2, 3]);
  });
});
