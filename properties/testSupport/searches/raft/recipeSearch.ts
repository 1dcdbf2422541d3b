/** The recipes, with a generator of their events and an invariant for each. */
import * as fc from 'fast-check';
import { counter } from '../../../../services/replicated/recipes/counter.js';
import { cron } from '../../../../services/replicated/recipes/cron.js';
import { map } from '../../../../services/replicated/recipes/map.js';
import { queue } from '../../../../services/replicated/recipes/queue.js';
import { lock, semaphore } from '../../../../services/replicated/recipes/semaphore.js';
import { cronLaw } from '../../../../services/replicated/testSupport/cronLaw.fixture.js';
import {
  counterEvent,
  cronEvent,
  mapEvent,
  queueEvent,
  semaphoreEvent,
  shardsEvent,
} from '../../../../services/replicated/testSupport/events.fixture.js';
import { counterLaw, mapLaw } from '../../../../services/replicated/testSupport/mapLaw.fixture.js';
import { queueLaw } from '../../../../services/replicated/testSupport/queueLaw.fixture.js';
import { semaphoreLaw } from '../../../../services/replicated/testSupport/semaphoreLaw.fixture.js';
import { shardsLaw } from '../../../../services/replicated/testSupport/shardsLaw.fixture.js';
import { shards } from '../../../../services/sharding/shards/planning/shardController.js';

export const laws = [
  semaphoreLaw('lock', 1),
  semaphoreLaw('pool', 2),
  cronLaw('cron'),
  queueLaw('queue'),
  mapLaw('map'),
  counterLaw('counter'),
  shardsLaw('shards', 10),
];
export const lawNames = ['lock', 'pool', 'cron', 'queue', 'map', 'counter', 'shards'] as const;
export const recipes = { lock, pool: semaphore(2), cron, queue, map, counter, shards: shards(10) };

const events: Record<keyof typeof recipes, fc.Arbitrary<any>> = {
  lock: semaphoreEvent,
  pool: semaphoreEvent,
  cron: cronEvent,
  queue: queueEvent,
  map: mapEvent,
  counter: counterEvent,
  shards: shardsEvent,
};

export function commandFor(names: readonly (keyof typeof recipes)[]): fc.Arbitrary<any> {
  const commands = names.map((name) =>
    fc.record({ machine: fc.constant(name), key: fc.constant('k'), event: events[name] }),
  );
  return fc.oneof(...commands);
}
