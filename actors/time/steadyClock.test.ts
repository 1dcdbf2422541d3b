/** Tests that small corrections are followed at once, jumps slowly, and wrong dates not at all. */
import { describe, expect, it } from 'vitest';
import { ManualClock } from '../../testSupport/manualClock.js';
import { steadyClock } from './steadyClock.js';

const minute = 60_000;
const hour = 60 * minute;

function startClock() {
  const clock = new ManualClock();
  clock.wallAheadMs = 1_000_000;
  const jumps: number[] = [];
  const steady = steadyClock(clock, hour, (ms) => jumps.push(ms));
  return { clock, jumps, steady };
}

describe('a steady clock', () => {
  it('returns whole milliseconds, which entries can store', () => {
    const { clock, steady } = startClock();
    clock.wallAheadMs += 0.5;
    expect(steady.wallMs()).toBe(1_000_000);
  });

  it('delegates to the underlying clock', () => {
    const { clock, jumps, steady } = startClock();
    clock.advance(500);
    expect([steady.monotonicMs(), steady.wallMs()]).toEqual([500, 1_000_500]);
    const ran: string[] = [];
    steady.schedule(10, () => ran.push('scheduled'));
    const cancel = steady.schedule(10, () => ran.push('cancelled'));
    cancel();
    steady.defer(() => ran.push('deferred'));
    clock.advance(10);
    expect(ran).toEqual(['deferred', 'scheduled']);
    expect(jumps).toEqual([]);
  });

  it('follows successive small corrections at once', () => {
    const { clock, jumps, steady } = startClock();
    for (const aheadMs of [15, 30, 15, 0, -15]) {
      clock.wallAheadMs = 1_000_000 + aheadMs;
      expect(steady.wallMs()).toBe(1_000_000 + aheadMs);
    }
    expect(jumps).toEqual([]);
  });

  it.each([30 * minute, -30 * minute])(
    'keeps a ten-minute interval accurate across a jump of %i ms',
    (jumpMs) => {
      const { clock, jumps, steady } = startClock();
      clock.wallAheadMs += jumpMs;
      const beganMs = steady.wallMs();
      for (let second = 0; second < 600; second++) {
        clock.advance(1_000);
        steady.wallMs();
      }
      const lastedMs = steady.wallMs() - beganMs;
      expect(Math.abs(lastedMs - 10 * minute)).toBeLessThanOrEqual(minute / 2);
      expect(jumps).toEqual([jumpMs]);
    },
  );

  it.each([5_000, -5_000])('converges to the wall clock after a jump of %i ms', (jumpMs) => {
    const { clock, steady } = startClock();
    clock.wallAheadMs += jumpMs;
    let beforeMs = steady.wallMs();
    for (let second = 0; second < 100; second++) {
      clock.advance(1_000);
      const wallMs = steady.wallMs();
      expect(wallMs).toBeGreaterThan(beforeMs);
      beforeMs = wallMs;
    }
    expect(steady.wallMs()).toBe(clock.wallMs());
  });

  it('ignores a wrongly set date in either direction, and reports it once', () => {
    for (const jumpMs of [hour + 1, -hour - 1, 1e13]) {
      const { clock, jumps, steady } = startClock();
      clock.wallAheadMs += jumpMs;
      expect(steady.wallMs()).toBe(1_000_000);
      clock.advance(7_000);
      expect(steady.wallMs()).toBe(1_007_000);
      expect(jumps).toEqual([jumpMs]);
    }
  });

  it('follows the wall clock again once it is corrected, and reports the next jump', () => {
    const { clock, jumps, steady } = startClock();
    clock.wallAheadMs += 5 * hour;
    steady.wallMs();
    clock.advance(1_000);
    clock.wallAheadMs = 1_000_003;
    expect(steady.wallMs()).toBe(1_001_003);
    clock.wallAheadMs -= 9 * hour;
    steady.wallMs();
    expect(jumps).toEqual([5 * hour, -9 * hour]);
  });

  it('returns whole milliseconds while it ignores the wall clock', () => {
    const { clock, steady } = startClock();
    clock.wallAheadMs += 5 * hour;
    clock.advance(0.7);
    expect(steady.wallMs()).toBe(1_000_000);
  });
});
