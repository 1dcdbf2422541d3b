/**
 * Adaptive timeouts: election timeouts grow with disk latency and event-loop lag (§5.6), and never
 * fall below the settings.
 */
import { expect } from 'vitest';
import { type Cases, runCases } from '../../testSupport/charts/cases.js';
import {
  appendEntries,
  preVote,
  requestPreVote,
  requestVote,
} from '../../testSupport/charts/script.js';
import type { ServerHarness } from '../../testSupport/charts/serverHarness.js';

const electionTimers = (minMs: number, maxMs: number) => [
  { type: 'setTimer', timer: 'election', minMs, maxMs },
];
const defaultTimers = electionTimers(200, 400);

/** Starts another election by winning the pre-vote. No real votes follow. */
function campaign(s1: ServerHarness): ServerHarness {
  s1.timesOut();
  const { currentTerm: term } = s1.context;
  return s1.receives(preVote({ term, forTerm: term + 1, granted: true }));
}

export const slowServers: Cases = {
  'every role records latency measurements without other effects': (start) => {
    for (const s1 of [
      start(),
      start().asPreCandidate(),
      start().asCandidate(),
      start().asLeader(),
    ]) {
      const { role } = s1;
      expect(s1.isSlow(150, 20).effects).toEqual([]);
      expect(s1.role).toBe(role);
      expect(s1.context.pace).toMatchObject({ syncMs: 150, pauseMs: 20 });
    }
  },

  'a candidate’s timeout allows for its own and the voters’ fsync': (start) => {
    expect(start().asCandidate().timers).toEqual(defaultTimers);
    expect(start().isSlow(20).asCandidate().timers).toEqual(defaultTimers);
    expect(start().isSlow(150).asCandidate().timers).toEqual(electionTimers(600, 1_200));
  },

  'a candidate’s timeout allows for the round trip measured in the pre-vote': (start) => {
    const s1 = start().timesOut();
    s1.nowMs += 150;
    const { currentTerm: term } = s1.context;
    s1.receives(preVote({ term, forTerm: term + 1, granted: true }));
    expect(s1.timers).toEqual(electionTimers(300, 600));
  },

  'a voter waits for the result as long as a candidate does': (start) => {
    const s1 = start()
      .isSlow(150)
      .receives(requestVote({ term: 5 }));
    expect(s1.timers.at(-1)).toEqual(electionTimers(600, 1_200)[0]);
    const s2 = start()
      .isSlow(150)
      .asPreCandidate()
      .receives(requestVote({ term: 5 }));
    expect(s2.timers.at(-1)).toEqual(electionTimers(600, 1_200)[0]);
  },

  'the timeout doubles with each failed election, up to four times': (start) => {
    const s1 = start();
    expect(campaign(s1).timers).toEqual(defaultTimers);
    expect(campaign(s1).timers).toEqual(electionTimers(400, 800));
    expect(campaign(s1).timers).toEqual(electionTimers(800, 1_600));
    expect(campaign(s1).timers).toEqual(electionTimers(800, 1_600));
    const { currentTerm: term } = s1.context;
    s1.receives(appendEntries({ term, prevIndex: 1, prevTerm: 1 }));
    expect(campaign(s1).timers).toEqual(defaultTimers);
  },

  'a follower’s timeout grows with event-loop lag, but not with disk latency': (start) => {
    const heartbeat = appendEntries({ term: 1, prevIndex: 1, prevTerm: 1 });
    expect(start().isSlow(150).receives(heartbeat).timers).toEqual(defaultTimers);
    expect(start().isSlow(0, 40).receives(heartbeat).timers).toEqual(defaultTimers);
    expect(start().isSlow(0, 150).receives(heartbeat).timers).toEqual(electionTimers(400, 800));
  },

  'only a message fragment from the leader restarts the election timer': (start) => {
    const fragment = { type: 'pieceArrived', from: 'S2', atMs: 0 } as const;
    const s1 = start();
    expect(s1.step(fragment).timers).toEqual([]);
    s1.receives(appendEntries({ from: 'S2', term: 1, prevIndex: 1, prevTerm: 1 }));
    expect(s1.step(fragment).timers).toEqual(defaultTimers);
    expect(s1.step({ ...fragment, from: 'S3' }).timers).toEqual([]);
  },

  'a message fragment counts as a heartbeat for stickiness': (start) => {
    const s1 = start().receives(appendEntries({ from: 'S2', term: 1, prevIndex: 1, prevTerm: 1 }));
    for (let fragment = 0; fragment < 10; fragment++) {
      s1.nowMs += 100;
      s1.step({ type: 'pieceArrived', from: 'S2', atMs: s1.nowMs });
    }
    s1.receives(requestPreVote({ from: 'S3', term: 2 }));
    expect(s1.answer).toMatchObject({ type: 'PreVoteResponse', voteGranted: false });
  },

  'CPU contention extends the timeout, until the leader’s connection closes': (start) => {
    const heartbeat = appendEntries({ from: 'S2', term: 1, prevIndex: 1, prevTerm: 1 });
    const s1 = start().isSlow(0, 0, 400);
    expect(s1.receives(heartbeat).timers).toEqual(electionTimers(800, 1_600));
    s1.nowMs += 30;
    const ended = { type: 'connectionEnded', atMs: s1.nowMs } as const;
    expect(s1.step({ ...ended, from: 'S3' }).timers).toEqual([]);
    // The configured timeout, counted from the last contact.
    expect(s1.step({ ...ended, from: 'S2' }).timers).toEqual(electionTimers(170, 370));
    s1.nowMs += 170;
    s1.receives(requestPreVote({ from: 'S3', term: 2 }));
    expect(s1.answer).toMatchObject({ type: 'PreVoteResponse', voteGranted: true });
  },

  'the timeout stays random when the connection of a long silent leader closes': (start) => {
    const heartbeat = appendEntries({ from: 'S2', term: 1, prevIndex: 1, prevTerm: 1 });
    for (const silenceMs of [200, 399, 700]) {
      const s1 = start().isSlow(0, 0, 400).receives(heartbeat);
      s1.step({ type: 'connectionEnded', from: 'S2', atMs: s1.nowMs + silenceMs });
      expect(s1.timers).toEqual(electionTimers(0, 200));
    }
  },

  'a paused leader sends heartbeats first, and checks its quorum on the next timer': (start) => {
    const s1 = start().asServing();
    s1.nowMs += 5_000;
    s1.step({ type: 'heartbeatOverdue', atMs: s1.nowMs });
    expect(s1.sent('AppendEntriesRequest')).toMatchObject([
      { to: 'S2', message: { entries: [] } },
      { to: 'S3', message: { entries: [] } },
    ]);
    expect(s1.role).toBe('leader');
    expect(s1.firesHeartbeat().role).toBe('follower');
  },

  'a late heartbeat temporarily extends the timeout': (start) => {
    const heartbeat = appendEntries({ term: 1, prevIndex: 1, prevTerm: 1 });
    const s1 = start().receives(heartbeat);
    s1.nowMs += 300;
    expect(s1.receives(heartbeat).timers).toEqual(electionTimers(600, 1_200));
    for (let heartbeatCount = 0; heartbeatCount < 60; heartbeatCount++) {
      s1.nowMs += 50;
      s1.receives(heartbeat);
    }
    expect(s1.timers).toEqual(defaultTimers);
  },

  'check quorum allows extra time for followers with much data in flight': (start) => {
    const s1 = start().asServing();
    s1.receivesCommands(4_000_000);
    s1.nowMs += 600;
    expect(s1.firesHeartbeat().role).toBe('leader');
    s1.nowMs += 400;
    expect(s1.firesHeartbeat().role).toBe('follower');
  },

  'timeouts are capped at ten times the settings': (start) => {
    expect(start().isSlow(60_000).asCandidate().timers).toEqual(electionTimers(2_000, 4_000));
  },

  'with slow disks, a follower defers to a pre-candidate once': (start) => {
    const request = requestPreVote({ term: 2 });
    expect(start().receives(request).timers).toEqual([]);
    const s1 = start().isSlow(150);
    expect(s1.receives(request).timers).toEqual(electionTimers(600, 1_200));
    expect(s1.receives(request).timers).toEqual([]);
    // Contact with a leader resets this; then the leader fails.
    s1.receives(appendEntries({ term: 1, prevIndex: 1, prevTerm: 1 }));
    s1.nowMs += 400;
    expect(s1.receives(request).timers).toEqual(electionTimers(600, 1_200));
  },

  'leaders and pre-candidates do not defer to a pre-candidate': (start) => {
    const s1 = start().isSlow(150).asLeader();
    s1.nowMs += 10_000;
    const { currentTerm } = s1.context;
    expect(s1.receives(requestPreVote({ term: currentTerm + 1, lastTerm: 9 })).timers).toEqual([]);
    const s2 = start().isSlow(150).asPreCandidate();
    expect(s2.receives(requestPreVote({ term: 2 })).timers).toEqual([]);
  },
};

runCases(import.meta.filename, 'Slow servers (§5.6)', slowServers);
