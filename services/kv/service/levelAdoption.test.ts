import { expect, it } from 'vitest';
import type { ProposedEntry } from '../../../machines/state/entry.js';
import { ManualClock } from '../../../testSupport/manualClock.js';
import { LimitedStore } from '../testSupport/limitedStore.fixture.js';
import { levelAdoptionHooks } from './levelAdoption.js';

it('a leader raises the log before any command, and tries again if it is refused', () => {
  const [store, clock] = [new LimitedStore(), new ManualClock()];
  const proposed: ProposedEntry[] = [];
  const hooks = levelAdoptionHooks(store.machine, (entry) => proposed.push(entry) > 1);
  const isDelayed = () => store.group.shouldDelay!(store.encode('SET k v') as Uint8Array);
  hooks.lead!({ term: 1, clock, propose() {} });
  clock.advance(1_000);
  expect([proposed.length, isDelayed()]).toEqual([2, true]);
  store.submit(proposed[1]!.bytes);
  clock.advance(1_000);
  expect([proposed.length, isDelayed(), clock.timers]).toEqual([2, false, 0]);
});
