import { expect, it, vi } from 'vitest';
import type { WatchOptions } from '../../../../actors/client/asyncClient.js';
import { ManualClock } from '../../../../testSupport/manualClock.js';
import { flushPromises } from '../../testSupport/simulatedClients.fixture.js';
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

it('only the poll at the position of a watch learns that its changes were dropped', async () => {
  const compacted = { version: 9 };
  const watch = vi
    .fn()
    .mockResolvedValueOnce(compacted)
    .mockReturnValue(new Promise(() => {}));
  const [watches, done] = [new SharedWatches({ watch } as never, new ManualClock()), vi.fn()];
  for (const after of [1, 5])
    watches.wait({ machine: 'lamp', key: 'k', after }, (outcome) => done(after, outcome));
  await flushPromises();
  expect(done.mock.calls).toEqual([[1, { changes: compacted }]]);
  expect(watch.mock.calls.map(([{ after }]) => after)).toEqual([1, 5]);
});

it('cancels a watch when no poll has used it for 10 s and it has not ended', async () => {
  const [clock, watch] = [new ManualClock(), vi.fn().mockReturnValue(new Promise(() => {}))];
  const watches = new SharedWatches({ watch } as never, clock);
  const wait = (key: string) => watches.wait({ machine: 'lamp', key, after: 1 }, () => {});
  const abortedAfter = (ms: number) => {
    clock.advance(ms);
    wait('shared');
    return watch.mock.calls.filter(([, { signal }]) => signal.aborted).map(([{ key }]) => key);
  };
  watch.mockResolvedValueOnce({ version: 9 }).mockResolvedValueOnce({ version: 9 });
  wait('ends without a poll')();
  const endPoll = wait('ends with a poll');
  await flushPromises();
  endPoll();
  wait('unused')();
  const [endTwice] = [wait('used'), wait('used')];
  endTwice();
  endTwice();
  expect([abortedAfter(9_999), abortedAfter(1)]).toEqual([[], ['unused']]);
});
