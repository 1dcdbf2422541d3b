import { expect, it } from 'vitest';
import { CatchUpTracker } from './catchUpTracker.js';

it('the time of a long entry does not make a server fall behind, but other time does', () => {
  let longMs = 0;
  const tracker = new CatchUpTracker({
    lastApplied: () => 1,
    termAt: () => 1,
    longEntriesMs: () => longMs,
  });
  tracker.onLeaderCommit(1, 1, 0);
  tracker.onLeaderCommit(2, 1, 10);
  longMs = 30_000;
  expect([tracker.hasCaughtUp(30_100), tracker.hasCaughtUp(35_100)]).toEqual([true, false]);
});
