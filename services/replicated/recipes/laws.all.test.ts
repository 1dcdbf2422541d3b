/** Checks each recipe machine against its invariant on many short logs, without a cluster. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { type AnyStateMachine, assign } from 'xstate';
import { sample } from '../../../properties/search/fastCheckRuns.js';
import {
  type ShardsContext,
  shards,
} from '../../platform/sharding/shards/planning/shardController.js';
import type { InstanceResult } from '../model/state/instanceCommand.js';
import { replicate } from '../replicate.js';
import { now } from '../sandbox/stepContext.js';
import {
  type RecipeName,
  recipeChecks,
  recipeNames,
  recipes,
} from '../testSupport/allRecipes.fixture.js';
import { beginningMs } from '../testSupport/events.fixture.js';
import { type CronContext, cron } from './cron.js';
import { type MapContext, map } from './map.js';
import { type QueueContext, queue } from './queue.js';
import { lock, type SemaphoreContext } from './semaphore.js';

/** Throws at the first violation. Returns the situations that no log has reached. */
function checkLogs(name: RecipeName, machine: AnyStateMachine): string[] {
  const { law, events } = recipeChecks[name];
  const timed = fc.record({ afterMs: fc.constantFrom(0, 20, 150, 600), event: events });
  const logs = fc.array(timed, { maxLength: 60, size: 'max' });
  let missed = Object.keys(law.watch().sometimes);
  for (const log of sample(logs, { seed: 1, numRuns: 60 })) {
    const [server, watch] = [replicate({ [name]: machine })('s1'), law.watch()];
    let at = beginningMs;
    for (const [n, { afterMs, event }] of log.entries()) {
      const command = { machine: name, key: 'k', event };
      let result: InstanceResult | undefined;
      at += afterMs;
      try {
        result = server.apply(command as never, { index: n + 1, term: 1, at, random: () => 0 });
      } catch {
        // The invariant decides whether the machine may reject this event.
      }
      const violation = watch.applied(command, at, result);
      if (violation !== undefined) throw new Error(violation.split('\n')[0]);
    }
    missed = missed.filter((situation) => watch.sometimes[situation] === 0);
  }
  return missed;
}

it.each(recipeNames)('the %s machine keeps its invariant in every situation', (name) => {
  expect(checkLogs(name, recipes[name])).toEqual([]);
});

/**
 * Mutants of the recipes: description, recipe, machine, and a fragment of the expected violation.
 */
const mutants: readonly [string, RecipeName, AnyStateMachine, string][] = [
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

it.each(mutants)('an invariant detects %s', (_, name, machine, detail) => {
  expect(() => checkLogs(name, machine)).toThrow(detail);
});
