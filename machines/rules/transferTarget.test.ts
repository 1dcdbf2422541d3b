/**
 * Leadership transfer from the target's side: it starts an election immediately, and the other
 * servers vote for it (thesis §3.10).
 */
import { expect } from 'vitest';
import { type Cases, runCases } from '../../testSupport/charts/cases.js';
import { exchangeMessages } from '../../testSupport/charts/exchangeMessages.js';
import { appendEntries, timeoutNow, vote } from '../../testSupport/charts/script.js';
import type { ServerHarness } from '../../testSupport/charts/serverHarness.js';

const timeoutNowCases: Cases = {
  'TimeoutNow starts an election immediately, without a pre-vote': (start) => {
    const s3 = start({ id: 'S3' }).receives(appendEntries({ term: 1 }));
    s3.receives(timeoutNow({ term: 1 }));
    expect(s3.value).toEqual({ candidate: 'campaigning' });
    expect(s3.context).toMatchObject({ currentTerm: 2, votedFor: 'S3', leaderId: undefined });
    expect(s3.sent('RequestVoteRequest')).toMatchObject([
      { to: 'S1', message: { term: 2, isTransfer: true } },
      { to: 'S2', message: { term: 2, isTransfer: true } },
    ]);
    expect(s3.sent('PreVoteRequest')).toEqual([]);
  },

  'a retry after a failed transfer is a normal election': (start) => {
    const s3 = start({ id: 'S3' })
      .receives(timeoutNow({ term: 1 }))
      .timesOut()
      .asCandidate();
    expect(s3.sent('RequestVoteRequest').map(({ message }) => message.isTransfer)).toEqual([
      false,
      false,
    ]);
  },

  'TimeoutNow from a newer term starts an election in the term after it': (start) => {
    for (const s3 of [
      start({ id: 'S3' }),
      start({ id: 'S3' }).asPreCandidate(),
      start({ id: 'S3' }).asCandidate(),
      start({ id: 'S3' }).asLeader(),
      start({ id: 'S3' }).asServing(),
    ]) {
      s3.receives(timeoutNow({ term: 4 }));
      expect(s3.role).toBe('candidate');
      expect(s3.context).toMatchObject({ currentTerm: 5, votedFor: 'S3' });
      expect(s3.sent('RequestVoteRequest')).toHaveLength(2);
    }
  },

  'TimeoutNow from an older term is ignored (§5.1)': (start) => {
    const s3 = start({ id: 'S3', term: 4 });
    const { context } = s3;
    s3.receives(timeoutNow({ term: 3 }));
    expect(s3.role).toBe('follower');
    expect(s3.effects).toEqual([]);
    expect(s3.context).toEqual(context);
  },

  'a learner ignores TimeoutNow (thesis §4.2.1)': (start) => {
    const s3 = start({ id: 'L1', learners: ['L1'] }).receives(timeoutNow({ term: 1 }));
    expect(s3.role).toBe('follower');
    expect(s3.effects).toEqual([]);
  },

  'pre-candidates, candidates and leaders ignore TimeoutNow of their term': (start) => {
    const roles = [start().asPreCandidate(), start().asCandidate(), start().asServing()];
    for (const s1 of roles) {
      const { value, context } = s1;
      s1.receives(timeoutNow({ term: context.currentTerm }));
      expect(s1.effects).toEqual([]);
      expect(s1.value).toEqual(value);
      expect(s1.context).toEqual(context);
    }
  },
};

const clusterCases: Cases = {
  'the target wins votes despite stickiness (thesis §4.2.3)': (start) => {
    const [s1, s2, s3] = ['S1', 'S2', 'S3'].map((id) => start({ id })) as [
      ServerHarness,
      ServerHarness,
      ServerHarness,
    ];
    exchangeMessages(s1.asLeader(), s2, s3);
    exchangeMessages(s1.receivesCommands(1), s2, s3);
    exchangeMessages(s1.requestsTransfer('S3'), s2, s3);
    expect([s1, s2, s3].map(({ role }) => role)).toEqual(['follower', 'follower', 'leader']);
    expect(s3.value).toEqual({ leader: 'serving' });
    for (const server of [s1, s2, s3]) expect(server.logTerms).toEqual([1, 2, 2, 3]);
  },

  'the old leader can be re-elected after a failed transfer': (start) => {
    const s1 = start().asServing().requestsTransfer('S3');
    s1.receives(vote({ from: 'S3', term: 3, granted: false }));
    expect(s1.role).toBe('follower');
    expect(s1.asServing().context.currentTerm).toBe(4);
  },
};

export const takingOver: Cases = { ...timeoutNowCases, ...clusterCases };

runCases(import.meta.filename, 'Taking over (thesis §3.10)', takingOver);
