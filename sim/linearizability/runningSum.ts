/** The model of a counter that clients add to, which is the simulator's default state machine. */
import type { Model } from './model.js';

/** The counter's model. An input is an amount to add, or undefined to read. Both return the sum. */
export const runningSum: Model<number, number | undefined, number> = {
  initial: 0,
  step(state, amount = 0, output) {
    const sum = state + amount;
    return output === undefined || output === sum ? sum : false;
  },
  answer: (state, amount = 0) => state + amount,
  mayAnswer(state, amount = 0, output, between) {
    let lowest = state + Math.max(amount, 0);
    let highest = state + Math.min(amount, 0);
    for (const other of between) {
      lowest += Math.min(other ?? 0, 0);
      highest += Math.max(other ?? 0, 0);
    }
    return lowest <= output && output <= highest;
  },
};

export type SumInput = { readonly type: 'add'; readonly value: number } | { readonly type: 'read' };

/** The same model as `runningSum`, but for history files, in which each input has a `type`. */
export const sum: Model<number, SumInput, number> = {
  initial: runningSum.initial,
  step: (state, input, output) => runningSum.step(state, amountOf(input), output),
  answer: (state, input) => runningSum.answer!(state, amountOf(input)),
  mayAnswer: (state, input, output, between) =>
    runningSum.mayAnswer!(state, amountOf(input), output, between.map(amountOf)),
  // A read with an unknown outcome has no observable effect.
  isShownBy: (input) => input.type === 'add',
};

function amountOf(input: SumInput): number | undefined {
  return input.type === 'add' ? input.value : undefined;
}
