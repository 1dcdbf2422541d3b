/** Tests a server whose wall clock is wrong. */

import { Subject } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { proposal } from '../../machines/state/entry.js';
import { appendEntries } from '../../testSupport/charts/script.js';
import { ActorHarness } from '../../testSupport/harnesses/actorHarness.js';
import { ManualClock } from '../../testSupport/manualClock.js';
import { memoryNetwork } from '../transport/memoryTransport.js';

describe('a server’s wall clock', () => {
  it('emits an event when it jumps, and log time ignores the jump', () => {
    const s1 = new ActorHarness().asServing();
    const { logTimeMs } = s1.status;
    s1.clock.wallAheadMs = 1e12;
    s1.proposes(1);
    s1.proposes(2);
    s1.clock.settle();
    s1.isReplicated();
    expect(s1.eventsOf('clockJumped')).toEqual([{ type: 'clockJumped', ms: 1e12 }]);
    expect(s1.status.logTimeMs - logTimeMs).toBeLessThan(1_000);
  });

  it('is ignored when far ahead: log time continues from the previous leader’s', () => {
    const clock = new ManualClock();
    clock.wallAheadMs = 1e12;
    const s1 = new ActorHarness({ clock }).asFollower();
    const written = { ...proposal('command'), index: 2, term: 2, stampMs: 1_000_000 };
    s1.receives(
      appendEntries({ from: 'S2', term: 2, prevIndex: 1, prevTerm: 1, entries: [written] }),
    );
    expect(s1.eventsOf('clockApart')).toMatchObject([{ ms: 1e12 - 1_000_000 }]);
    s1.asServing().proposes(1);
    clock.settle();
    const { stampMs } = s1.log.entryAt(s1.log.lastIndex)!;
    expect(stampMs).toBe(1_000_000 + clock.monotonicMs());
    expect(s1.status.clockAheadMs).toBe(1e12 - 1_000_000);
  });
});

it('a server adopts the time of its peers only until it has stamped an entry', () => {
  const clock = new ManualClock();
  const notices$ = new Subject();
  const transport = memoryNetwork({ defer: (run) => clock.defer(run) }).transport('S1');
  Object.defineProperty(transport, 'notices$', { value: notices$ });
  const s1 = new ActorHarness({ clock, transport, voters: ['S1'] }).asServing();
  for (const wallMs of [1e6, 2e6]) {
    for (const serverId of ['S2', 'S3']) notices$.next({ type: 'toldTime', serverId, wallMs });
    s1.proposes(1);
    clock.settle();
    expect(s1.status.logTimeMs).toBe(1e6);
  }
});

it('the status shows a clock only if it is more than a second ahead', () => {
  const s1 = new ActorHarness().asFollower();
  s1.clock.wallAheadMs = 1_000;
  expect(s1.status.clockAheadMs).toBeUndefined();
  s1.clock.wallAheadMs = 1_001;
  expect(s1.status.clockAheadMs).toBe(1_001);
});
