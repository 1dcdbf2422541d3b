/** The recipes, with a generator of their events and an invariant for each. */

import type { Arbitrary } from 'fast-check';
import { shards } from '../../platform/sharding/shards/planning/shardController.js';
import { counter } from '../recipes/counter.js';
import { cron } from '../recipes/cron.js';
import { map } from '../recipes/map.js';
import { queue } from '../recipes/queue.js';
import { lock, semaphore } from '../recipes/semaphore.js';
import { cronLaw } from './cronLaw.fixture.js';
import {
  counterEvent,
  cronEvent,
  mapEvent,
  queueEvent,
  semaphoreEvent,
  shardsEvent,
} from './events.fixture.js';
import { counterLaw, mapLaw } from './mapLaw.fixture.js';
import { queueLaw } from './queueLaw.fixture.js';
import type { RecipeLaw } from './recipeLaw.fixture.js';
import { semaphoreLaw } from './semaphoreLaw.fixture.js';
import { shardsLaw } from './shardsLaw.fixture.js';

export const recipes = { lock, pool: semaphore(2), cron, queue, map, counter, shards: shards(10) };

export type RecipeName = keyof typeof recipes;

export const recipeNames = Object.keys(recipes) as readonly RecipeName[];

export const recipeChecks: Readonly<
  Record<RecipeName, { readonly law: RecipeLaw; readonly events: Arbitrary<object> }>
> = {
  lock: { law: semaphoreLaw('lock', 1), events: semaphoreEvent },
  pool: { law: semaphoreLaw('pool', 2), events: semaphoreEvent },
  cron: { law: cronLaw('cron'), events: cronEvent },
  queue: { law: queueLaw('queue'), events: queueEvent },
  map: { law: mapLaw('map'), events: mapEvent },
  counter: { law: counterLaw('counter'), events: counterEvent },
  shards: { law: shardsLaw('shards', 10), events: shardsEvent },
};
