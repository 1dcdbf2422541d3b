import { describe, expect, it } from 'vitest';
import type { ServerStep } from '../../../actors/serverActor.js';
import { Log, logStart } from '../../../machines/state/log.js';
import { entry } from '../../../testSupport/charts/script.js';
import { logTime } from './logTime.js';

function logOf(...stamps: readonly number[]): Log {
  const entries = stamps.map((stampMs, offset) => ({ ...entry(offset + 1, 1), stampMs }));
  return Log.empty(logStart).append(entries);
}

/** Returns what the invariant reports for a step from log `before` to log `after`. */
function checkStep(before: Log, after: Log, event: object = { type: 'AppendEntriesRequest' }) {
  const watch = logTime.watch();
  const snapshotWith = (log: Log) => ({ context: { log } });
  const step = {
    event,
    before: snapshotWith(before),
    after: snapshotWith(after),
    effects: [],
  } as unknown as ServerStep;
  return { detail: watch.step!('s1', step), sometimes: Object.values(watch.sometimes)[0] };
}

describe('log time', () => {
  it('may stay the same or increase', () => {
    expect(checkStep(logOf(5), logOf(5, 5, 7)).detail).toBeUndefined();
  });

  it('breaks when an entry is stamped earlier than its predecessor', () => {
    expect(checkStep(logOf(5), logOf(5, 4)).detail).toBe('entry 2 of s1 is stamped 1 ms too early');
    const long = logOf(...Array.from({ length: 100 }, (_, n) => n));
    expect(checkStep(logOf(0), long).detail).toBeUndefined();
  });

  it('counts a leader whose wall clock is behind', () => {
    const request = { type: 'ClientRequest', wallMs: 3 };
    expect(checkStep(logOf(5), logOf(5, 5), request).sometimes).toBe(1);
    expect(checkStep(logOf(2), logOf(2, 3), request).sometimes).toBe(0);
  });
});
