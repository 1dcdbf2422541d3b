/** Elections from the candidate's side (§5.2). */
import { expect } from 'vitest';
import { type Cases, runCases } from '../../testSupport/charts/cases.js';
import {
  appendEntries,
  appended,
  conflicted,
  fiveServers,
  installed,
  preVote,
  requestVote,
  vote,
} from '../../testSupport/charts/script.js';
import type { ServerHarness } from '../../testSupport/charts/serverHarness.js';

const electionTimer = { type: 'setTimer', timer: 'election', minMs: 200, maxMs: 400 };
const retryTimer = { type: 'setTimer', timer: 'election', minMs: 20, maxMs: 120 };

const receivers = (sends: readonly { to: string }[]) => sends.map(({ to }) => to);

const grant = (server: ServerHarness, from: string) =>
  server.receives(vote({ from, term: server.context.currentTerm, granted: true }));
const reject = (server: ServerHarness, from: string) =>
  server.receives(vote({ from, term: server.context.currentTerm, granted: false }));
const grantPreVote = (server: ServerHarness, from: string) => {
  const { currentTerm: term } = server.context;
  return server.receives(preVote({ from, term, forTerm: term + 1, granted: true }));
};

const timeouts: Cases = {
  'a server starts as a follower, and waits for an election timeout (§5.2)': (start) => {
    const s1 = start();
    expect(s1.role).toBe('follower');
    expect(s1.effects).toEqual([electionTimer]);
  },

  'the election timeout is configurable': (start) => {
    const settings = { electionTimeoutMinMs: 1_000, electionTimeoutMaxMs: 3_000 };
    expect(start({ settings }).timers).toEqual([{ ...electionTimer, minMs: 1_000, maxMs: 3_000 }]);
  },

  'a learner does not campaign (thesis §4.2.1)': (start) => {
    const s1 = start({ voters: ['S2', 'S3'], learners: ['S1'] }).timesOut();
    expect(s1.role).toBe('follower');
    expect(s1.effects).toEqual([electionTimer]);
  },

  'a server without a configuration does not campaign': (start) => {
    const s1 = start({ entries: [] }).timesOut();
    expect(s1.role).toBe('follower');
    expect(s1.effects).toEqual([electionTimer]);
  },
};

const campaigning: Cases = {
  'a candidate starts a new term, votes for itself, and requests votes (§5.2)': (start) => {
    const s1 = start({ log: [1, 2, 2], term: 4, votedFor: 'S3' }).asCandidate();
    expect(s1.value).toEqual({ candidate: 'campaigning' });
    expect(s1.context).toMatchObject({ currentTerm: 5, votedFor: 'S1', leaderId: undefined });
    expect(s1.writes).toMatchObject([{ currentTerm: 5, votedFor: 'S1', isVote: true }]);
    expect(s1.timers).toEqual([electionTimer]);
    expect(receivers(s1.sends)).toEqual(['S2', 'S3']);
    for (const { message } of s1.sent('RequestVoteRequest')) {
      expect(message).toMatchObject({ from: 'S1', term: 5, lastLogIndex: 3, lastLogTerm: 2 });
      expect(message.isTransfer).toBe(false);
    }
  },

  'a candidate with a majority of the votes becomes leader (§5.2)': (start) => {
    const s1 = start({ voters: fiveServers }).asCandidate();
    grant(s1, 'S2');
    grant(s1, 'S3');
    expect(s1.role).toBe('candidate');
    grant(s1, 'S4');
    expect(s1.role).toBe('leader');
    expect(s1.context.leaderId).toBe('S1');
  },

  'a duplicate vote counts once (raft.tla HandleRequestVoteResponse)': (start) => {
    const s1 = start({ voters: fiveServers }).asCandidate();
    for (let attempt = 0; attempt < 3; attempt++) grant(s1, 'S2');
    expect(s1.role).toBe('candidate');
  },

  'a candidate’s own vote counts only once it is durable': (start) => {
    const s1 = start().asCandidate();
    expect(s1.role).toBe('candidate');
    grant(s1, 'S2');
    expect(s1.role).toBe('candidate');
    s1.saves();
    expect(s1.role).toBe('leader');
  },

  'an earlier write does not count as the candidate’s own vote': (start) => {
    const s1 = start().receives(appendEntries({ term: 1, prevIndex: 1, prevTerm: 1, terms: [1] }));
    const { writeNumber } = s1.context;
    s1.asCandidate();
    grant(s1, 'S2');
    s1.saves(writeNumber);
    expect(s1.role).toBe('candidate');
  },

  'a healthy sole voter campaigns immediately': (start) => {
    const alone = start({ id: 'S1', voters: ['S1'], learners: ['S2'] });
    expect(alone.timers).toMatchObject([{ timer: 'election', minMs: 0, maxMs: 0 }]);
    alone.timesOut();
    expect(alone.timers).toMatchObject([{}, { timer: 'election', minMs: 200, maxMs: 400 }]);
    const unfit = start({ voters: ['S1'] })
      .diskIs('full')
      .timesOut();
    expect(unfit.timers).toMatchObject([{ timer: 'election', minMs: 200, maxMs: 400 }]);
    const learner = start({ id: 'S2', voters: ['S1'], learners: ['S2'] });
    expect(learner.timers).toMatchObject([{ timer: 'election', minMs: 200, maxMs: 400 }]);
  },

  'a sole voter becomes leader once its vote is durable': (start) => {
    const s1 = start({ voters: ['S1'] }).timesOut();
    expect(s1.role).toBe('candidate');
    s1.saves();
    expect(s1.role).toBe('leader');
  },

  'votes of an earlier election are not counted in this one': (start) => {
    const s1 = start({ voters: fiveServers }).asCandidate();
    grant(s1, 'S2');
    grant(s1, 'S3');
    s1.timesOut().asCandidate();
    s1.saves();
    grant(s1, 'S4');
    expect(s1.role).toBe('candidate');
  },

  'a late vote from an older term is dropped (raft.tla DropStaleResponse)': (start) => {
    const s1 = start({ term: 4 }).asCandidate().saves();
    s1.receives(vote({ term: 4, granted: true }));
    expect(s1.role).toBe('candidate');
    expect(s1.context.votesGranted).toEqual(['S1']);
  },

  'a candidate can win despite one rejection': (start) => {
    const s1 = start().asCandidate();
    reject(s1, 'S2');
    expect(s1.value).toEqual({ candidate: 'campaigning' });
    s1.saves();
    grant(s1, 'S3');
    expect(s1.role).toBe('leader');
  },

  'a duplicate rejection counts once': (start) => {
    const s1 = start().asCandidate();
    reject(s1, 'S2');
    reject(s1, 'S2');
    expect(s1.value).toEqual({ candidate: 'campaigning' });
  },

  'a candidate that cannot reach a majority retries after a short delay (§5.2)': (start) => {
    const s1 = start().asCandidate();
    reject(s1, 'S2');
    expect(s1.timers).toEqual([]);
    reject(s1, 'S3');
    expect(s1.value).toEqual({ candidate: 'lost' });
    expect(s1.timers).toEqual([retryTimer]);
  },

  'rejections from an earlier election are not counted': (start) => {
    const s1 = start().asCandidate();
    reject(s1, 'S2');
    s1.timesOut().asCandidate();
    reject(s1, 'S3');
    expect(s1.value).toEqual({ candidate: 'campaigning' });
  },

  'an election that times out is retried with a pre-vote (§5.2)': (start) => {
    const s1 = start().asCandidate().timesOut();
    expect(s1.role).toBe('preCandidate');
    expect(s1.context.currentTerm).toBe(2);
    expect(s1.sent('PreVoteRequest').map(({ message }) => message.term)).toEqual([3, 3]);
  },

  'a lost election is retried with a pre-vote': (start) => {
    const s1 = start().asCandidate();
    reject(s1, 'S2');
    reject(s1, 'S3').timesOut();
    expect(s1.role).toBe('preCandidate');
  },

  'a candidate follows the leader of its term (§5.2)': (start) => {
    const s1 = start().asCandidate();
    s1.receives(appendEntries({ from: 'S3', term: 2, prevIndex: 1, prevTerm: 1, terms: [2] }));
    expect(s1.role).toBe('follower');
    expect(s1.context).toMatchObject({ currentTerm: 2, votedFor: 'S1', leaderId: 'S3' });
    expect(s1.logTerms).toEqual([1, 2]);
    expect(s1.answer).toMatchObject({ success: true, matchIndex: 2 });
  },

  'a candidate rejects the leader of an older term (§5.2)': (start) => {
    const s1 = start()
      .asCandidate()
      .receives(appendEntries({ from: 'S3', term: 1 }));
    expect(s1.role).toBe('candidate');
    expect(s1.answer).toMatchObject({ success: false, term: 2 });
  },
};

const staleEvents: Cases = {
  'stale responses have no effect in any role': (start) => {
    const roles = [
      start({ term: 4 }),
      start({ term: 4 }).asPreCandidate(),
      start({ term: 3 }).asCandidate(),
      start({ term: 3 }).asLeader(),
    ];
    const responses = [
      vote({ from: 'S3', term: 3, granted: true }),
      preVote({ from: 'S3', term: 3, forTerm: 4, granted: true }),
      appended({ from: 'S3', term: 3, match: 1 }),
      conflicted({ from: 'S3', term: 3, prevIndex: 1, conflictTerm: 0, conflictIndex: 1 }),
      installed({ from: 'S3', term: 3, index: 1 }),
    ];
    for (const server of roles) {
      const { value, context } = server;
      for (const response of responses) {
        server.receives(response);
        expect(server.effects).toEqual([]);
        expect(server.value).toEqual(value);
        expect(server.context).toEqual(context);
      }
    }
  },

  'a leader ignores further votes': (start) => {
    const s1 = start().asLeader();
    const { context } = s1;
    grant(s1, 'S3');
    grantPreVote(s1, 'S3');
    expect(s1.effects).toEqual([]);
    expect(s1.context).toEqual(context);
  },

  'only a leader handles proposals, reads and the heartbeat timer': (start) => {
    for (const server of [start(), start().asPreCandidate(), start().asCandidate()]) {
      const { value, context } = server;
      for (const method of ['firesHeartbeat', 'receivesCommands', 'receivesRead'] as const) {
        server[method](1);
        expect(server.effects).toEqual([]);
        expect(server.value).toEqual(value);
        expect(server.context).toEqual(context);
      }
    }
  },

  'a follower’s durable write and a leader’s election timer have no effects': (start) => {
    const follower = start()
      .receives(requestVote({ term: 2 }))
      .saves();
    expect(follower.effects).toEqual([]);
    const leader = start().asLeader().timesOut();
    expect(leader.role).toBe('leader');
    expect(leader.effects).toEqual([]);
  },
};

export const election: Cases = { ...timeouts, ...campaigning, ...staleEvents };

runCases(import.meta.filename, 'Elections (§5.2)', election);
