/**
 * Check quorum: a leader steps down if no majority responds for an election timeout, so that its
 * clients can find the new leader (thesis §6.2).
 */
import { expect } from 'vitest';
import { type Cases, runCases } from '../../testSupport/charts/cases.js';
import {
  appended,
  conflicted,
  fiveServers,
  installed,
  logOfTerms,
  members,
} from '../../testSupport/charts/script.js';
import type { ServerHarness } from '../../testSupport/charts/serverHarness.js';

const electionTimer = { type: 'setTimer', timer: 'election', minMs: 200, maxMs: 400 };

/** Delivers a response from each of `ids` at time `ms`. */
const respondAt = (s1: ServerHarness, ms: number, ...ids: readonly string[]) => {
  s1.nowMs = ms;
  const { currentTerm: term } = s1.context;
  for (const from of ids) s1.receives(appended({ from, term, match: 1 }));
  return s1;
};

const heartbeatAt = (s1: ServerHarness, ms: number) => {
  s1.nowMs = ms;
  return s1.firesHeartbeat();
};

const steppingDown: Cases = {
  'a leader steps down after the maximum election timeout without a quorum': (start) => {
    const s1 = respondAt(start().asServing(), 1_000, 'S2');
    expect(heartbeatAt(s1, 1_399).role).toBe('leader');
    expect(heartbeatAt(s1, 1_400).role).toBe('follower');
  },

  'stepping down keeps term and vote, and writes nothing': (start) => {
    const s1 = respondAt(start().asServing(), 1_000, 'S2');
    const { log, commitIndex } = s1.context;
    heartbeatAt(s1, 1_400);
    expect(s1.context).toMatchObject({ currentTerm: 2, votedFor: 'S1', commitIndex });
    expect(s1.context.log).toBe(log);
    expect(s1.writes).toEqual([]);
    expect(s1.sends).toEqual([]);
  },

  'after stepping down, a server has no leader and starts its election timer': (start) => {
    const s1 = heartbeatAt(respondAt(start().asServing(), 1_000, 'S2'), 1_400);
    expect(s1.context.leaderId).toBeUndefined();
    expect(s1.context.leadership).toBeUndefined();
    expect(s1.timers).toEqual([{ type: 'clearTimer', timer: 'heartbeat' }, electionTimer]);
  },

  'a leader that stepped down can be elected again': (start) => {
    const s1 = heartbeatAt(respondAt(start().asServing(), 1_000, 'S2'), 1_400).asServing();
    expect(s1.value).toEqual({ leader: 'serving' });
    expect(s1.context.currentTerm).toBe(3);
  },

  'a leader sends heartbeats until the timeout': (start) => {
    const s1 = heartbeatAt(respondAt(start().asServing(), 1_000, 'S2'), 1_399);
    expect(s1.sends.map(({ to }) => to)).toEqual(['S2', 'S3']);
  },

  'a leader whose no-op is uncommitted also steps down': (start) => {
    const s1 = start().asLeader();
    expect(s1.value).toEqual({ leader: 'establishing' });
    expect(heartbeatAt(s1, 400).role).toBe('follower');
    expect(s1.context.leaderId).toBeUndefined();
  },

  'a leader that is transferring leadership also steps down': (start) => {
    const s1 = respondAt(start().asServing(), 1_000, 'S2');
    s1.nowMs = 1_300;
    s1.requestsTransfer('S3');
    expect(s1.value).toEqual({ leader: 'transferring' });
    expect(heartbeatAt(s1, 1_400).role).toBe('follower');
    expect(s1.context.leaderId).toBeUndefined();
  },

  'losing the quorum takes precedence over the transfer timeout': (start) => {
    const s1 = respondAt(start().asServing(), 1_000, 'S2').requestsTransfer('S3');
    expect(heartbeatAt(s1, 1_399).value).toEqual({ leader: 'transferring' });
    expect(heartbeatAt(s1, 1_400).role).toBe('follower');
    expect(s1.context.leadership).toBeUndefined();
    expect(s1.sends).toEqual([]);
  },

  'losing the quorum takes precedence over a transfer for a full disk': (start) => {
    const s1 = respondAt(start({ voters: fiveServers }).asServing(), 1_000, 'S3', 'S4', 'S5');
    respondAt(s1, 1_399, 'S2').diskIs('full');
    expect(heartbeatAt(s1, 1_400).role).toBe('follower');
    expect(s1.context.leaderId).toBeUndefined();
    expect(s1.sends).toEqual([]);
  },
};

const countingResponses: Cases = {
  'the timeout starts at the election for a new leader': (start) => {
    const s1 = start();
    s1.nowMs = 5_000;
    s1.asLeader();
    expect(heartbeatAt(s1, 5_399).role).toBe('leader');
    expect(heartbeatAt(s1, 5_400).role).toBe('follower');
  },

  'the leader counts toward the majority': (start) => {
    const s1 = start({ voters: fiveServers }).asServing();
    respondAt(s1, 1_000, 'S2', 'S3');
    expect(heartbeatAt(s1, 1_399).role).toBe('leader');
    respondAt(s1, 1_399, 'S2');
    expect(heartbeatAt(s1, 1_400).role).toBe('follower');
  },

  'rejections and snapshot responses count as contact': (start) => {
    const s1 = start().asServing();
    s1.nowMs = 1_000;
    s1.receives(conflicted({ term: 2, prevIndex: 2, conflictTerm: 0, conflictIndex: 2 }));
    expect(heartbeatAt(s1, 1_399).role).toBe('leader');
    s1.receives(installed({ term: 2, index: 1, offset: 10 }));
    expect(heartbeatAt(s1, 1_798).role).toBe('leader');
    expect(heartbeatAt(s1, 1_799).role).toBe('follower');
  },

  'learners do not count (thesis §4.2.1)': (start) => {
    const s1 = start({ learners: ['L1', 'L2'] }).asServing();
    respondAt(s1, 1_000, 'L1', 'L2');
    expect(heartbeatAt(s1, 1_000).role).toBe('follower');
  },

  'a single server is always a quorum': (start) => {
    const s1 = start({ voters: ['S1'] })
      .asLeader()
      .isReplicated();
    expect(heartbeatAt(s1, 100_000).role).toBe('leader');
  },

  'a joint configuration needs responses from a majority of each half (§6)': (start) => {
    const initialMembers = members(['S1', 'S2', 'S3']);
    const joint = { to: members(['S1', 'S4', 'S5']), outgoing: initialMembers };
    const leader = () => start({ entries: logOfTerms([1, 1], initialMembers, joint) }).asServing();
    expect(heartbeatAt(respondAt(leader(), 1_000, 'S2', 'S3'), 1_001).role).toBe('follower');
    expect(heartbeatAt(respondAt(leader(), 1_000, 'S4', 'S5'), 1_001).role).toBe('follower');
    expect(heartbeatAt(respondAt(leader(), 1_000, 'S3', 'S4'), 1_001).role).toBe('leader');
  },
};

export const checkQuorum: Cases = { ...steppingDown, ...countingResponses };

runCases(import.meta.filename, 'Check-quorum (thesis §6.2)', checkQuorum);
