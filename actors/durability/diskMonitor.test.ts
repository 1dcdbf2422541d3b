/** Tests detection of stalled and full disks, recovery, and the absence of false alarms. */
import { describe, expect, it } from 'vitest';
import { ManualClock } from '../../testSupport/manualClock.js';
import { DiskMonitor } from './diskMonitor.js';

const stallMs = 400;

function startMonitor() {
  const clock = new ManualClock();
  const changes: string[] = [];
  const polls: number[] = [];
  const samples: number[] = [];
  const recentLatency = { ms: 0 };
  const monitor: DiskMonitor = new DiskMonitor({
    clock,
    stallMs,
    recentLatencyMs: () => recentLatency.ms,
    onLatencySample: (ms) => samples.push(ms),
    checkFreeSpace: () => polls.push(clock.monotonicMs()),
    onChange: (disk) => changes.push(`${disk} at ${clock.monotonicMs()}`),
  });
  return {
    clock,
    watch: monitor,
    told: changes,
    searches: polls,
    synced: samples,
    usual: recentLatency,
  };
}

describe('a responsive disk', () => {
  it('stays ok, without notifications', () => {
    const { clock, watch: monitor, told: changes } = startMonitor();
    for (let number = 1; number <= 20; number++) {
      monitor.onWrite(number);
      clock.advance(stallMs - 1);
      monitor.onPersisted(number);
    }
    clock.advance(10_000);
    expect([monitor.condition, changes, clock.timers]).toEqual(['ok', [], 0]);
  });

  it('stays ok with many pending writes, as long as each completes in time', () => {
    const { clock, watch: monitor, told: changes } = startMonitor();
    for (let number = 1; number <= 20; number++) monitor.onWrite(number);
    for (let number = 1; number <= 20; number++) {
      clock.advance(stallMs - 1);
      monitor.onPersisted(number);
    }
    expect(changes).toEqual([]);
  });

  it('needs only one timer for many writes', () => {
    const { clock, watch: monitor } = startMonitor();
    for (let number = 1; number <= 1_000; number++) {
      monitor.onWrite(number);
      monitor.onPersisted(number);
    }
    expect(clock.timers).toBe(1);
    expect(clock.scheduled).toBe(1);
  });
});

describe('a disk whose write hangs', () => {
  it('is reported as stalled once, and as ok when the write completes', () => {
    const { clock, watch: monitor, told: changes } = startMonitor();
    monitor.onWrite(1);
    clock.advance(stallMs - 1);
    expect(monitor.condition).toBe('ok');
    clock.advance(1);
    expect(monitor.condition).toBe('stalled');
    clock.advance(3_000);
    monitor.onPersisted(1);
    expect(monitor.condition).toBe('ok');
    expect(changes).toEqual(['stalled at 400', 'ok at 3400']);
    clock.advance(10_000);
    expect([changes.length, clock.timers]).toEqual([2, 0]);
  });

  it('is stalled even if the previous write completed in time', () => {
    const { clock, watch: monitor, told: changes } = startMonitor();
    monitor.onWrite(1);
    clock.advance(300);
    monitor.onWrite(2);
    monitor.onPersisted(1);
    clock.advance(stallMs - 1);
    expect(changes).toEqual([]);
    clock.advance(1);
    expect(changes).toEqual(['stalled at 700']);
  });

  it('is reported again if it hangs again', () => {
    const { clock, watch: monitor, told: changes } = startMonitor();
    for (const number of [1, 2]) {
      monitor.onWrite(number);
      clock.advance(stallMs);
      monitor.onPersisted(number);
      clock.advance(1_000);
    }
    expect(changes.map((text) => text.split(' ')[0])).toEqual(['stalled', 'ok', 'stalled', 'ok']);
  });

  it('is not reported as stalled after a process pause', () => {
    const { clock, watch: monitor, told: changes } = startMonitor();
    monitor.onWrite(1);
    clock.stall(60_000); // the write completed during the pause
    clock.wake();
    monitor.onPersisted(1);
    clock.settle();
    expect([monitor.condition, changes]).toEqual(['ok', []]);
  });
});

describe('a disk without free space', () => {
  it('is reported as full, polled every second, and ok once it has space', () => {
    const { clock, watch: monitor, told: changes, searches: polls } = startMonitor();
    clock.advance(500);
    monitor.setHasFreeSpace(false);
    expect(monitor.condition).toBe('full');
    clock.advance(999);
    expect(polls).toEqual([]);
    clock.advance(1);
    monitor.setHasFreeSpace(false);
    clock.advance(1_000);
    monitor.setHasFreeSpace(false);
    expect(polls).toEqual([1_500, 2_500]);
    monitor.setHasFreeSpace(true);
    clock.advance(10_000);
    expect([monitor.condition, polls.length, clock.timers]).toEqual(['ok', 2, 0]);
    expect(changes).toEqual(['full at 500', 'ok at 2500']);
  });

  it('is polled once a second despite repeated reports', () => {
    const { clock, watch: monitor, searches: polls } = startMonitor();
    for (let report = 0; report < 5; report++) monitor.setHasFreeSpace(false);
    expect(clock.timers).toBe(1);
    clock.advance(1_000);
    expect(polls).toEqual([1_000]);
  });

  it('does not count the wait for space as latency', () => {
    const { clock, watch: monitor, synced: samples } = startMonitor();
    monitor.onWrite(1);
    monitor.setHasFreeSpace(false);
    monitor.onWrite(2);
    clock.advance(600_000);
    monitor.onPersisted(2);
    monitor.setHasFreeSpace(true);
    monitor.onWrite(3);
    clock.advance(3);
    monitor.onPersisted(3);
    expect(samples).toEqual([3]);
  });

  it('is reported as full even if it is also stalled', () => {
    const { clock, watch: monitor, told: changes } = startMonitor();
    monitor.onWrite(1);
    clock.advance(stallMs);
    monitor.setHasFreeSpace(false);
    expect(monitor.condition).toBe('full');
    monitor.setHasFreeSpace(true);
    expect(monitor.condition).toBe('stalled');
    monitor.onPersisted(1);
    expect(changes.map((text) => text.split(' ')[0])).toEqual(['stalled', 'full', 'stalled', 'ok']);
  });
});

describe('a stopped monitor', () => {
  it('leaves no timer, and reports nothing more', () => {
    const { clock, watch: monitor, told: changes } = startMonitor();
    monitor.onWrite(1);
    monitor.setHasFreeSpace(false);
    changes.length = 0;
    monitor.stop();
    expect(clock.timers).toBe(0);
    clock.advance(10_000);
    expect(changes).toEqual([]);
  });

  it('drops a check that was already due', () => {
    const { clock, watch: monitor, told: changes } = startMonitor();
    monitor.onWrite(1);
    clock.stall(stallMs);
    clock.wake();
    monitor.stop();
    clock.advance(10_000);
    expect([changes.length, clock.timers]).toEqual([0, 0]);
  });

  it('starts no timer if the store reports a full disk while closing', () => {
    const { clock, watch: monitor, told: changes } = startMonitor();
    monitor.stop();
    monitor.setHasFreeSpace(false);
    expect([clock.timers, changes.length]).toEqual([0, 0]);
  });
});

describe('a slow disk', () => {
  it('is stalled only after four times its recent latency', () => {
    const { clock, watch: monitor, told: changes, usual: recentLatency } = startMonitor();
    recentLatency.ms = 500;
    monitor.onWrite(1);
    clock.advance(1_999);
    expect(changes).toEqual([]);
    clock.advance(1);
    expect(monitor.condition).toBe('stalled');
  });

  it('is always stalled after five times stallMs', () => {
    const { clock, watch: monitor, usual: recentLatency } = startMonitor();
    recentLatency.ms = 60_000;
    monitor.onWrite(1);
    clock.advance(5 * stallMs);
    expect(monitor.condition).toBe('stalled');
  });

  it('gets extra time only while a large write is pending', () => {
    const { clock, watch: monitor, told: changes } = startMonitor();
    monitor.onWrite(1, 8_000_000);
    clock.advance(1_199);
    expect(changes).toEqual([]);
    monitor.onPersisted(1);
    monitor.onWrite(2);
    clock.advance(2 * stallMs);
    expect(monitor.condition).toBe('stalled');
  });

  it.each([
    [4_000_000, 'stalled at 1800'],
    [8_000_000, 'stalled at 2200'],
  ])('gets extra time for %i bytes behind a large write', (bytes, change) => {
    const { clock, watch: monitor, told: changes } = startMonitor();
    for (const [n, size] of [8_000_000, 10, bytes, 10].entries()) monitor.onWrite(n + 1, size);
    clock.advance(1_000);
    monitor.onPersisted(1);
    clock.advance(2_000);
    expect(changes).toEqual([change]);
  });

  it('has its latency sampled on one write at a time', () => {
    const { clock, watch: monitor, synced: samples } = startMonitor();
    monitor.onWrite(1);
    clock.advance(5);
    monitor.onWrite(2);
    clock.advance(5);
    monitor.onPersisted(1);
    monitor.onWrite(3);
    clock.advance(20);
    monitor.onPersisted(3);
    expect(samples).toEqual([10, 20]);
  });
});
