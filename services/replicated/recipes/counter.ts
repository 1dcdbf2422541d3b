/** A replicated counter. Each addition is applied exactly once, so it can generate unique ids. */
import { assign, setup } from 'xstate';
import type { ReplicatedLogic } from '../client/replicatedLogic.js';

/** The counter machine: one integer, exact up to 2^53 - 1. */
export const counter = setup({
  types: {
    context: {} as { readonly value: number },
    events: {} as { readonly type: 'add'; readonly by: number },
  },
  actions: {
    add: assign(({ context, event: { by } }) => ({ value: checkedSum(context.value, by) })),
  },
}).createMachine({ id: 'counter', context: { value: 0 }, on: { add: { actions: 'add' } } });

function checkedSum(value: number, by: number): number {
  if (!Number.isSafeInteger(by)) throw new RangeError(`add: ${by} is not an integer`);
  const total = value + by;
  if (Number.isSafeInteger(total)) return total;
  throw new RangeError(`${value} + ${by} is outside the safe integer range`);
}

/** The client of a counter. Its methods reject with a `RaftError`. */
export interface Counter {
  /** Adds an integer (default 1) and resolves with the new total. */
  add(by?: number): Promise<number>;
  /** Reads the value linearizably. */
  value(): Promise<number>;
}

/**
 * Creates a client for a replicated counter, given the counter's actor logic.
 *
 * @example
 * ```ts
 * import { createCluster, replicate } from 'raftchart';
 * import { counter, counterOf } from 'raftchart/recipes';
 *
 * const machines = replicate({ counter });
 * const cluster = await createCluster({ servers: 1, stateMachine: machines });
 * console.log(await counterOf(machines.actor(cluster, 'counter', 'orders')).add()); // 1
 * await cluster.stop();
 * ```
 */
export function counterOf(logic: ReplicatedLogic<typeof counter>): Counter {
  return {
    add: async (by = 1) => (await logic.execute({ type: 'add', by })).snapshot.context.value,
    value: async () => (await logic.read()).context.value,
  };
}
