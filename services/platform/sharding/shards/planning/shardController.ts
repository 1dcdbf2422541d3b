/**
 * The shard controller's statechart, which holds the shard plan. As groups join and leave, the
 * controller rebalances by reassigning as few shards as possible. Each change creates the next
 * numbered configuration. Recent configurations stay available.
 */

import { assign, not, setup } from 'xstate';
import { pendingRecoveryOf, type ShardConfiguration, unplanned } from '../shardConfiguration.js';
import { nextConfiguration, type ShardsEvent } from './nextConfiguration.js';

export interface ShardsContext {
  readonly latest: ShardConfiguration;
  /** Up to {@link earlierConfigurationsMax} previous configurations, oldest first. */
  readonly earlier: readonly ShardConfiguration[];
}

export const earlierConfigurationsMax = 100;

function setupFor(count: number) {
  /** Computes the next configuration. An invalid event throws, and so changes nothing. */
  const assignNextPlan = assign<ShardsContext, ShardsEvent, undefined, ShardsEvent, never>(
    ({ context: { latest, earlier }, event }) => ({
      latest: nextConfiguration(latest, event, count),
      earlier: [...earlier, latest].slice(-earlierConfigurationsMax),
    }),
  );
  return setup({
    types: { context: {} as ShardsContext, events: {} as ShardsEvent },
    guards: {
      hasGroups: ({ context }) => Object.keys(context.latest.groups).length > 0,
      isSeeking: ({ context }) => pendingRecoveryOf(context.latest) !== undefined,
    },
    actions: {
      join: assignNextPlan,
      leave: assignNextPlan,
      move: assignNextPlan,
      locate: assignNextPlan,
      lose: assignNextPlan,
      rebalance: assignNextPlan,
      cancel: assignNextPlan,
      limit: assignNextPlan,
      found: assignNextPlan,
      emptied: assignNextPlan,
      learn: assignNextPlan,
    },
  });
}

/** Creates the shard controller's statechart, for 1 to 16,384 shards (Redis's hash slots). */
export function shards(count = 16_384) {
  if (!(Number.isSafeInteger(count) && count >= 1 && count <= 16_384)) {
    throw new RangeError(`count: ${count} is not an integer from 1 to 16384`);
  }
  return setupFor(count).createMachine({
    id: 'shards',
    context: { latest: unplanned, earlier: [] },
    initial: 'empty',
    on: {
      join: { actions: 'join' },
      leave: { actions: 'leave' },
      move: { actions: 'move' },
      locate: { actions: 'locate' },
      lose: { actions: 'lose' },
      rebalance: { actions: 'rebalance' },
      cancel: { actions: 'cancel' },
      limit: { actions: 'limit' },
      emptied: { actions: 'emptied' },
      learn: { actions: 'learn' },
    },
    states: {
      /** No group has joined. */
      empty: { always: { guard: 'hasGroups', target: 'divided' } },
      /** Every shard is assigned to a group. */
      divided: {
        always: [
          { guard: 'isSeeking', target: 'seeking' },
          { guard: not('hasGroups'), target: 'empty' },
        ],
      },
      /** Recovering from lost groups: nothing moves until the survivors report their shards. */
      seeking: { on: { found: { target: 'divided', actions: 'found' } } },
    },
  });
}
