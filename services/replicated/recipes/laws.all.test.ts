/** Checks each recipe machine against its invariant on many short logs, without a cluster. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { AnyStateMachine } from 'xstate';
import type { Law } from '../../../sim/law.js';
import { shards } from '../../sharding/shards/planning/shardController.js';
import { cronLaw } from '../testSupport/cronLaw.fixture.js';
import {
  counterEvent,
  cronEvent,
  mapEvent,
  queueEvent,
  semaphoreEvent,
  shardsEvent,
} from '../testSupport/events.fixture.js';
import { counterLaw, mapLaw } from '../testSupport/mapLaw.fixture.js';
import { queueLaw } from '../testSupport/queueLaw.fixture.js';
import { checkLog } from '../testSupport/recipeLaw.fixture.js';
import { semaphoreLaw } from '../testSupport/semaphoreLaw.fixture.js';
import { shardsLaw } from '../testSupport/shardsLaw.fixture.js';
import { counter } from './counter.js';
import { cron } from './cron.js';
import { map } from './map.js';
import { queue } from './queue.js';
import { lock, semaphore } from './semaphore.js';

describe.each<[string, AnyStateMachine, Law, fc.Arbitrary<object>]>([
  ['lock', lock, semaphoreLaw('lock', 1), semaphoreEvent],
  ['pool', semaphore(2), semaphoreLaw('pool', 2), semaphoreEvent],
  ['cron', cron, cronLaw('cron'), cronEvent],
  ['queue', queue, queueLaw('queue'), queueEvent],
  ['map', map, mapLaw('map'), mapEvent],
  ['counter', counter, counterLaw('counter'), counterEvent],
  ['shards', shards(10), shardsLaw('shards', 10), shardsEvent],
])('the %s machine', (name, machine, law, event) => {
  it(`satisfies ${law.name}`, () => {
    const timed = fc.record({ afterMs: fc.constantFrom(0, 20, 150, 600), event });
    const log = fc.array(timed, { maxLength: 60, size: 'max' });
    const counts: Record<string, number> = {};
    fc.assert(
      fc.property(log, (events) => {
        const { broken, sometimes } = checkLog(law, name, machine, events);
        for (const [counter, count] of Object.entries(sometimes)) {
          counts[counter] = (counts[counter] ?? 0) + count;
        }
        expect(broken).toBeUndefined();
      }),
      { seed: 1, numRuns: 60 },
    );
    expect(Object.entries(counts).filter(([, count]) => count === 0)).toEqual([]);
  });
});
