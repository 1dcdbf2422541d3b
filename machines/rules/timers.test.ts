/**
 * Which events restart a follower's election timer (§5.2; thesis §4.2.3, §9.6). If other events
 * did, servers that cannot win could keep an electable one from campaigning.
 */
import { expect } from 'vitest';
import { type Cases, runCases } from '../../testSupport/charts/cases.js';
import {
  appendEntries,
  appended,
  preVote,
  requestPreVote,
  requestVote,
  vote,
} from '../../testSupport/charts/script.js';
import type { ServerEvent } from '../state/context.js';

const electionTimer = { type: 'setTimer', timer: 'election', minMs: 200, maxMs: 400 };
const heartbeatTimer = { type: 'setTimer', timer: 'heartbeat', minMs: 50, maxMs: 50 };

/** Events for a follower in term 4 with log [1, 4], and whether each restarts its timer. */
const followerEvents: readonly { event: ServerEvent; renews: boolean }[] = [
  // requests from a leader
  { event: appendEntries({ term: 4, prevIndex: 2, prevTerm: 4 }), renews: true },
  { event: appendEntries({ term: 4, prevIndex: 2, prevTerm: 4, terms: [4] }), renews: true },
  { event: appendEntries({ term: 4, prevIndex: 7, prevTerm: 4 }), renews: true },
  { event: appendEntries({ term: 5, prevIndex: 2, prevTerm: 4 }), renews: true },
  { event: appendEntries({ term: 3, prevIndex: 2, prevTerm: 3 }), renews: false },
  // requests from candidates
  { event: requestVote({ term: 4 }), renews: true },
  { event: requestVote({ term: 5 }), renews: true },
  { event: requestVote({ term: 4, lastTerm: 1, lastIndex: 9 }), renews: false },
  { event: requestVote({ term: 5, lastTerm: 1, lastIndex: 9 }), renews: false },
  { event: requestVote({ term: 3 }), renews: false },
  { event: requestPreVote({ term: 5 }), renews: false },
  { event: requestPreVote({ term: 5, lastTerm: 1, lastIndex: 9 }), renews: false },
  { event: requestPreVote({ term: 3 }), renews: false },
  // responses meant for an earlier role
  { event: vote({ term: 4, granted: true }), renews: false },
  { event: vote({ term: 5, granted: false }), renews: false },
  { event: preVote({ term: 4, forTerm: 5, granted: true }), renews: false },
  { event: preVote({ term: 5, forTerm: 5, granted: false }), renews: false },
  { event: appended({ term: 4, match: 2 }), renews: false },
  { event: appended({ term: 5, match: 2 }), renews: false },
  // events that a follower ignores
  { event: { type: 'timer.heartbeat', atMs: 0 }, renews: false },
  { event: { type: 'persisted', number: 1, lastIndex: 2, atMs: 0 }, renews: false },
  { event: { type: 'ClientRequest', proposals: [], wallMs: 0, atMs: 0 }, renews: false },
  { event: { type: 'ReadRequest', batch: 1, atMs: 0 }, renews: false },
];

export const timers: Cases = {
  'only leader requests and granted votes restart a follower’s election timer': (start) => {
    for (const { event, renews } of followerEvents) {
      const s1 = start({ log: [1, 4] }).step(event);
      expect(s1.role).toBe('follower');
      expect(s1.timers, JSON.stringify(event)).toEqual(renews ? [electionTimer] : []);
    }
  },

  'an ignored or rejected candidate does not restart the election timer': (start) => {
    const s1 = start({ log: [1, 4] }).receives(appendEntries({ term: 4 }));
    s1.receives(requestVote({ term: 5 }));
    expect(s1.timers).toEqual([]);
    s1.receives(requestPreVote({ term: 5 }));
    expect(s1.timers).toEqual([]);
    s1.receives(requestVote({ from: 'S3', term: 4, lastIndex: 1, lastTerm: 1 }));
    expect(s1.timers).toEqual([]);
  },

  'becoming a follower starts the election timer': (start) => {
    const messages = [appended({ term: 9, match: 1 }), requestVote({ term: 9, lastTerm: 0 })];
    for (const message of messages) {
      for (const s1 of [start().asPreCandidate(), start().asCandidate(), start().asLeader()]) {
        s1.nowMs = 1_000;
        expect(s1.receives(message).timers).toContainEqual(electionTimer);
      }
    }
  },

  'a new leader stops the election timer and starts the heartbeat timer': (start) => {
    const s1 = start().asLeader();
    expect(s1.timers).toEqual([{ type: 'clearTimer', timer: 'election' }, heartbeatTimer]);
    expect(s1.firesHeartbeat().timers).toEqual([heartbeatTimer]);
  },

  'each heartbeat goes to every follower (§5.2)': (start) => {
    const s1 = start({ voters: ['S1', 'S2'], learners: ['S3'] })
      .asServing()
      .firesHeartbeat();
    expect(s1.sends).toMatchObject([
      { to: 'S2', message: { term: 2, prevLogIndex: 2, prevLogTerm: 2, entries: [] } },
      { to: 'S3', message: { term: 2, prevLogIndex: 2, prevLogTerm: 2, entries: [] } },
    ]);
  },

  'a heartbeat does not wait for pending entry writes': (start) => {
    const s1 = start().asServing().receivesCommands(1);
    const pendingWrite = s1.context.writeNumber;
    for (const { awaits } of s1.firesHeartbeat().sends) expect(awaits).toBeLessThan(pendingWrite);
  },
};

runCases(import.meta.filename, 'Timers (§5.2)', timers);
