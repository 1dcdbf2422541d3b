/** Terms: every role adopts a newer term from any message, and never an older one (§5.1). */
import { expect } from 'vitest';
import { type Cases, type ProtocolCase, runCases } from '../../testSupport/charts/cases.js';
import {
  appendEntries,
  appended,
  conflicted,
  installed,
  installSnapshot,
  preVote,
  requestVote,
  vote,
} from '../../testSupport/charts/script.js';
import type { ServerHarness, StartServer } from '../../testSupport/charts/serverHarness.js';
import type { Message } from '../state/messages.js';

/** Factories for a server in each role and substate, in term 4. */
const serversByState: Readonly<Record<string, (start: StartServer) => ServerHarness>> = {
  follower: (start) => start({ term: 4, votedFor: 'S3' }),
  'follower of a leader': (start) => start({ term: 4 }).receives(appendEntries({ term: 4 })),
  'pre-candidate': (start) => start({ term: 4 }).asPreCandidate(),
  candidate: (start) => start({ term: 3 }).asCandidate(),
  'candidate that lost': (start) => {
    const s1 = start({ term: 3 }).asCandidate();
    for (const from of s1.others) s1.receives(vote({ from, term: 4, granted: false }));
    return s1;
  },
  'leader that is not established': (start) => start({ term: 3 }).asLeader(),
  leader: (start) => start({ term: 3 }).asServing(),
};

/** Factories for each message in a given term. The candidate's log is too old to get a vote. */
const messagesByName: Readonly<Record<string, (term: number) => Message>> = {
  AppendEntriesRequest: (term) => appendEntries({ term }),
  RequestVoteRequest: (term) => requestVote({ term, lastIndex: 0, lastTerm: 0 }),
  RequestVoteResponse: (term) => vote({ term, granted: false }),
  PreVoteResponse: (term) => preVote({ term, forTerm: 5, granted: false }),
  'successful AppendEntriesResponse': (term) => appended({ term, match: 1 }),
  'rejecting AppendEntriesResponse': (term) =>
    conflicted({ term, prevIndex: 1, conflictTerm: 0, conflictIndex: 1 }),
  InstallSnapshotRequest: (term) => installSnapshot({ term, index: 9 }),
  'InstallSnapshotResponse of a whole snapshot': (term) => installed({ term, index: 9 }),
  'InstallSnapshotResponse of a chunk': (term) => installed({ term, index: 9, offset: 10 }),
};

type Check = (s1: ServerHarness, message: (term: number) => Message) => void;

/** Builds one case per message, which delivers it to a server in each state. */
function forEachMessage(title: (message: string) => string, check: Check): Cases {
  const cases: Record<string, ProtocolCase> = {};
  for (const [name, message] of Object.entries(messagesByName)) {
    cases[title(name)] = (start) => {
      for (const createServer of Object.values(serversByState)) {
        const s1 = createServer(start);
        s1.nowMs = 1_000_000;
        check(s1, message);
      }
    };
  }
  return cases;
}

const newer = forEachMessage(
  (message) => `a newer ${message} makes any server a follower of its term (§5.1)`,
  (s1, message) => {
    s1.receives(message(5));
    expect(s1.role).toBe('follower');
    expect(s1.context).toMatchObject({ currentTerm: 5, votedFor: undefined });
    expect(s1.context.leadership).toBeUndefined();
    expect(s1.writes).toMatchObject([
      { currentTerm: 5, votedFor: undefined, isVote: true, entries: [] },
    ]);
  },
);

const older = forEachMessage(
  (message) => `an older ${message} changes no state; a request gets the current term (§5.1)`,
  (s1, message) => {
    const { value, context } = s1;
    s1.receives(message(3));
    expect(s1.value).toEqual(value);
    expect(s1.context).toEqual(context);
    expect(s1.writes).toEqual([]);
    expect(s1.timers).toEqual([]);
    if (message(3).type.endsWith('Request')) expect(s1.answer.term).toBe(4);
    else expect(s1.effects).toEqual([]);
  },
);

const termChanges: Cases = {
  'a newer AppendEntriesRequest is handled in the new term (raft.tla UpdateTerm)': (start) => {
    for (const createServer of Object.values(serversByState)) {
      const s1 = createServer(start);
      const { lastIndex: prevIndex, lastTerm: prevTerm } = s1.context.log;
      s1.receives(appendEntries({ from: 'S3', term: 5, prevIndex, prevTerm, terms: [5] }));
      expect(s1.context.leaderId).toBe('S3');
      expect(s1.context.log.lastTerm).toBe(5);
      expect(s1.answer).toMatchObject({ type: 'AppendEntriesResponse', term: 5, success: true });
    }
  },

  'a newer RequestVoteRequest is handled in the new term (raft.tla UpdateTerm)': (start) => {
    for (const createServer of Object.values(serversByState)) {
      const s1 = createServer(start);
      s1.nowMs = 1_000_000;
      s1.receives(requestVote({ from: 'S3', term: 5 }));
      expect(s1.answer).toMatchObject({ type: 'RequestVoteResponse', term: 5, voteGranted: true });
      expect(s1.context.votedFor).toBe('S3');
    }
  },

  'a leader that steps down stops heartbeats and starts its election timer': (start) => {
    const s1 = start()
      .asServing()
      .receives(appended({ term: 9, match: 1 }));
    expect(s1.timers).toEqual([
      { type: 'clearTimer', timer: 'heartbeat' },
      { type: 'setTimer', timer: 'election', minMs: 200, maxMs: 400 },
    ]);
  },

  'a leader rejects entries from an older term': (start) => {
    const s1 = start().asLeader();
    s1.receives(appendEntries({ term: 1, prevIndex: 1, prevTerm: 1, terms: [1, 1] }));
    expect(s1.role).toBe('leader');
    expect(s1.logTerms).toEqual([1, 2]);
    expect(s1.answer).toMatchObject({ term: 2, success: false });
  },

  'only term, vote and log survive a restart (raft.tla Restart)': (start) => {
    const s1 = start({ log: [1, 1, 2], term: 4, votedFor: 'S3' });
    expect(s1.role).toBe('follower');
    expect(s1.logTerms).toEqual([1, 1, 2]);
    expect(s1.context).toMatchObject({
      currentTerm: 4,
      votedFor: 'S3',
      commitIndex: 0,
      leaderId: undefined,
      leadership: undefined,
    });
  },
};

export const terms: Cases = { ...newer, ...older, ...termChanges };

runCases(import.meta.filename, 'Terms (§5.1)', terms);
