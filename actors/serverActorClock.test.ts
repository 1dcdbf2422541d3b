/** Tests a server whose wall clock is wrong. */
import { describe, expect, it } from 'vitest';
import { proposal } from '../machines/entry.js';
import { appendEntries } from '../properties/testSupport/charts/script.js';
import { ActorHarness } from '../properties/testSupport/harnesses/actorHarness.js';
import { ManualClock } from '../properties/testSupport/manualClock.js';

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
