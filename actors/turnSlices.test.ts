import { describe, expect, it } from 'vitest';
import { TurnSlices } from './turnSlices.js';

/** Returns a slicer with a manual clock, and tasks of a given size and duration. */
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

describe('tasks', () => {
  it('run immediately if they take no time, however large and many', () => {
    const { made, ask } = startSlices();
    for (let number = 0; number < 1_000; number++) ask(number, 7_000_000, 0);
    expect(made).toHaveLength(1_000);
  });

  it('are spread over ticks, in order, if they take time', () => {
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

  it('all run on flush', () => {
    const { slices, made, ask } = startSlices();
    for (let number = 0; number < 4; number++) ask(number, 7_000_000, 5);
    slices.flush();
    expect(made).toEqual([0, 1, 2, 3]);
  });
});
