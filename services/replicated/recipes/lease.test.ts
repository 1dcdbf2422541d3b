import { describe, expect, it, vi } from 'vitest';
import { ManualClock } from '../../../testSupport/manualClock.js';
import { ScriptedClock } from '../testSupport/scriptedClock.fixture.js';
import { Lease, LeaseLost, validateLeaseTimes } from './lease.js';

/** A lease of 600 ms, of which the owner relies on 480. */
function leaseWith(renew: (clock: ScriptedClock, timeoutMs: number) => Promise<boolean>) {
  const time = new ScriptedClock();
  const sent: number[] = [];
  const releases: number[] = [];
  const lease = new Lease({
    ...validateLeaseTimes({ leaseMs: 600 }),
    clock: time.clock,
    sentMs: 0,
    renew: (timeoutMs) => {
      sent.push(time.nowMs);
      return renew(time, timeoutMs);
    },
    giveBack: () => {
      releases.push(time.nowMs);
      return Promise.reject(new Error('unreachable'));
    },
  });
  return { time, lease, sent, releases };
}

function resolveAfter<T>(time: ScriptedClock, ms: number, value: T): Promise<T> {
  return new Promise((resolve) => time.clock.schedule(ms, () => resolve(value)));
}

describe('a lease', () => {
  it('is renewed every third of its duration', async () => {
    const { time, lease, sent } = leaseWith(async () => true);
    await time.advance(2_000);
    expect(sent).toEqual([200, 400, 600, 800, 1_000, 1_200, 1_400, 1_600, 1_800, 2_000]);
    expect(lease.signal.aborted).toBe(false);
  });

  it('runs from when the renewal was sent, not from its response', async () => {
    const { time, lease } = leaseWith((clock) => resolveAfter(clock, 150, true));
    await time.advance(350);
    expect(lease.remainingMs()).toBe(200 + 480 - 350);
  });

  it('aborts one margin early if no renewal gets a response', async () => {
    const { time, lease } = leaseWith(() => new Promise(() => {}));
    await time.advance(479);
    expect(lease.signal.aborted).toBe(false);
    await time.advance(1);
    expect(lease.signal.reason).toBeInstanceOf(LeaseLost);
  });

  it('limits the timeout of a renewal to the remaining time', async () => {
    const limits: number[] = [];
    const { time } = leaseWith((_, timeoutMs) => {
      limits.push(timeoutMs);
      return Promise.reject(new Error('unreachable'));
    });
    await time.advance(2_000);
    expect(limits[0]).toBe(280);
    expect(limits.every((limit, index) => limit <= 280 - 30 * index)).toBe(true);
    expect(limits.length).toBeGreaterThan(3);
  });

  it('survives failed renewals if one succeeds in time', async () => {
    let tries = 0;
    const { time, lease } = leaseWith(async () => {
      if (++tries % 3 !== 0) throw new Error('unreachable');
      return true;
    });
    await time.advance(5_000);
    expect(lease.signal.aborted).toBe(false);
  });

  it('aborts immediately if a renewal finds it expired', async () => {
    const { time, lease, sent } = leaseWith(async () => false);
    await time.advance(200);
    expect(lease.signal.reason.message).toContain('it expired before the renewal');
    expect(lease.remainingMs()).toBe(0);
    await time.advance(1_000);
    expect(sent).toEqual([200]);
  });

  it('is released once, and ignores a failed release', async () => {
    const { time, lease, sent, releases } = leaseWith(async () => true);
    await time.advance(100);
    await Promise.all([lease.release(), lease.release(), lease[Symbol.asyncDispose]()]);
    expect(releases).toEqual([100]);
    expect(lease.signal.reason).not.toBeInstanceOf(LeaseLost);
    await time.advance(2_000);
    expect(sent).toEqual([]);
  });

  it('reports no remaining time even if its timers are late', () => {
    const { time, lease } = leaseWith(async () => true);
    let nowMs = 0;
    Object.assign(time.clock, { monotonicMs: () => nowMs });
    nowMs = 500;
    expect(lease.signal.aborted).toBe(false);
    expect(lease.remainingMs()).toBe(0);
  });
});

it('a lease has at least 10 ms, of which at most half are its margin', () => {
  expect(
    [0, 5].map((marginMs) => validateLeaseTimes({ leaseMs: 10, marginMs }).validForMs),
  ).toEqual([10, 5]);
  for (const times of [{ leaseMs: 9 }, { marginMs: -1 }, { marginMs: 5_001 }])
    expect(() => validateLeaseTimes(times)).toThrow(RangeError);
});

it.each([
  [200, 1],
  [480, 0],
])(
  'a lease whose process wakes after %i ms renews %i times, and leaves no timer',
  async (ms, count) => {
    const [clock, renew] = [new ManualClock(), vi.fn(async () => true)];
    const lease = new Lease({
      leaseMs: 600,
      validForMs: 480,
      clock,
      sentMs: 0,
      renew,
      giveBack: async () => {},
    });
    clock.stall(ms);
    clock.wake();
    await lease.release();
    expect([renew.mock.calls.length, clock.timers]).toEqual([count, 0]);
  },
);

it('a lost lease says so by name, and sends no release', async () => {
  const { time, lease, releases } = leaseWith(async () => false);
  await time.advance(200);
  await lease.release();
  expect([lease.signal.reason.name, releases]).toEqual(['LeaseLost', []]);
});
