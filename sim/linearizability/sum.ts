/** The running sum in the format of history files, where each operation has a type. */
import type { Model } from './model.js';
import { runningSum } from './runningSum.js';

/** An addition or a read. Both may return the sum. */
export type SumInput = { readonly type: 'add'; readonly value: number } | { readonly type: 'read' };

/** The model of a sum that starts at 0. */
export const sum: Model<number, SumInput, number> = {
  initial: runningSum.initial,
  step: (state, input, output) => runningSum.step(state, addedBy(input), output),
  answer: (state, input) => runningSum.answer!(state, addedBy(input)),
  mayAnswer: (state, input, output, between) =>
    runningSum.mayAnswer!(state, addedBy(input), output, between.map(addedBy)),
  // A read with an unknown outcome has no observable effect.
  isShownBy: (input) => input.type === 'add',
};

function addedBy(input: SumInput): number | undefined {
  return input.type === 'add' ? input.value : undefined;
}
