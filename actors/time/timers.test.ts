/** Tests of when the timers fire, and when they must not. */
import { describe, expect, it } from 'vitest';
import { ManualClock } from '../../testSupport/manualClock.js';
import { Timers } from './timers.js';

type TimerName = 'election' | 'heartbeat';

/** Creates timers on a manual clock, with a random source that always returns `drawn`. */
function startTimers(drawn = 0) {
  const clock = new ManualClock();
  const fired: string[] = [];
  const draws: string[] = [];
  const random = {
    integer(below: number, purpose: string) {
      draws.push(`${purpose} below ${below}`);
      return drawn;
    },
  };
  const late: number[] = [];
  const woke: number[] = [];
  const overdue: number[] = [];
  const timers = new Timers(clock, random, {
    fire: (name) => fired.push(`${name} at ${clock.monotonicMs()}`),
    onWake: (lateMs) => woke.push(lateMs),
    onStall: (ms) => late.push(ms),
    onHeartbeatOverdue: () => overdue.push(clock.monotonicMs()),
  });
  const set = (timer: TimerName, minMs: number, maxMs = minMs) =>
    timers.set({ type: 'setTimer', timer, minMs, maxMs });
  return { clock, timers, set, fired, draws, late, woke, overdue };
}

describe('a timer', () => {
  it('wakes once in between after an outage', () => {
    const { clock, set, fired, woke } = startTimers();
    set('heartbeat', 50);
    const monotonicMs = clock.monotonicMs.bind(clock);
    clock.monotonicMs = () => monotonicMs() + 1_001;
    clock.advance(50);
    set('election', 900);
    clock.advance(899);
    expect(woke).toEqual([1_001, 0]);
    clock.advance(1);
    expect(fired).toContain('election at 1951');
  });

  it('fires once, at its deadline', () => {
    const { clock, set, fired } = startTimers();
    set('heartbeat', 50);
    clock.advance(49);
    expect(fired).toEqual([]);
    clock.advance(1_000);
    expect(fired).toEqual(['heartbeat at 50']);
    expect(clock.timers).toBe(0);
  });

  it('draws its duration from the inclusive range', () => {
    const { clock, set, fired, draws } = startTimers(200);
    set('election', 200, 400);
    expect(draws).toEqual(['timer.election below 201']);
    clock.advance(1_000);
    expect(fired).toEqual(['election at 400']);
  });

  it('draws no random number if the bounds are equal', () => {
    const { set, draws } = startTimers();
    set('heartbeat', 50, 50);
    expect(draws).toEqual([]);
  });

  it('counts from its last reset, without rescheduling on each reset', () => {
    const { clock, set, fired } = startTimers();
    for (let heartbeat = 0; heartbeat < 100; heartbeat++) {
      set('election', 300);
      clock.advance(50);
    }
    expect(fired).toEqual([]);
    // 5,000 ms of resets cause at most one wake-up per 250 ms.
    expect(clock.scheduled).toBeLessThanOrEqual(5_000 / 250);
    clock.advance(250);
    expect(fired).toEqual(['election at 5250']);
  });

  it('fires earlier when it is restarted with a shorter time', () => {
    const { clock, set, fired } = startTimers();
    set('election', 400);
    clock.advance(10);
    set('election', 20);
    clock.advance(1_000);
    expect(fired).toEqual(['election at 30']);
    expect(clock.timers).toBe(0);
  });

  it('does not fire once it was cleared, unless it is set again', () => {
    const { clock, timers, set, fired } = startTimers();
    set('election', 200);
    clock.advance(100);
    timers.clear('election');
    clock.advance(1_000);
    expect(fired).toEqual([]);
    set('election', 200);
    clock.advance(1_000);
    expect(fired).toEqual(['election at 1300']);
  });

  it('is independent of the other timer', () => {
    const { clock, timers, set, fired } = startTimers();
    set('election', 100);
    set('heartbeat', 50);
    timers.clear('election');
    clock.advance(1_000);
    expect(fired).toEqual(['heartbeat at 50']);
  });

  it('can be set again from its own callback', () => {
    const clock = new ManualClock();
    const fired: number[] = [];
    const fire = () => {
      fired.push(clock.monotonicMs());
      timers.set({ type: 'setTimer', timer: 'heartbeat', minMs: 50, maxMs: 50 });
    };
    const listener = { fire, onWake: () => {}, onStall: () => {}, onHeartbeatOverdue: () => {} };
    const timers: Timers = new Timers(clock, { integer: () => 0 }, listener);
    timers.set({ type: 'setTimer', timer: 'heartbeat', minMs: 50, maxMs: 50 });
    clock.advance(200);
    expect(fired).toEqual([50, 100, 150, 200]);
  });
});

describe('a timer that wakes late', () => {
  it('sends a heartbeat at once if it is no more than half its period late', () => {
    const { clock, set, fired, late, overdue } = startTimers();
    set('heartbeat', 200);
    clock.stall(300);
    clock.wake();
    expect(fired).toEqual(['heartbeat at 300']);
    expect([late, overdue]).toEqual([[], []]);
  });

  it('yields to pending I/O before an election, however small the delay', () => {
    const { clock, set, fired, late } = startTimers();
    set('election', 200);
    clock.stall(201);
    clock.wake();
    expect(fired).toEqual([]);
    set('election', 200); // a pending message from the leader
    clock.turn();
    clock.advance(199);
    expect([fired, late]).toEqual([[], []]);
    clock.advance(1);
    expect(fired).toEqual(['election at 401']);
  });

  it('reports an overdue heartbeat before it yields to pending I/O', () => {
    const { clock, set, fired, overdue } = startTimers();
    set('heartbeat', 50);
    clock.stall(80);
    clock.wake();
    expect([fired, overdue]).toEqual([[], [80]]);
    clock.turn();
    expect(fired).toEqual(['heartbeat at 80']);
  });

  it('reports an overdue heartbeat when polled, once per heartbeat period', () => {
    const { clock, timers, set, fired, overdue } = startTimers();
    timers.checkOverdue(0);
    set('heartbeat', 50);
    for (let ms = 10; ms <= 200; ms += 10) {
      clock.stall(10);
      timers.checkOverdue(ms);
    }
    expect(fired).toEqual([]);
    expect(overdue).toEqual([80, 140, 200]);
    timers.clear('heartbeat');
    timers.checkOverdue(10_000);
    expect(overdue).toHaveLength(3);
  });

  it('is deferred by exactly one tick, and then fires', () => {
    const { clock, set, fired } = startTimers();
    set('election', 200);
    clock.stall(301);
    clock.wake();
    expect(clock.deferred).toBe(1);
    expect(fired).toEqual([]);
    clock.turn();
    expect(fired).toEqual(['election at 301']);
    expect(clock.deferred + clock.timers).toBe(0);
  });

  it('reports the stall and its length before it fires', () => {
    const { clock, set, fired, late } = startTimers();
    set('election', 200);
    clock.stall(5_200);
    clock.wake();
    expect(late).toEqual([5_000]);
    expect(fired).toEqual([]);
    clock.advance(1_000);
    expect(late).toEqual([5_000]);
  });

  it('does not report a stall of less than 50 ms', () => {
    const { clock, set, fired, late } = startTimers();
    set('heartbeat', 10);
    clock.stall(59);
    clock.advance(0);
    expect([fired, late]).toEqual([['heartbeat at 59'], []]);
    set('heartbeat', 10);
    clock.stall(60);
    clock.advance(0);
    expect(late).toEqual([50]);
  });

  it('does not report a stall if it was cleared', () => {
    const { clock, timers, set, late } = startTimers();
    set('election', 200);
    timers.clear('election');
    clock.stall(5_000);
    clock.advance(0);
    expect(late).toEqual([]);
  });

  it('does not fire if a pending message resets it', () => {
    const { clock, set, fired } = startTimers();
    set('election', 200);
    clock.stall(5_000);
    clock.wake();
    set('election', 200); // a pending message from the leader
    clock.advance(199);
    expect(fired).toEqual([]);
    clock.advance(1);
    expect(fired).toEqual(['election at 5200']);
  });

  it('does not fire if it was cleared meanwhile', () => {
    const { clock, timers, set, fired } = startTimers();
    set('election', 200);
    clock.stall(5_000);
    clock.wake();
    timers.clear('election');
    clock.advance(1_000);
    expect(fired).toEqual([]);
    expect(clock.timers).toBe(0);
  });

  it('fires once, even if it was deferred, reset and deferred again', () => {
    const { clock, set, fired } = startTimers();
    set('election', 200);
    clock.stall(5_000);
    clock.wake();
    set('election', 10);
    clock.stall(100);
    clock.wake();
    expect(clock.deferred).toBe(2);
    clock.advance(1_000);
    expect(fired).toEqual(['election at 5100']);
  });

  it('measures lateness from its last reset', () => {
    const { clock, set, fired, late } = startTimers();
    set('election', 200);
    clock.stall(190);
    set('election', 200);
    clock.stall(205); // woken 195 ms after the first deadline, 5 after the second
    clock.wake();
    expect(late).toEqual([]);
    clock.turn();
    expect(fired).toEqual(['election at 395']);
  });
});

describe('stopped timers', () => {
  it('cancel their wake-ups and do not fire', () => {
    const { clock, timers, set, fired } = startTimers();
    set('election', 200);
    set('heartbeat', 50);
    timers.stop();
    expect(clock.timers).toBe(0);
    clock.advance(1_000);
    expect(fired).toEqual([]);
  });

  it('leave no wake-up from a duration that was shortened', () => {
    const { clock, timers, set } = startTimers();
    set('election', 400);
    set('election', 20);
    expect(clock.timers).toBe(1);
    timers.stop();
    expect(clock.timers).toBe(0);
  });

  it('do not fire even if they were already deferred', () => {
    const { clock, timers, set, fired } = startTimers();
    set('election', 200);
    clock.stall(5_000);
    clock.wake();
    timers.stop();
    clock.advance(1_000);
    expect(fired).toEqual([]);
    expect(clock.timers).toBe(0);
  });

  it('cannot be set again', () => {
    const { clock, timers, set, fired } = startTimers();
    timers.stop();
    set('heartbeat', 50);
    expect(clock.timers).toBe(0);
    clock.advance(1_000);
    expect(fired).toEqual([]);
  });
});

it('suspended timers rest, and then restart their full periods with a heartbeat', () => {
  const { clock, timers, set, fired, overdue } = startTimers();
  set('heartbeat', 50);
  const resume = timers.suspend();
  set('election', 200);
  clock.advance(1_000);
  resume();
  clock.advance(1_000);
  timers.suspend()();
  clock.advance(1_000);
  expect([fired, overdue]).toEqual([['heartbeat at 1050', 'election at 1200'], [1_000]]);
});

it('a timer reports how late it wakes, even if its deadline has moved', () => {
  const { clock, set, woke, fired } = startTimers();
  set('election', 200);
  clock.stall(230);
  set('election', 200);
  clock.wake();
  expect([woke, fired]).toEqual([[30], []]);
});

it('a timer is scheduled only once for the same deadline', () => {
  const { clock, set, fired } = startTimers();
  set('election', 300);
  set('election', 300);
  expect(clock.scheduled).toBe(1);
  // A message resets the timer between a late wake-up and the check that follows it.
  clock.stall(301);
  clock.wake();
  set('election', 300);
  clock.advance(300);
  expect([clock.scheduled, fired]).toEqual([2, ['election at 601']]);
});
