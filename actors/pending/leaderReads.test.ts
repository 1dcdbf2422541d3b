/** Tests reads at the leader, and the ticks that advance log time. */
import { describe, expect, it } from 'vitest';
import { type ProposedEntry, proposal } from '../../machines/state/entry.js';
import { stateMachineOf } from '../../testSupport/harnesses/actorHarness.js';
import { ManualClock } from '../../testSupport/manualClock.js';
import type { SettleCallback } from '../outcome.js';
import { LeaderReads } from './leaderReads.js';

/** Returns a leader with a timer due at `due.ms`. The test settles its proposals. */
function startReads(dueMs?: number) {
  const clock = new ManualClock();
  const timer: { ms: number | undefined } = { ms: dueMs };
  const flags = { isLeader: true, mayPropose: true };
  const proposed: { entry: ProposedEntry; settle: SettleCallback }[] = [];
  const errors: unknown[] = [];
  const reads = new LeaderReads({
    stateMachine: stateMachineOf({ dueMs: () => timer.ms }),
    clock,
    isLeader: () => flags.isLeader,
    propose(entry, settle) {
      if (flags.mayPropose) proposed.push({ entry, settle });
      return flags.mayPropose;
    },
    onTickDue: () => proposed.push({ entry: proposal('tick'), settle: () => {} }),
    runGuarded(run) {
      try {
        run();
      } catch (error) {
        errors.push(error);
      }
    },
  });
  /** Adds a read confirmed at `readIndex`, and returns the list that receives its outcome. */
  const addConfirmedRead = (readIndex: number): string[] => {
    const outcomes: string[] = [];
    reads.queue.add((rejection) => outcomes.push(rejection ?? 'ok'));
    reads.queue.confirm(reads.queue.nextBatch()!, readIndex);
    return outcomes;
  };
  return { clock, due: timer, now: flags, proposed, errors, reads, confirmed: addConfirmedRead };
}

describe('a read', () => {
  it('is served once its read index is applied, without a tick', () => {
    const { reads, confirmed: addConfirmedRead, proposed } = startReads();
    const outcomes = addConfirmedRead(5);
    reads.serveReady(4);
    expect(outcomes).toEqual([]);
    reads.serveReady(5);
    expect(outcomes).toEqual(['ok']);
    expect(proposed).toEqual([]);
  });

  it('waits for a tick if a timer is due, and shares it with other ready reads', () => {
    const { clock, reads, confirmed: addConfirmedRead, proposed } = startReads(100);
    clock.stall(100);
    const outcomes = [addConfirmedRead(5), addConfirmedRead(5), addConfirmedRead(6)];
    reads.serveReady(5);
    expect(proposed.map(({ entry }) => entry.kind)).toEqual(['tick']);
    expect(outcomes).toEqual([[], [], []]);
    proposed[0]!.settle({ type: 'done', index: 6, value: undefined });
    expect(outcomes).toEqual([['ok'], ['ok'], []]);
  });

  it('fails if its tick is not applied', () => {
    const { now: flags, reads, confirmed: addConfirmedRead, proposed } = startReads(0);
    const lost = addConfirmedRead(5);
    reads.serveReady(5);
    proposed[0]!.settle({ type: 'notDone', reason: 'another entry took its place' });
    expect(lost).toEqual(['the leader changed during the read']);
    flags.mayPropose = false;
    const unproposed = addConfirmedRead(5);
    reads.serveReady(5);
    expect(unproposed).toEqual(['the leader changed during the read']);
  });

  it('survives losing leadership only if its read index is committed, and fails on stop', () => {
    const { reads, confirmed: addConfirmedRead } = startReads();
    const [committed, uncommitted] = [addConfirmedRead(5), addConfirmedRead(9)];
    reads.onLeadershipLost('deposed', 5);
    expect([committed, uncommitted]).toEqual([[], ['deposed']]);
    reads.stop('stopped');
    expect(committed).toEqual(['stopped']);
  });
});

describe('a tick', () => {
  it('is proposed when a timer is due, and not before', () => {
    const { clock, reads, proposed } = startReads(1_000);
    reads.scheduleTick();
    clock.advance(999);
    expect(proposed).toEqual([]);
    clock.advance(1);
    expect(proposed.map(({ entry }) => entry.kind)).toEqual(['tick']);
    expect(clock.timers).toBe(0);
  });

  it('is not postponed by a stream of entries', () => {
    const { clock, reads, proposed } = startReads(0);
    for (let entry = 0; entry < 10; entry++) {
      reads.scheduleTick();
      clock.advance(0.25);
    }
    expect(proposed.length).toBeGreaterThan(0);
  });

  it('is rescheduled if the wall clock was set back', () => {
    const { clock, reads, proposed } = startReads(1_000);
    reads.scheduleTick();
    clock.wallAheadMs = -500;
    clock.advance(1_000);
    expect([proposed.length, clock.timers]).toEqual([0, 1]);
    clock.advance(500);
    expect(proposed).toHaveLength(1);
  });

  it('is scheduled once, for the earliest timer', () => {
    const { clock, due: timer, reads, proposed } = startReads(1_000);
    reads.scheduleTick();
    timer.ms = 400;
    reads.scheduleTick();
    expect(clock.timers).toBe(1);
    clock.advance(400);
    expect(proposed).toHaveLength(1);
    timer.ms = undefined;
    reads.scheduleTick();
    expect(clock.timers).toBe(0);
  });

  it('is not proposed after losing leadership or stopping', () => {
    for (const end of ['leave', 'stop', 'silently'] as const) {
      const { clock, now: flags, reads, proposed } = startReads(1_000);
      reads.scheduleTick();
      flags.isLeader = false;
      if (end === 'leave') reads.onLeadershipLost('deposed', 0);
      if (end === 'stop') reads.stop('stopped');
      if (end !== 'silently') expect(clock.timers).toBe(0);
      clock.advance(5_000);
      expect([proposed.length, clock.timers]).toEqual([0, 0]);
    }
  });

  it('passes a state machine error to runGuarded', () => {
    const { clock, due: timer, reads, errors } = startReads(1_000);
    reads.scheduleTick();
    Object.defineProperty(timer, 'ms', {
      get() {
        throw new Error('no idea');
      },
    });
    clock.advance(1_000);
    expect(errors).toEqual([new Error('no idea')]);
  });
});

it('a tick keeps its timer while its due time stays the same', () => {
  const { clock, reads } = startReads(100);
  reads.scheduleTick();
  clock.advance(10);
  reads.scheduleTick();
  expect(clock.scheduled).toBe(1);
});
