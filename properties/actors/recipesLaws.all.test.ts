/** The recipes under simulated faults, each checked against its own invariant. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { assign } from 'xstate';
import { type CronContext, cron } from '../../services/replicated/recipes/cron.js';
import { type MapContext, map } from '../../services/replicated/recipes/map.js';
import { type QueueContext, queue } from '../../services/replicated/recipes/queue.js';
import { lock, type SemaphoreContext } from '../../services/replicated/recipes/semaphore.js';
import { replicate } from '../../services/replicated/replicate.js';
import { now } from '../../services/replicated/sandbox/stepContext.js';
import {
  type ShardsContext,
  shards,
} from '../../services/sharding/shards/planning/shardController.js';
import { equalState } from '../laws/raft/replicasAgree.js';
import { assertLaws } from '../search/assertLaws.js';
import { commandFor, lawNames, laws, recipes } from '../testSupport/searches/raft/recipeSearch.js';

/**
 * Situations that are too rare under faults. The recipes' own tests cover them with more events.
 */
const rare = new Set([
  'lock: a lease was renewed',
  'cron: a tick was claimed again',
  'cron: a run was done',
]);

describe.each<readonly [readonly (keyof typeof recipes)[], number]>([
  [['lock', 'pool'], 10],
  [['cron', 'queue'], 10],
  [['map', 'counter', 'shards'], 12],
])('%s', (names, runs) => {
  it('keep their invariants under any faults', () => {
    const { sometimes } = assertLaws({
      stateMachine: replicate(recipes, { traps: true }),
      command: commandFor(names),
      query: fc.constant({ machine: names[0]!, key: 'k' }),
      laws: [equalState, ...laws],
      runs,
      loadMax: 150,
      seed: 1,
    });
    const selectedLaws = laws.filter((_, index) => names.includes(lawNames[index]!));
    const situations = selectedLaws.flatMap((law) => Object.keys(law.watch().sometimes));
    const missed = situations.filter((situation) => !((sometimes[situation] ?? 0) > 0));
    expect(missed.filter((situation) => !rare.has(situation))).toEqual([]);
  });
});

/**
 * Mutants of the recipes: description, recipe, machine, and a fragment of the expected violation.
 */
const mutants: readonly [string, keyof typeof recipes, object, string][] = [
  [
    'a lock that expires live holders too',
    'lock',
    lock.provide({
      actions: {
        dropLapsed: assign(({ context }: { context: SemaphoreContext }) => ({
          ...context,
          holders: [],
          waiters: [],
        })) as never,
      },
      delays: { firstLapse: () => 30 },
    }),
    'was taken from its holder',
  ],
  [
    'a lock that reuses tokens',
    'lock',
    lock.provide({
      actions: {
        dropLapsed: assign(({ context }: { context: SemaphoreContext }) => ({
          lastToken: Math.max(0, context.lastToken - 1),
          holders: context.holders.filter(({ untilMs }) => untilMs > now()),
          waiters: [],
        })) as never,
      },
    }),
    'token',
  ],
  [
    'a cron that does not check whether a tick has been claimed',
    'cron',
    cron.provide({
      guards: {
        isDue: ({ event }: any) => event.tickMs <= now() && now() <= (event.latestMs ?? Infinity),
      },
    }),
    'was claimed before',
  ],
  [
    'a cron that trusts the clock of its runner',
    'cron',
    cron.provide({
      guards: {
        isDue: ({ context, event }: { context: CronContext; event: any }) =>
          event.tickMs > context.lastMs,
      },
    }),
    'was claimed at',
  ],
  [
    'a queue that drops items whose lease has expired',
    'queue',
    queue.provide({
      actions: {
        returnLapsed: assign(({ context }: { context: QueueContext }) => ({
          taken: context.taken.filter(({ untilMs }) => untilMs > now()),
        })) as never,
      },
    }),
    'is there 0 times',
  ],
  [
    'a map that ignores the expected version',
    'map',
    map.provide({
      actions: {
        set: assign(({ context, event }: { context: MapContext; event: any }) => {
          const version = context.version + 1;
          const entry = { value: event.value, version };
          return { version, entries: new Map(context.entries).set(event.key, entry) };
        }) as never,
      },
    }),
    'is set',
  ],
  [
    'a shard controller that assigns all shards to the last group to join',
    'shards',
    shards(10).provide({
      actions: {
        join: assign(({ context, event }: { context: ShardsContext; event: any }) => {
          const { number, groups } = context.latest;
          const group = Object.keys(event.groups)[0]!;
          const ranges = [{ first: 0, last: 9, group }];
          const latest = { number: number + 1, groups: { ...groups, ...event.groups }, ranges };
          return { latest, earlier: [] };
        }) as never,
      },
    }),
    'have',
  ],
];

describe('the invariant of a recipe', () => {
  it.each(mutants)('detects %s', (_, name, machine, detail) => {
    const search = () =>
      assertLaws({
        stateMachine: replicate({ ...recipes, [name]: machine } as typeof recipes),
        command: commandFor([name]),
        query: fc.constant({ machine: name, key: 'k' }),
        laws,
        faults: ['crash'],
        servers: [3],
        runs: 30,
        seed: 1,
        failuresMax: 1,
        shrinkRunsMax: 0,
      });
    expect(search).toThrow(
      expect.objectContaining({ name: 'LawBroken', message: expect.stringContaining(detail) }),
    );
  });
});
