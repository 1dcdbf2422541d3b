import { describe, expect, it } from 'vitest';
import { countSyncedWrites, type Interval } from './interval.js';

describe('a write that was synced on a majority', () => {
  const write: Interval = { startMs: 100, endMs: 110 };
  const within: Interval = { startMs: 102, endMs: 105 };
  const before: Interval = { startMs: 95, endMs: 105 };
  const after: Interval = { startMs: 105, endMs: 112 };

  it('had a sync between request and response on two of three servers', () => {
    expect(countSyncedWrites([write], [[within], [], [before, within]], 2)).toBe(1);
  });

  it('does not count syncs that began before the request or ended after the response', () => {
    expect(countSyncedWrites([write], [[within], [before], [after]], 2)).toBe(0);
  });

  it('does not count two syncs of the same server', () => {
    expect(countSyncedWrites([write], [[within, within], [], []], 2)).toBe(0);
  });
});
