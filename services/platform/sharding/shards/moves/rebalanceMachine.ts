/**
 * The statechart by which the source group's leader rebalances shards to one destination, a few at
 * a time. It probes the destination before the first move and after each failure, so that a group
 * without a quorum blocks only the shards already in flight.
 */
import { setup } from 'xstate';

export type RebalanceEvent =
  /** The destination has responded and knows the plan. */
  | { readonly type: 'alive' }
  | { readonly type: 'silent' }
  /** A move has started, or was rejected by the source group. */
  | { readonly type: 'begun' | 'notBegun' }
  /** The next move must wait for the rate limit, or for memory at the destination. */
  | { readonly type: 'throttled' }
  /** The source group has no more shards that the plan assigns to the destination. */
  | { readonly type: 'nothingDue' }
  /** The destination's decision: it accepted the shards, or they stay with the source. */
  | { readonly type: 'taken' | 'refused' }
  | { readonly type: 'wake' };

export const rebalanceMachine = setup({
  types: { events: {} as RebalanceEvent },
  actions: {
    /** Sends the plan to the destination, as a liveness probe. */
    ask: () => {},
    begin: () => {},
    throttle: () => {},
    rest: () => {},
  },
}).createMachine({
  id: 'giving',
  initial: 'asking',
  states: {
    asking: { entry: 'ask', on: { alive: 'beginning', silent: 'resting' } },
    beginning: {
      entry: 'begin',
      on: { begun: 'moving', notBegun: 'resting', throttled: 'throttled', nothingDue: 'ended' },
    },
    throttled: { entry: 'throttle', on: { wake: 'beginning' } },
    // An accepted move also proves that the destination is alive.
    moving: { on: { taken: 'beginning', refused: 'resting' } },
    resting: { entry: 'rest', on: { wake: 'asking' } },
    ended: { type: 'final' },
  },
});
