import { expect, it, vi } from 'vitest';
import { ManualClock } from '../../testSupport/manualClock.js';
import { LogPurge } from './logPurge.js';

it('a purge waits for its snapshot, and ends before the next one begins', () => {
  const [clock, snapshots] = [new ManualClock(), { newestIndex: vi.fn(), takeIfDue: vi.fn() }];
  const store = {
    purge: (index: number) => (covered: number) => ({
      isDone: covered >= index,
      neededIndex: index,
    }),
  };
  const purge = new LogPurge(store as never, clock, snapshots);
  const purgedWith = (snapshotIndex: number): number => {
    snapshots.newestIndex.mockReturnValue(snapshotIndex);
    clock.advance(200);
    return purge.status.purgedIndex;
  };
  purge.request(5);
  expect([purgedWith(4), snapshots.takeIfDue.mock.calls.length]).toEqual([0, 1]);
  expect([purge.needsSnapshot(4, 4), purge.needsSnapshot(4, 5), purge.needsSnapshot(5, 5)]).toEqual(
    [false, true, false],
  );
  purge.request(9);
  expect([5, 5, 9].map(purgedWith)).toEqual([5, 5, 9]);
  expect([purge.isPending, clock.timers, purge.status.problem]).toEqual([false, 0, undefined]);
  purge.request(10);
  purge.stop();
  expect(clock.timers).toBe(0);
});

it('a store that cannot erase says so', () => {
  const purge = new LogPurge({} as never, new ManualClock(), {} as never);
  purge.request(5);
  expect([purge.isPending, purge.status.problem]).toEqual([
    false,
    expect.stringContaining('cannot erase'),
  ]);
});
