import { describe, expect, it } from 'vitest';
import { load, start } from '../../testSupport/runs/busyRun.js';
import { benign } from '../schedule.js';
import type { FaultEvent, StepEvent, TraceEvent } from '../trace.js';
import type { Fault } from './fault.js';
import { type Deed, isTrigger, triggerDescriptions } from './trigger.js';

const snapshots = {
  settings: { snapshotAfterEntries: 4, trailingEntriesMax: 0, chunkBytesMax: 50 },
};
const segments = { ...snapshots, segmentBytes: 2_048, segmentRecordsMax: 5 };
/** Schedule options that some triggers need in order to occur. */
const requiredOptions: Partial<Record<Deed, object>> = {
  receiver: snapshots,
  snapshotter: snapshots,
  turner: segments,
  remover: segments,
};

/**
 * Five servers under load. The first leader is isolated, so that logs diverge. Another server is
 * isolated long enough to need a snapshot, and a third crashes.
 */
const eventful = {
  ...benign(5, 3_000),
  load: [...load, ...load.map((item) => ({ ...item, at: item.at + 1_000 }))],
  windows: [
    { at: 700, dur: 700, fault: { kind: 'isolate', server: 'leader' } },
    { at: 650, dur: 1_000, fault: { kind: 'isolate', server: 4 } },
    { at: 1_800, dur: 50, fault: { kind: 'crash', server: 2 } },
  ] as const,
};

/** Returns the trace of that run with one more fault, armed at 600 ms. */
function traceOf(when: Deed, fault: Fault): TraceEvent[] {
  const trace: TraceEvent[] = [];
  const simulation = start({ ...eventful, ...requiredOptions[when] }).fork({
    onEvent: (event) => trace.push(event),
  });
  simulation.inject({ at: 600, when, dur: 100, fault });
  simulation.runUntil(3_000);
  return trace;
}

/** Returns the event that started the fault, and the step that caused it. */
function faultStart(trace: readonly TraceEvent[], kind: Fault['kind']) {
  const index = trace.findIndex((event) => event.type === 'fault' && event.fault.kind === kind);
  const cause = trace.slice(0, index).findLast((event) => event.number === trace[index]?.cause);
  return { fault: trace[index] as FaultEvent | undefined, cause: cause as StepEvent | undefined };
}

/** Caches one run for each trigger, in which the triggering server is killed. */
const killsByTrigger = new Map<Deed, ReturnType<typeof faultStart>>();
function killedAt(trigger: Deed) {
  const cached = killsByTrigger.get(trigger);
  if (cached !== undefined) return cached;
  const result = faultStart(traceOf(trigger, { kind: 'kill', server: trigger }), 'kill');
  killsByTrigger.set(trigger, result);
  return result;
}

describe('a trigger', () => {
  for (const trigger of Object.keys(triggerDescriptions) as Deed[]) {
    it(`starts a fault on the server that fires it: ${trigger}`, () => {
      const { fault, cause } = killedAt(trigger);
      expect(fault, trigger).toBeDefined();
      // A vote counts when the response is sent, which is after the step.
      if (trigger !== 'voter') expect(fault!.server).toBe(cause!.server);
    });
  }

  it('fires in the matching step of the server', () => {
    const event = (trigger: Deed) => killedAt(trigger).cause!;
    expect(event('elected')).toMatchObject({ role: 'leader' });
    expect(event('deposed').role).not.toBe('leader');
    expect(event('truncator').event).toBe('AppendEntriesRequest');
    expect(event('receiver').event).toBe('InstallSnapshotRequest');
    expect(event('quorum').event).toBe('persisted');
    expect(event('brink').event).toBe('persisted');
    expect(event('snapshotter').event).toMatch(/^snapshot(Taken|Stored)$/u);
  });

  it('can start a fault on another server or on the network', () => {
    const leader = traceOf('quorum', { kind: 'kill', server: 'leader' });
    const { fault, cause } = faultStart(leader, 'kill');
    expect(cause!.event).toBe('persisted');
    expect(cause!.commitIndex).toBeLessThan(cause!.lastIndex);
    expect(fault!.server).toBeDefined();
    const { fault: loss } = faultStart(traceOf('writer', { kind: 'loss', percent: 5 }), 'loss');
    expect(loss!.server).toBeUndefined();
  });

  it('is distinct from server numbers and roles', () => {
    expect(['leader', 'follower', 0, undefined].some(isTrigger)).toBe(false);
    expect(isTrigger('voter')).toBe(true);
  });
});
