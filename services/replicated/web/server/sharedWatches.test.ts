import { expect, it } from 'vitest';
import type { WatchOptions } from '../../../../actors/client/asyncClient.js';
import { ManualClock } from '../../../../properties/testSupport/manualClock.js';
import { SharedWatches } from './sharedWatches.js';

it('keeps one watch open while polls renew, and cancels one that no poll uses', () => {
  const clock = new ManualClock();
  const sent: WatchOptions[] = [];
  const watch = (_: never, options: WatchOptions) => new Promise(() => void sent.push(options));
  const watches = new SharedWatches({ watch } as never, clock);
  for (const key of ['left', 'stays', 'stays', 'stays']) {
    const endPoll = watches.wait({ machine: 'lamp', key, after: 1 }, () => {});
    clock.advance(10_000);
    endPoll();
  }
  expect(sent.map(({ keepOpen, signal }) => [keepOpen, signal!.aborted])).toEqual([
    [true, true],
    [true, false],
  ]);
});
