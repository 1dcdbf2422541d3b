/**
 * A counter that the whole cluster counts: every addition counts once, and is answered with what
 * the counter came to, so that no two of them are told the same where all add one.
 */
import { assign, setup } from 'xstate';
import type { ReplicatedLogic } from '../replicated/replicatedLogic.js';

/** One number, exact up to 2^53 - 1. */
export const counter = setup({
  types: {
    context: {} as { readonly value: number },
    events: {} as { readonly type: 'add'; readonly by: number },
  },
  actions: {
    add: assign(({ context, event: { by } }) => ({ value: sum(context.value, by) })),
  },
}).createMachine({
  id: 'counter',
  context: { value: 0 },
  on: { add: { actions: 'add' } },
});

function sum(value: number, by: number): number {
  if (!Number.isSafeInteger(by)) throw new RangeError(`add: ${by} is no whole number`);
  const total = value + by;
  if (Number.isSafeInteger(total)) return total;
  throw new RangeError(`${value} and ${by} is more than can be counted exactly`);
}

/** A counter as a program has it. All reject with a `RaftError`. */
export interface Counter {
  /** Adds a whole number, 1 unless given; answers with the sum. */
  add(by?: number): Promise<number>;
  /** The number at a linearizable point. */
  value(): Promise<number>;
}

/** The counter with this key. */
export function counterOf(logic: ReplicatedLogic<typeof counter>): Counter {
  return {
    add: async (by = 1) => (await logic.execute({ type: 'add', by })).snapshot.context.value,
    value: async () => (await logic.read()).context.value,
  };
}
