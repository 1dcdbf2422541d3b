/** Tests of the events derived from statechart steps, and their reasons. */
import { describe, expect, it } from 'vitest';
import type { ServerSnapshot } from '../../machines/server.js';
import type { ServerEvent } from '../../machines/state/context.js';
import {
  appendEntries,
  appended,
  conflicted,
  preVote,
  requestVote,
  vote,
} from '../../testSupport/charts/script.js';
import { ServerHarness, type ServerSetup } from '../../testSupport/charts/serverHarness.js';
import { detectLostEntries, leadershipEventsOf, type RaftEvent } from './raftEvents.js';

/** A test server that records the events of its latest step. */
class RecordingStage extends ServerHarness {
  events: readonly RaftEvent[] = [];

  override step(event: ServerEvent): this {
    const before: ServerSnapshot = this.snapshot;
    super.step(event);
    this.events = leadershipEventsOf(event, before, this.snapshot);
    return this;
  }
}

function start(setup: ServerSetup = {}): RecordingStage {
  return new RecordingStage(setup);
}

/** Returns a leader that is transferring leadership to S2. */
function transferring(): RecordingStage {
  const s1 = start().asServing();
  return s1.step({ type: 'TransferLeadership', to: 'S2', atMs: s1.nowMs });
}

describe('an election', () => {
  it('is reported when it starts, not during the pre-vote', () => {
    const s1 = start().timesOut();
    expect(s1.events).toEqual([]);
    s1.receives(preVote({ term: 1, forTerm: 2, granted: true }));
    expect(s1.events).toEqual([{ type: 'electionStarted', term: 2, reason: 'leaderSilent' }]);
  });

  it('has the reason transfer if the leader requested it', () => {
    const s1 = start().receives(appendEntries({ term: 2, prevIndex: 1, prevTerm: 1 }));
    s1.receives({ type: 'TimeoutNowRequest', from: 'S2', atMs: 0, term: 2 });
    expect(s1.events).toEqual([{ type: 'electionStarted', term: 3, reason: 'transfer' }]);
  });

  it('is reported when it is won', () => {
    const s1 = start().asCandidate().saves();
    s1.receives(vote({ term: 2, granted: true }));
    expect(s1.events).toEqual([{ type: 'electionWon', term: 2 }]);
  });

  it('of a single server is reported as started and won, once each', () => {
    const s1 = start({ voters: ['S1'] });
    const events: RaftEvent[] = [];
    for (const step of [() => s1.timesOut(), () => s1.saves()]) {
      step();
      events.push(...s1.events);
    }
    expect(events).toEqual([
      { type: 'electionStarted', term: 2, reason: 'leaderSilent' },
      { type: 'electionWon', term: 2 },
    ]);
  });
});

describe('loss of leadership', () => {
  it('to a newer term is reported with the old term', () => {
    const s1 = start().asServing();
    s1.receives(appendEntries({ term: 7 }));
    expect(s1.events).toEqual([{ type: 'leadershipLost', term: 2, reason: 'newerTerm' }]);
  });

  it('for lack of a quorum is reported with that reason', () => {
    const s1 = start().asServing();
    s1.nowMs = 1_000;
    s1.firesHeartbeat();
    expect(s1.role).toBe('follower');
    expect(s1.events).toEqual([{ type: 'leadershipLost', term: 2, reason: 'noQuorum' }]);
  });
});

describe('a transfer', () => {
  it('is reported with its target when it starts', () => {
    expect(transferring().events).toEqual([{ type: 'transferStarted', to: 'S2' }]);
  });

  it('is reported as aborted after an election timeout', () => {
    const s1 = transferring();
    s1.nowMs = 300;
    s1.receives(appended({ term: 2, match: 2 })).firesHeartbeat();
    expect(s1.events).toEqual([]);
    s1.nowMs = 400;
    s1.firesHeartbeat();
    expect(s1.events).toEqual([{ type: 'transferAborted', to: 'S2' }]);
    expect(s1.role).toBe('leader');
  });

  it('that succeeds is reported as lost leadership, not as aborted', () => {
    const s1 = transferring();
    s1.receives(requestVote({ term: 3, isTransfer: true }));
    expect(s1.events).toEqual([{ type: 'leadershipLost', term: 2, reason: 'newerTerm' }]);
  });
});

describe('any other step', () => {
  it('produces no event', () => {
    const s1 = start().asServing();
    s1.receivesCommands(10);
    expect(s1.events).toEqual([]);
    s1.firesHeartbeat();
    expect(s1.events).toEqual([]);
    const s2 = start().receives(appendEntries({ term: 2, prevIndex: 1, prevTerm: 1 }));
    expect(s2.events).toEqual([]);
  });
});

describe('a follower whose log ends before what it has acknowledged', () => {
  it('is reported once', () => {
    const s1 = start({ log: [1, 1, 1] }).asServing();
    const { currentTerm: term } = s1.context;
    s1.receives(appended({ term, match: 4 }));
    const rejection = conflicted({ term, prevIndex: 4, conflictTerm: 0, conflictIndex: 2 });
    const events = [0, 1_000, 1_000].map((sentMs) => {
      const before: ServerSnapshot = s1.snapshot;
      const event = { ...rejection, sentMs };
      s1.receives(event);
      return detectLostEntries(event, before, s1.snapshot);
    });
    expect(events).toEqual([
      undefined,
      { type: 'entriesForgotten', by: 'S2', index: 4 },
      undefined,
    ]);
  });
});
