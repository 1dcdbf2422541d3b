/** A machine that can end in every way, for the tests of `result`. Its output is its name. */
import { assign, setup } from 'xstate';
import { replicate } from '../replicate.js';

interface Input {
  readonly name: string;
  /** When the errand finishes by itself. Default: after 100 days. */
  readonly afterMs?: number;
}

export const errand = setup({
  types: { input: {} as Input, context: {} as Input & { steps: number }, output: '' as string },
  delays: { due: ({ context }) => context.afterMs ?? 100 * 86_400_000 },
}).createMachine({
  context: ({ input }) => ({ ...input, steps: 0 }),
  output: ({ context }) => context.name,
  initial: 'open',
  states: {
    open: {
      after: { due: 'finished' },
      on: {
        step: { actions: assign({ steps: ({ context }) => context.steps + 1 }) },
        finish: 'finished',
        break: 'broken',
      },
    },
    broken: {
      after: {
        1: {
          actions: assign(() => {
            throw new Error('it broke');
          }),
        },
      },
    },
    finished: { type: 'final' },
  },
});

/** An instance of `brief` is removed as soon as it is final. */
export const errands = replicate({ errand, brief: errand }, { finalKeptMs: { brief: 0 } });
