/** Tests detection of stalled and full disks, recovery, and the absence of false alarms. */
import { describe, expect, it } from 'vitest';
import { ManualClock } from '../../properties/support/manualClock.js';
import { DiskMonitor } from './diskWatch.js';

const stallMs = 400;

function startWatch() {
  const clock = new ManualClock();
  const told: string[] = [];
  const searches: number[] = [];
  const synced: number[] = [];
  const usual = { ms: 0 };
  const watch: DiskMonitor = new DiskMonitor({
    clock,
    stallMs,
    recentLatencyMs: () => usual.ms,
    onLatencySample: (ms) => synced.push(ms),
    findRoom: () => searches.push(clock.monotonicMs()),
    onChange: (disk) => told.push(`${disk} at ${clock.monotonicMs()}`),
  });
  return { clock, watch, told, searches, synced, usual };
}

describe('a responsive disk', () => {
  it('stays ok, without notifications', () => {
    const { clock, watch, told } = startWatch();
    for (let number = 1; number <= 20; number++) {
      watch.onWrite(number);
      clock.advance(stallMs - 1);
      watch.onPersisted(number);
    }
    clock.advance(10_000);
    expect([watch.condition, told, clock.timers]).toEqual(['ok', [], 0]);
  });

  it('stays ok with many pending writes, as long as each completes in time', () => {
    const { clock, watch, told } = startWatch();
    for (let number = 1; number <= 20; number++) watch.onWrite(number);
    for (let number = 1; number <= 20; number++) {
      clock.advance(stallMs - 1);
      watch.onPersisted(number);
    }
    expect(told).toEqual([]);
  });

  it('needs only one timer for many writes', () => {
    const { clock, watch } = startWatch();
    for (let number = 1; number <= 1_000; number++) {
      watch.onWrite(number);
      watch.onPersisted(number);
    }
    expect(clock.timers).toBe(1);
    expect(clock.scheduled).toBe(1);
  });
});

describe('a disk whose write hangs', () => {
  it('is reported as stalled once, and as ok when the write completes', () => {
    const { clock, watch, told } = startWatch();
    watch.onWrite(1);
    clock.advance(stallMs - 1);
    expect(watch.condition).toBe('ok');
    clock.advance(1);
    expect(watch.condition).toBe('stalled');
    clock.advance(3_000);
    watch.onPersisted(1);
    expect(watch.condition).toBe('ok');
    expect(told).toEqual(['stalled at 400', 'ok at 3400']);
    clock.advance(10_000);
    expect([told.length, clock.timers]).toEqual([2, 0]);
  });

  it('is stalled even if the previous write completed in time', () => {
    const { clock, watch, told } = startWatch();
    watch.onWrite(1);
    clock.advance(300);
    watch.onWrite(2);
    watch.onPersisted(1);
    clock.advance(stallMs - 1);
    expect(told).toEqual([]);
    clock.advance(1);
    expect(told).toEqual(['stalled at 700']);
  });

  it('is reported again if it hangs again', () => {
    const { clock, watch, told } = startWatch();
    for (const number of [1, 2]) {
      watch.onWrite(number);
      clock.advance(stallMs);
      watch.onPersisted(number);
      clock.advance(1_000);
    }
    expect(told.map((text) => text.split(' ')[0])).toEqual(['stalled', 'ok', 'stalled', 'ok']);
  });

  it('is not reported as stalled after a process pause', () => {
    const { clock, watch, told } = startWatch();
    watch.onWrite(1);
    clock.stall(60_000); // the write completed during the pause
    clock.wake();
    watch.onPersisted(1);
    clock.settle();
    expect([watch.condition, told]).toEqual(['ok', []]);
  });
});

describe('a disk without free space', () => {
  it('is reported as full, polled every second, and ok once it has space', () => {
    const { clock, watch, told, searches } = startWatch();
    clock.advance(500);
    watch.setHasFreeSpace(false);
    expect(watch.condition).toBe('full');
    clock.advance(999);
    expect(searches).toEqual([]);
    clock.advance(1);
    watch.setHasFreeSpace(false);
    clock.advance(1_000);
    watch.setHasFreeSpace(false);
    expect(searches).toEqual([1_500, 2_500]);
    watch.setHasFreeSpace(true);
    clock.advance(10_000);
    expect([watch.condition, searches.length, clock.timers]).toEqual(['ok', 2, 0]);
    expect(told).toEqual(['full at 500', 'ok at 2500']);
  });

  it('is polled once a second despite repeated reports', () => {
    const { clock, watch, searches } = startWatch();
    for (let time = 0; time < 5; time++) watch.setHasFreeSpace(false);
    expect(clock.timers).toBe(1);
    clock.advance(1_000);
    expect(searches).toEqual([1_000]);
  });

  it('does not count the wait for space as latency', () => {
    const { clock, watch, synced } = startWatch();
    watch.onWrite(1);
    watch.setHasFreeSpace(false);
    watch.onWrite(2);
    clock.advance(600_000);
    watch.onPersisted(2);
    watch.setHasFreeSpace(true);
    watch.onWrite(3);
    clock.advance(3);
    watch.onPersisted(3);
    expect(synced).toEqual([3]);
  });

  it('is reported as full even if it is also stalled', () => {
    const { clock, watch, told } = startWatch();
    watch.onWrite(1);
    clock.advance(stallMs);
    watch.setHasFreeSpace(false);
    expect(watch.condition).toBe('full');
    watch.setHasFreeSpace(true);
    expect(watch.condition).toBe('stalled');
    watch.onPersisted(1);
    expect(told.map((text) => text.split(' ')[0])).toEqual(['stalled', 'full', 'stalled', 'ok']);
  });
});

describe('a stopped monitor', () => {
  it('leaves no timer, and reports nothing more', () => {
    const { clock, watch, told } = startWatch();
    watch.onWrite(1);
    watch.setHasFreeSpace(false);
    told.length = 0;
    watch.stop();
    expect(clock.timers).toBe(0);
    clock.advance(10_000);
    expect(told).toEqual([]);
  });

  it('drops a check that was already due', () => {
    const { clock, watch, told } = startWatch();
    watch.onWrite(1);
    clock.stall(stallMs);
    clock.wake();
    watch.stop();
    clock.advance(10_000);
    expect([told.length, clock.timers]).toEqual([0, 0]);
  });

  it('starts no timer if the store reports a full disk while closing', () => {
    const { clock, watch, told } = startWatch();
    watch.stop();
    watch.setHasFreeSpace(false);
    expect([clock.timers, told.length]).toEqual([0, 0]);
  });
});

describe('a slow disk', () => {
  it('is stalled only after four times its recent latency', () => {
    const { clock, watch, told, usual } = startWatch();
    usual.ms = 500;
    watch.onWrite(1);
    clock.advance(1_999);
    expect(told).toEqual([]);
    clock.advance(1);
    expect(watch.condition).toBe('stalled');
  });

  it('is always stalled after five times stallMs', () => {
    const { clock, watch, usual } = startWatch();
    usual.ms = 60_000;
    watch.onWrite(1);
    clock.advance(5 * stallMs);
    expect(watch.condition).toBe('stalled');
  });

  it('gets extra time only while a large write is pending', () => {
    const { clock, watch, told } = startWatch();
    watch.onWrite(1, 8_000_000);
    clock.advance(1_199);
    expect(told).toEqual([]);
    watch.onPersisted(1);
    watch.onWrite(2);
    clock.advance(2 * stallMs);
    expect(watch.condition).toBe('stalled');
  });

  it('has its latency sampled on one write at a time', () => {
    const { clock, watch, synced } = startWatch();
    watch.onWrite(1);
    clock.advance(5);
    watch.onWrite(2);
    clock.advance(5);
    watch.onPersisted(1);
    watch.onWrite(3);
    clock.advance(20);
    watch.onPersisted(3);
    expect(synced).toEqual([10, 20]);
  });
});
