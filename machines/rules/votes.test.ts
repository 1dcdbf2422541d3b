/** Elections from the voter's side (§5.2, §5.4.1; pre-vote, thesis §9.6). */
import { expect } from 'vitest';
import { type Cases, runCases } from '../../testSupport/charts/cases.js';
import { requestPreVote, requestVote } from '../../testSupport/charts/script.js';
import type { ServerHarness, StartServer } from '../../testSupport/charts/serverHarness.js';

const electionTimer = { type: 'setTimer', timer: 'election', minMs: 200, maxMs: 400 };

/** §5.4.1, for a voter whose log ends at index 3 with an entry of term 2. */
const candidateLogs: readonly { lastTerm: number; lastIndex: number; grants: boolean }[] = [
  { lastTerm: 1, lastIndex: 2, grants: false },
  { lastTerm: 1, lastIndex: 3, grants: false },
  { lastTerm: 1, lastIndex: 9, grants: false },
  { lastTerm: 2, lastIndex: 2, grants: false },
  { lastTerm: 2, lastIndex: 3, grants: true },
  { lastTerm: 2, lastIndex: 4, grants: true },
  { lastTerm: 3, lastIndex: 1, grants: true },
  { lastTerm: 3, lastIndex: 3, grants: true },
  { lastTerm: 3, lastIndex: 9, grants: true },
];

function forEachCandidateLog(check: (log: (typeof candidateLogs)[number]) => void) {
  for (const log of candidateLogs) check(log);
}

/** Servers in each role, in term 3, whose log ends at index 3 with an entry of term 2. */
const voter = (start: StartServer) => start({ log: [1, 1, 2], term: 3 });
const candidate = (start: StartServer) => start({ log: [1, 1, 2], term: 2 }).asCandidate();
const leader = (start: StartServer) => start({ log: [1, 1, 2], term: 2 }).asLeader();

const granted = { type: 'RequestVoteResponse', voteGranted: true };
const rejected = { type: 'RequestVoteResponse', voteGranted: false };

/** Asserts that a pre-vote request changes no state and starts no write or timer. */
function expectNoStateChange(server: ServerHarness, sendRequest: () => void) {
  const { value, context } = server;
  sendRequest();
  expect(server.value).toEqual(value);
  expect(server.context).toEqual(context);
  expect(server.writes).toEqual([]);
  expect(server.timers).toEqual([]);
}

const voting: Cases = {
  'a vote requires a log at least as up-to-date: by last term, then by length (§5.4.1)': (
    start,
  ) => {
    forEachCandidateLog(({ lastTerm, lastIndex, grants }) => {
      const s1 = voter(start).receives(requestVote({ term: 3, lastTerm, lastIndex }));
      expect(s1.sent('RequestVoteResponse')).toMatchObject([
        { to: 'S2', message: { term: 3, voteGranted: grants } },
      ]);
      expect(s1.context.votedFor).toBe(grants ? 'S2' : undefined);
      expect(s1.timers).toEqual(grants ? [electionTimer] : []);
    });
  },

  'a server with an empty log votes for any candidate': (start) => {
    const s1 = start({ entries: [] });
    s1.receives(requestVote({ term: 1, lastIndex: 0, lastTerm: 0 }));
    expect(s1.context.votedFor).toBe('S2');
  },

  'a server votes once per term, for the first candidate (Figure 2, RequestVote 2)': (start) => {
    const s1 = voter(start).receives(requestVote({ from: 'S2', term: 3 }));
    s1.receives(requestVote({ from: 'S3', term: 3 }));
    expect(s1.answer).toMatchObject({ ...rejected, term: 3 });
    expect(s1.context.votedFor).toBe('S2');
    expect(s1.writes).toEqual([]);
    expect(s1.timers).toEqual([]);
  },

  'a repeated request from the same candidate is granted without a write': (start) => {
    const s1 = voter(start).receives(requestVote({ term: 3 }));
    s1.receives(requestVote({ term: 3 }));
    expect(s1.sends[0]!.message).toMatchObject({ ...granted, term: 3 });
    expect(s1.writes).toEqual([]);
    expect(s1.timers).toEqual([electionTimer]);
  },

  'a vote survives a restart': (start) => {
    const s1 = start({ term: 3, votedFor: 'S3' });
    expect(s1.receives(requestVote({ from: 'S2', term: 3 })).answer).toMatchObject(rejected);
    expect(s1.receives(requestVote({ from: 'S3', term: 3 })).answer).toMatchObject(granted);
  },

  'a candidate of an older term is rejected with the current term (RequestVote 1)': (start) => {
    for (const server of [voter(start), voter(start).asPreCandidate(), candidate(start)]) {
      const { value, context } = server;
      server.receives(requestVote({ term: 2 }));
      expect(server.answer).toMatchObject({ ...rejected, term: 3 });
      expect(server.value).toEqual(value);
      expect(server.context).toEqual(context);
    }
  },

  'a newer term frees the vote (raft.tla UpdateTerm)': (start) => {
    const s1 = start({ term: 3, votedFor: 'S3' }).receives(requestVote({ term: 4 }));
    expect(s1.answer).toMatchObject({ ...granted, term: 4 });
    expect(s1.context).toMatchObject({ currentTerm: 4, votedFor: 'S2' });
  },

  'a newer term is adopted even if the vote is rejected': (start) => {
    const s1 = start({ log: [1, 1, 2], term: 3 });
    s1.receives(requestVote({ term: 4, lastIndex: 1, lastTerm: 1 }));
    expect(s1.answer).toMatchObject({ ...rejected, term: 4 });
    expect(s1.context).toMatchObject({ currentTerm: 4, votedFor: undefined });
  },

  'a pre-candidate that grants a vote becomes a follower': (start) => {
    const s1 = voter(start)
      .asPreCandidate()
      .receives(requestVote({ term: 3 }));
    expect(s1.role).toBe('follower');
    expect(s1.context.votedFor).toBe('S2');
    expect(s1.answer).toMatchObject({ ...granted, term: 3 });
  },

  'a pre-candidate that rejects a vote remains a pre-candidate (§5.4.1)': (start) => {
    forEachCandidateLog(({ lastTerm, lastIndex, grants }) => {
      const s1 = voter(start).asPreCandidate();
      s1.receives(requestVote({ term: 3, lastTerm, lastIndex }));
      expect(s1.role).toBe(grants ? 'follower' : 'preCandidate');
      expect(s1.answer).toMatchObject({ voteGranted: grants });
    });
  },

  'a candidate rejects rivals, since it has voted for itself': (start) => {
    const s1 = candidate(start).receives(requestVote({ term: 3 }));
    expect(s1.answer).toMatchObject({ ...rejected, term: 3 });
    expect(s1.role).toBe('candidate');
    expect(s1.context.votedFor).toBe('S1');
  },

  'a leader rejects a candidate of its own term': (start) => {
    const s1 = leader(start);
    s1.nowMs = 200;
    s1.receives(requestVote({ from: 'S3', term: 3 }));
    expect(s1.answer).toMatchObject({ ...rejected, term: 3 });
    expect(s1.role).toBe('leader');
  },

  'a server votes for a candidate outside its configuration (thesis §4.1)': (start) => {
    const s1 = voter(start).receives(requestVote({ from: 'S9', term: 3 }));
    expect(s1.context.votedFor).toBe('S9');
  },
};

const preVoting: Cases = {
  'a pre-vote uses the same log check, and changes no state (thesis §9.6)': (start) => {
    forEachCandidateLog(({ lastTerm, lastIndex, grants }) => {
      for (const server of [voter(start), voter(start).asPreCandidate(), candidate(start)]) {
        expectNoStateChange(server, () =>
          server.receives(requestPreVote({ term: 4, lastTerm, lastIndex })),
        );
        expect(server.answer).toMatchObject({
          type: 'PreVoteResponse',
          term: 3,
          forTerm: 4,
          voteGranted: grants,
        });
      }
    });
  },

  'the term of a pre-vote is never adopted': (start) => {
    const servers = [
      voter(start),
      voter(start).asPreCandidate(),
      candidate(start),
      leader(start),
      leader(start).isReplicated(),
    ];
    for (const server of servers) {
      expectNoStateChange(server, () => server.receives(requestPreVote({ term: 99 })));
    }
  },

  'pre-votes can be granted to several servers': (start) => {
    const s1 = voter(start).receives(requestPreVote({ from: 'S2', term: 4 }));
    expect(s1.answer).toMatchObject({ voteGranted: true });
    s1.receives(requestPreVote({ from: 'S3', term: 4 }));
    expect(s1.answer).toMatchObject({ voteGranted: true });
  },

  'a pre-vote for a term that is not newer is rejected with the current term': (start) => {
    for (const server of [voter(start), voter(start).asPreCandidate(), candidate(start)]) {
      for (const term of [2, 3]) {
        server.receives(requestPreVote({ term }));
        expect(server.answer).toMatchObject({ term: 3, forTerm: term, voteGranted: false });
      }
    }
  },

  'a leader without a responsive quorum grants pre-votes': (start) => {
    const s1 = leader(start);
    s1.nowMs = 200;
    s1.receives(requestPreVote({ term: 4 }));
    expect(s1.answer).toMatchObject({ voteGranted: true });
    s1.receives(requestPreVote({ term: 4, lastIndex: 1, lastTerm: 1 }));
    expect(s1.answer).toMatchObject({ voteGranted: false });
    expect(s1.role).toBe('leader');
  },
};

export const votes: Cases = { ...voting, ...preVoting };

runCases(import.meta.filename, 'Votes (§5.2, §5.4.1)', votes);
