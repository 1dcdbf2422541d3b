import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { VirtualClock } from './virtualClock.js';

describe('virtual time', () => {
  it('jumps from one event to the next', () => {
    const clock = new VirtualClock();
    const times: number[] = [];
    for (const ms of [3_600_000, 5, 0.5]) clock.schedule(ms, () => times.push(clock.nowMs));
    expect(clock.nowMs).toBe(0);
    expect(clock.nextMs).toBe(0.5);
    while (clock.step());
    expect(times).toEqual([0.5, 5, 3_600_000]);
    expect(clock.nowMs).toBe(3_600_000);
    expect(clock.nextMs).toBeUndefined();
  });

  it('runs simultaneous events in FIFO order', () => {
    const clock = new VirtualClock();
    const order: number[] = [];
    for (let i = 0; i < 100; i++) clock.schedule(i % 2, () => order.push(i));
    clock.runUntil(1);
    const evens = Array.from({ length: 50 }, (_, i) => 2 * i);
    expect(order).toEqual([...evens, ...evens.map((i) => i + 1)]);
  });

  it('runs an event scheduled for now after those already due', () => {
    const clock = new VirtualClock();
    const order: string[] = [];
    clock.schedule(1, () => {
      order.push('first');
      clock.schedule(0, () => order.push('third'));
      clock.schedule(-5, () => order.push('fourth'));
    });
    clock.schedule(1, () => order.push('second'));
    clock.runUntil(1);
    expect(order).toEqual(['first', 'second', 'third', 'fourth']);
  });

  it('skips cancelled events, whenever they are cancelled', () => {
    const clock = new VirtualClock();
    const order: number[] = [];
    const events = [1, 2, 3].map((ms) => clock.schedule(ms, () => order.push(ms)));
    events[0]!.run = undefined;
    expect(clock.nextMs).toBe(2);
    clock.schedule(2, () => {
      events[2]!.run = undefined;
    });
    clock.runUntil(10);
    expect(order).toEqual([2]);
    expect(clock.step()).toBe(false);
  });

  it('advances to the given time, and runs no later event', () => {
    const clock = new VirtualClock();
    const order: number[] = [];
    for (const ms of [1, 10, 10.5]) clock.schedule(ms, () => order.push(ms));
    clock.runUntil(10);
    expect(order).toEqual([1, 10]);
    expect(clock.nowMs).toBe(10);
    clock.runUntil(5);
    expect(clock.nowMs).toBe(10);
    clock.schedule(0.25, () => order.push(10.25));
    clock.runUntil(11);
    expect(order).toEqual([1, 10, 10.25, 10.5]);
  });

  it('restores the origin of each event', () => {
    const clock = new VirtualClock();
    const origins: number[] = [];
    const recordOrigin = () => origins.push(clock.origin);
    clock.schedule(1, () => {
      clock.origin = 7;
      clock.schedule(1, () => clock.schedule(1, recordOrigin));
      clock.origin = 8;
      clock.schedule(3, recordOrigin);
    });
    clock.schedule(5, () => {
      clock.schedule(1, recordOrigin);
      clock.schedule(2, recordOrigin, 9);
    });
    clock.runUntil(10);
    expect(origins).toEqual([7, 8, 0, 9]);
    expect(clock.scheduled).toBe(7);
  });

  it('runs events in time order for any mix of scheduling and cancelling', async () => {
    const action = fc.record({ ms: fc.nat(20), isTakenBack: fc.boolean(), later: fc.nat(3) });
    const property = fc.property(fc.array(action, { maxLength: 200, size: 'max' }), (actions) => {
      const clock = new VirtualClock();
      const firedAtMs: number[] = [];
      let expected = 0;
      for (const { ms, isTakenBack, later } of actions) {
        const event = clock.schedule(ms, () => firedAtMs.push(clock.nowMs));
        if (isTakenBack) event.run = undefined;
        else expected++;
        if (later === 0) clock.step();
      }
      while (clock.step());
      expect(firedAtMs).toHaveLength(expected);
      expect(firedAtMs).toEqual(firedAtMs.toSorted((a, b) => a - b));
    });
    await fc.assert(property, { seed: 1, numRuns: 100 });
  });
});
