/** The model of a counter that clients add to, which is the simulator's default state machine. */
import type { Model } from './model.js';

/** An input is the amount to add, or undefined for a read. Both return the new sum. */
export const runningSum: Model<number, number | undefined, number> = {
  initial: 0,
  step(state, add = 0, output) {
    const sum = state + add;
    return output === undefined || output === sum ? sum : false;
  },
  answer: (state, add = 0) => state + add,
  mayAnswer(state, add = 0, output, between) {
    let least = state + Math.max(add, 0);
    let most = state + Math.min(add, 0);
    for (const other of between) {
      least += Math.min(other ?? 0, 0);
      most += Math.max(other ?? 0, 0);
    }
    return least <= output && output <= most;
  },
};
