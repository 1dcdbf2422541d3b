/** Tests of how a server with a wrong clock adopts the cluster's time. */
import { describe, expect, it } from 'vitest';
import { type EntryKind, proposal } from '../../machines/entry.js';
import { ManualClock } from '../../properties/support/manualClock.js';
import { appendEntries } from '../../properties/support/script.js';
import { HeardTime } from './heardTime.js';
import { steadyClock } from './steadyClock.js';

const day = 24 * 60 * 60 * 1000;
const right = 1_000 * day;

/** Creates a server whose clock is `aheadMs` ahead and whose log ends at `lastStampMs`. */
function start(aheadMs: number, lastStampMs = 0) {
  const machine = new ManualClock();
  machine.wallAheadMs = right + aheadMs;
  const clock = steadyClock(machine, 3_600_000, () => expect.unreachable());
  const told: number[] = [];
  const time = new HeardTime(
    clock,
    () => lastStampMs,
    (ms) => told.push(ms),
  );
  const hears = (stampMs: number, kind: EntryKind = 'command', commit = 4) => {
    const entry = { ...proposal(kind), index: 5, term: 1, stampMs };
    const message = appendEntries({ term: 1, prevIndex: 4, prevTerm: 1, commit });
    time.heardLeader({ ...message, entries: [entry] });
  };
  return { machine, clock, time, told, hears };
}

describe('a server whose clock is wrong from the start', () => {
  it.each([day, -day])('adopts the log time if its clock is %i ms ahead', (aheadMs) => {
    const { machine, clock, told, hears } = start(aheadMs);
    hears(right);
    expect(clock.wallMs()).toBe(right);
    machine.advance(60_000);
    expect(clock.wallMs()).toBe(right + 60_000);
    hears(right + 60_000);
    expect(told).toEqual([aheadMs]);
    expect(clock.aheadMs).toBe(aheadMs);
  });

  it('ignores entries that may be old or that repeat an earlier timestamp', () => {
    const { clock, hears } = start(0);
    hears(right - day, 'command', 5);
    hears(right - day, 'noOp');
    hears(right - day, 'configuration');
    hears(right - 50_000); // within the assumed delivery delay
    expect(clock.wallMs()).toBe(right);
  });

  it('adopts the median of three clocks before any entry arrives', () => {
    const { clock, time, told } = start(day);
    time.heardServer('s2', right);
    expect(clock.wallMs()).toBe(right);
    time.heardServer('s3', right + 10);
    expect(clock.wallMs()).toBeLessThan(right + 1_000);
    expect(told).toEqual([day]);
  });

  it('tolerates a few seconds of handshake delay', () => {
    const { clock, time, told } = start(0);
    time.heardServer('s2', right - 4_000);
    time.heardServer('s3', right - 4_000);
    expect([clock.wallMs(), told]).toEqual([right, []]);
  });

  it('ignores a clock that is behind the log', () => {
    const { clock, time } = start(0, right - 1_000);
    time.heardServer('s2', right - day);
    expect(clock.wallMs()).toBe(right);
  });

  it('ignores other clocks once it has been leader', () => {
    const { clock, time } = start(day);
    time.leads();
    time.heardServer('s2', right);
    time.heardServer('s3', right);
    expect(clock.wallMs()).toBe(right + day);
  });
});
