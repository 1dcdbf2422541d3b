/** Model-based tests of the charts for shard moves and cross-group transactions. */
import { describe, expect, it } from 'vitest';
import { createActor } from 'xstate';
import { moveMachine } from '../../services/platform/sharding/shards/moves/moveMachine.js';
import {
  type RebalanceEvent,
  rebalanceMachine,
} from '../../services/platform/sharding/shards/moves/rebalanceMachine.js';
import {
  type CoordinatorEvent,
  coordinatorMachine,
} from '../../services/platform/sharding/transactions/coordinatorMachine.js';
import { testPaths } from './testPaths.js';

describe('a shard move', () => {
  it('matches its chart on every transition', async () => {
    const coverage = await testPaths(moveMachine, {
      sut: () => {
        const actor = createActor(moveMachine).start();
        return {
          send: (event) => actor.send(event),
          check: ({ value, context }) => {
            expect(actor.getSnapshot()).toMatchObject({ value, context });
          },
        };
      },
      events: () => [
        ...(['staged', 'last', 'taken', 'refused', 'incomplete'] as const).map((type) => ({
          type,
        })),
        ...(['over', 'ended', 'lost', 'wake'] as const).map((type) => ({ type })),
      ],
      abstract: ({ value, context }) => JSON.stringify([value, context.isTaken]),
    });
    expect(coverage.untaken).toEqual([]);
  });
});

describe('the source group of a shard move', () => {
  it('matches its chart on every transition', async () => {
    const types = ['alive', 'silent', 'begun', 'notBegun', 'nothingDue', 'taken', 'refused'];
    const coverage = await testPaths(rebalanceMachine, {
      sut: () => {
        const actor = createActor(rebalanceMachine).start();
        return {
          send: (event) => actor.send(event),
          check: ({ value }) => expect(actor.getSnapshot().value).toEqual(value),
        };
      },
      events: () => [...types, 'throttled', 'wake'].map((type) => ({ type }) as RebalanceEvent),
    });
    expect(coverage.untaken).toEqual([]);
  });
});

describe('a cross-group transaction', () => {
  it('matches its chart on every transition', async () => {
    const input = { between: ['second', 'third'] };
    const types = ['held', 'refused', 'closed', 'over', 'busy', 'lost', 'wake', 'late'] as const;
    const coverage = await testPaths(coordinatorMachine, {
      input,
      sut: () => {
        const actor = createActor(coordinatorMachine, { input }).start();
        return {
          send: (event) => actor.send(event),
          check: ({ value, context }) => {
            expect(actor.getSnapshot()).toMatchObject({ value, context });
          },
        };
      },
      events: (): readonly CoordinatorEvent[] => [
        ...types.map((type) => ({ type })),
        ...[true, false].map((isDone) => ({ type: 'decided', isDone }) as const),
        ...input.between.map((group) => ({ type: 'ended', group }) as const),
      ],
    });
    expect(coverage.untaken).toEqual([]);
  });
});
