/** Tests of how a server with a wrong clock adopts the cluster's time. */
import { describe, expect, it } from 'vitest';
import { type EntryKind, proposal } from '../../machines/state/entry.js';
import { appendEntries } from '../../testSupport/charts/script.js';
import { ManualClock } from '../../testSupport/manualClock.js';
import { ClusterTime } from './clusterTime.js';
import { steadyClock } from './steadyClock.js';

const dayMs = 24 * 60 * 60 * 1000;
const trueTimeMs = 1_000 * dayMs;

/** Creates a server whose clock is `aheadMs` ahead and whose log ends at `lastStampMs`. */
function start(aheadMs: number, lastStampMs = 0) {
  const machine = new ManualClock();
  machine.wallAheadMs = trueTimeMs + aheadMs;
  const clock = steadyClock(machine, 3_600_000, () => expect.unreachable());
  const skews: number[] = [];
  const time = new ClusterTime(
    clock,
    () => lastStampMs,
    (ms) => skews.push(ms),
  );
  const receiveEntry = (stampMs: number, kind: EntryKind = 'command', commit = 4) => {
    const entry = { ...proposal(kind), index: 5, term: 1, stampMs };
    const message = appendEntries({ term: 1, prevIndex: 4, prevTerm: 1, commit });
    time.onAppendEntries({ ...message, entries: [entry] });
  };
  return { machine, clock, time, skews, receiveEntry };
}

describe('a server whose clock is wrong from the start', () => {
  it.each([dayMs, -dayMs])('adopts the log time if its clock is %i ms ahead', (aheadMs) => {
    const { machine, clock, skews, receiveEntry } = start(aheadMs);
    receiveEntry(trueTimeMs);
    expect(clock.wallMs()).toBe(trueTimeMs);
    machine.advance(60_000);
    expect(clock.wallMs()).toBe(trueTimeMs + 60_000);
    receiveEntry(trueTimeMs + 60_000);
    expect(skews).toEqual([aheadMs]);
    expect(clock.aheadMs()).toBe(aheadMs);
  });

  it('ignores entries that may be old or that repeat an earlier timestamp', () => {
    const { clock, receiveEntry } = start(0);
    receiveEntry(trueTimeMs - dayMs, 'command', 5);
    receiveEntry(trueTimeMs - dayMs, 'noOp');
    receiveEntry(trueTimeMs - dayMs, 'configuration');
    receiveEntry(trueTimeMs - 50_000); // within the assumed delivery delay
    expect(clock.wallMs()).toBe(trueTimeMs);
  });

  it('adopts the median of three clocks before any entry arrives', () => {
    const { clock, time, skews } = start(dayMs);
    time.onPeerTime('s2', trueTimeMs);
    expect(clock.wallMs()).toBe(trueTimeMs);
    time.onPeerTime('s3', trueTimeMs + 10);
    expect(clock.wallMs()).toBeLessThan(trueTimeMs + 1_000);
    expect(skews).toEqual([dayMs]);
  });

  it('tolerates a few seconds of handshake delay', () => {
    const { clock, time, skews } = start(0);
    time.onPeerTime('s2', trueTimeMs - 4_000);
    time.onPeerTime('s3', trueTimeMs - 4_000);
    expect([clock.wallMs(), skews]).toEqual([trueTimeMs, []]);
  });

  it('ignores a clock that is behind the log', () => {
    const { clock, time } = start(0, trueTimeMs - 1_000);
    time.onPeerTime('s2', trueTimeMs - dayMs);
    expect(clock.wallMs()).toBe(trueTimeMs);
  });

  it('is outvoted by a peer whose time is slightly behind the log', () => {
    const { clock, time } = start(dayMs, trueTimeMs - 500);
    time.onPeerTime('s2', trueTimeMs - 900);
    expect(clock.wallMs()).toBe(trueTimeMs - 900);
  });

  it('ignores other clocks once it has been leader', () => {
    const { clock, time } = start(dayMs);
    time.onLeadershipGained();
    time.onPeerTime('s2', trueTimeMs);
    time.onPeerTime('s3', trueTimeMs);
    expect(clock.wallMs()).toBe(trueTimeMs + dayMs);
  });
});

it.each([
  [1_000, 2],
  [1_001, 1],
])('a skew that shrinks to %i ms and returns has %i reports', (aheadMs, count) => {
  const { skews, receiveEntry } = start(aheadMs);
  for (const offsetMs of [dayMs, 0, dayMs]) receiveEntry(trueTimeMs + offsetMs);
  expect(skews).toHaveLength(count);
});

it.each([
  [5_000, -5_000],
  [5_001, dayMs],
])('a peer that is %i ms behind the log leaves a wrong clock %i ms ahead', (behindMs, aheadMs) => {
  const { clock, time } = start(dayMs, trueTimeMs);
  time.onPeerTime('s2', trueTimeMs - behindMs);
  expect(clock.wallMs()).toBe(trueTimeMs + aheadMs);
});

it('a server keeps its own time if every clock is behind the log', () => {
  const { clock, time } = start(0, trueTimeMs + dayMs);
  time.onPeerTime('s2', trueTimeMs - dayMs);
  expect(clock.wallMs()).toBe(trueTimeMs);
});
