/** Pre-vote from the requester's side: a server that cannot win disrupts no one (thesis §9.6). */
import { expect } from 'vitest';
import { type Cases, runCases } from '../../testSupport/charts/cases.js';
import { appendEntries, fiveServers, preVote } from '../../testSupport/charts/script.js';
import type { ServerHarness } from '../../testSupport/charts/serverHarness.js';

const electionTimer = { type: 'setTimer', timer: 'election', minMs: 200, maxMs: 400 };
const retryTimer = { type: 'setTimer', timer: 'election', minMs: 20, maxMs: 120 };

const receivers = (sends: readonly { to: string }[]) => sends.map(({ to }) => to);

const grantPreVote = (server: ServerHarness, from: string) => {
  const { currentTerm: term } = server.context;
  return server.receives(preVote({ from, term, forTerm: term + 1, granted: true }));
};

export const preVotes: Cases = {
  'a follower that times out sends PreVote to all peers (thesis §9.6)': (start) => {
    const s1 = start({ log: [1, 1, 2], term: 4 }).timesOut();
    expect(s1.role).toBe('preCandidate');
    expect(receivers(s1.sends)).toEqual(['S2', 'S3']);
    for (const { message } of s1.sent('PreVoteRequest')) {
      expect(message).toMatchObject({ from: 'S1', term: 5, lastLogIndex: 3, lastLogTerm: 2 });
    }
  },

  'a pre-vote changes neither term nor vote, and writes nothing': (start) => {
    const s1 = start({ term: 4, votedFor: 'S3' }).timesOut();
    expect(s1.context).toMatchObject({ currentTerm: 4, votedFor: 'S3' });
    expect(s1.writes).toEqual([]);
  },

  'a pre-candidate forgets its leader': (start) => {
    const s1 = start()
      .receives(appendEntries({ term: 1 }))
      .timesOut();
    expect(s1.context.leaderId).toBeUndefined();
  },

  'a pre-vote without a majority is retried after a short random delay': (start) => {
    const s1 = start().timesOut();
    expect(s1.timers).toEqual([retryTimer]);
    s1.timesOut();
    expect(s1.role).toBe('preCandidate');
    expect(receivers(s1.sent('PreVoteRequest'))).toEqual(['S2', 'S3']);
    expect(s1.timers).toEqual([retryTimer]);
  },

  'a retried pre-vote starts counting from zero': (start) => {
    const s1 = start({ voters: fiveServers }).timesOut();
    grantPreVote(s1, 'S2');
    s1.timesOut();
    grantPreVote(s1, 'S3');
    expect(s1.role).toBe('preCandidate');
    grantPreVote(s1, 'S2');
    expect(s1.role).toBe('candidate');
  },

  'a majority of pre-votes, including its own, starts the election': (start) => {
    const s1 = start({ voters: fiveServers }).timesOut();
    grantPreVote(s1, 'S2');
    grantPreVote(s1, 'S2');
    expect(s1.role).toBe('preCandidate');
    grantPreVote(s1, 'S3');
    expect(s1.role).toBe('candidate');
  },

  'a rejected pre-vote is not counted': (start) => {
    const s1 = start().timesOut();
    s1.receives(preVote({ term: 1, forTerm: 2, granted: false }));
    expect(s1.role).toBe('preCandidate');
  },

  'a pre-vote granted for another term is not counted': (start) => {
    const s1 = start({ term: 4 }).timesOut();
    s1.receives(preVote({ term: 3, forTerm: 4, granted: true }));
    expect(s1.role).toBe('preCandidate');
  },

  'a pre-candidate follows the leader of its term': (start) => {
    const s1 = start().timesOut();
    s1.receives(appendEntries({ from: 'S3', term: 1, prevIndex: 1, prevTerm: 1, terms: [1] }));
    expect(s1.role).toBe('follower');
    expect(s1.context.leaderId).toBe('S3');
    expect(s1.logTerms).toEqual([1, 1]);
    expect(s1.answer).toMatchObject({ success: true, matchIndex: 2 });
    expect(s1.timers).toContainEqual(electionTimer);
  },

  'a pre-candidate rejects the leader of an older term': (start) => {
    const s1 = start({ term: 4 })
      .timesOut()
      .receives(appendEntries({ term: 3 }));
    expect(s1.role).toBe('preCandidate');
    expect(s1.answer).toMatchObject({ success: false, term: 4 });
  },
};

runCases(import.meta.filename, 'Pre-votes (thesis §9.6)', preVotes);
