/** Which configuration is in effect, and which servers count in it (§6; thesis §4.2.1). */
import { expect } from 'vitest';
import { type Cases, runCases } from '../../testSupport/charts/cases.js';
import {
  appendEntries,
  appended,
  configurationEntry,
  logOfTerms,
  members,
  preVote,
  requestVote,
  vote,
} from '../../testSupport/charts/script.js';
import type { ServerHarness } from '../../testSupport/charts/serverHarness.js';
import { encodeConfiguration } from '../state/configuration.js';
import { proposal } from '../state/entry.js';

const oldMembers = members(['S1', 'S2', 'S3']);
const newMembers = members(['S1', 'S4', 'S5']);

/** From S1, S2, S3 to S1, S4, S5. */
const joint = { to: newMembers, outgoing: oldMembers };

const grantPreVote = (s1: ServerHarness, from: string) =>
  s1.receives(preVote({ from, term: 1, forTerm: 2, granted: true }));
const grant = (s1: ServerHarness, from: string) =>
  s1.receives(vote({ from, term: s1.context.currentTerm, granted: true }));
const acknowledge = (s1: ServerHarness, from: string, match: number) =>
  s1.receives(appended({ from, term: s1.context.currentTerm, match }));

const activeConfiguration: Cases = {
  'a server uses the latest configuration in its log, committed or not (§6)': (start) => {
    const s1 = start();
    const entries = [configurationEntry(2, 1, newMembers, oldMembers)];
    s1.receives(appendEntries({ term: 1, prevIndex: 1, prevTerm: 1, entries }));
    expect(s1.context.commitIndex).toBe(0);
    expect(s1.context.configuration).toMatchObject({
      index: 2,
      voters: [
        ['S1', 'S4', 'S5'],
        ['S1', 'S2', 'S3'],
      ],
    });
    expect(s1.others).toEqual(['S4', 'S5', 'S2', 'S3']);
  },

  'a restarted server uses the latest configuration in its log': (start) => {
    const s1 = start({ entries: logOfTerms([1, 1, 1], oldMembers, { to: newMembers }) });
    expect(s1.context.configuration.index).toBe(3);
    expect(s1.others).toEqual(['S4', 'S5']);
  },

  'truncating a configuration restores the previous one (§6)': (start) => {
    const s1 = start({ entries: logOfTerms([1, 1, 1], oldMembers, joint) });
    expect(s1.context.configuration.index).toBe(3);
    s1.receives(appendEntries({ term: 2, prevIndex: 2, prevTerm: 1, terms: [2, 2] }));
    expect(s1.context.configuration).toMatchObject({ index: 1, voters: [['S1', 'S2', 'S3']] });
  },

  'truncating later entries keeps the configuration': (start) => {
    const s1 = start({ entries: logOfTerms([1, 1], oldMembers, joint) });
    s1.receives(appendEntries({ term: 1, prevIndex: 2, prevTerm: 1, terms: [1] }));
    s1.receives(appendEntries({ term: 2, prevIndex: 2, prevTerm: 1, terms: [2] }));
    expect(s1.context.configuration.index).toBe(2);
  },

  'a response carries the follower’s configuration index': (start) => {
    const s1 = start({ entries: logOfTerms([1, 1, 1], oldMembers, joint) });
    s1.receives(appendEntries({ term: 1, prevIndex: 3, prevTerm: 1 }));
    expect(s1.answer).toMatchObject({ success: true, configurationIndex: 3 });
    s1.receives(appendEntries({ term: 1, prevIndex: 9, prevTerm: 1 }));
    expect(s1.answer).toMatchObject({ success: false, configurationIndex: 3 });
  },

  'a non-member does not campaign': (start) => {
    const s1 = start({ id: 'S2', entries: logOfTerms([1, 1], oldMembers, { to: newMembers }) });
    expect(s1.timesOut().role).toBe('follower');
    expect(s1.sends).toEqual([]);
  },
};

const jointQuorums: Cases = {
  'a joint election needs a majority of each half (§6)': (start) => {
    const s1 = start({ entries: logOfTerms([1, 1], oldMembers, joint) }).timesOut();
    grantPreVote(s1, 'S2');
    grantPreVote(s1, 'S3');
    expect(s1.role).toBe('preCandidate');
    grantPreVote(s1, 'S4');
    expect(s1.role).toBe('candidate');
    s1.saves();
    grant(s1, 'S4');
    grant(s1, 'S5');
    expect(s1.role).toBe('candidate');
    grant(s1, 'S3');
    expect(s1.role).toBe('leader');
  },

  'a joint election is lost if either half rejects it': (start) => {
    const s1 = start({ entries: logOfTerms([1, 1], oldMembers, joint) }).asCandidate();
    for (const from of ['S4', 'S5']) s1.receives(vote({ from, term: 2, granted: false }));
    expect(s1.value).toEqual({ candidate: 'lost' });
  },

  'a joint commit needs a majority of each half': (start) => {
    const s1 = start({ entries: logOfTerms([1, 1], oldMembers, joint) })
      .asLeader()
      .saves();
    acknowledge(s1, 'S2', 3);
    acknowledge(s1, 'S3', 3);
    expect(s1.context.commitIndex).toBe(0);
    acknowledge(s1, 'S5', 3);
    expect(s1.context.commitIndex).toBe(3);
  },

  'both halves receive entries and vote requests': (start) => {
    const candidate = start({ entries: logOfTerms([1, 1], oldMembers, joint) }).asCandidate();
    expect(candidate.sends.map(({ to }) => to)).toEqual(['S4', 'S5', 'S2', 'S3']);
    const leader = start({ entries: logOfTerms([1, 1], oldMembers, joint) }).asLeader();
    expect(leader.sends.map(({ to }) => to)).toEqual(['S4', 'S5', 'S2', 'S3']);
  },

  'a leader counts only in the halves that it belongs to (§6)': (start) => {
    const s1 = start({ entries: logOfTerms([1, 1], oldMembers, joint) })
      .asLeader()
      .saves();
    const leaving = start({
      id: 'S2',
      entries: logOfTerms([1, 1], oldMembers, joint),
    }).asLeader();
    for (const leader of [s1, leaving.saves()]) {
      acknowledge(leader, 'S3', 3);
      expect(leader.context.commitIndex).toBe(0);
      acknowledge(leader, 'S4', 3);
    }
    expect(s1.context.commitIndex).toBe(3);
    expect(leaving.context.commitIndex).toBe(0);
    acknowledge(leaving, 'S5', 3);
    expect(leaving.context.commitIndex).toBe(3);
  },
};

const learnerCases: Cases = {
  'a learner’s vote does not count (thesis §4.2.1)': (start) => {
    const s1 = start({ learners: ['L1', 'L2'] }).timesOut();
    grantPreVote(s1, 'L1');
    grantPreVote(s1, 'L2');
    expect(s1.role).toBe('preCandidate');
    s1.asCandidate().saves();
    grant(s1, 'L1');
    grant(s1, 'L2');
    expect(s1.role).toBe('candidate');
  },

  'a learner’s rejection does not count': (start) => {
    const s1 = start({ learners: ['L1', 'L2'] }).asCandidate();
    for (const from of ['L1', 'L2']) s1.receives(vote({ from, term: 2, granted: false }));
    expect(s1.value).toEqual({ candidate: 'campaigning' });
  },

  'a learner’s replica does not count toward a commit': (start) => {
    const s1 = start({ learners: ['L1', 'L2'] })
      .asLeader()
      .saves();
    acknowledge(s1, 'L1', 2);
    acknowledge(s1, 'L2', 2);
    expect(s1.context.commitIndex).toBe(0);
  },

  'a learner’s response does not count toward stickiness (thesis §4.2.3)': (start) => {
    const s1 = start({ learners: ['L1', 'L2'] }).asLeader();
    s1.nowMs = 200;
    s1.isReplicated(['L1', 'L2']).receives(requestVote({ term: 3 }));
    expect(s1.role).toBe('follower');
  },

  'a learner responds to vote requests; the candidate decides who counts (thesis §4.1)': (
    start,
  ) => {
    const learner = start({ id: 'L1', learners: ['L1'] }).receives(requestVote({ term: 2 }));
    expect(learner.answer).toMatchObject({ voteGranted: true });
    expect(learner.context.votedFor).toBe('S2');
  },
};

const appending: Cases = {
  'a leader uses a configuration as soon as it has appended it (§6)': (start) => {
    const s1 = start().asServing();
    const bytes = encodeConfiguration({ members: newMembers, outgoing: oldMembers });
    const proposals = [proposal('configuration', bytes)];
    s1.step({ type: 'ClientRequest', proposals, wallMs: 0, atMs: 0 });
    expect(s1.context.configuration.index).toBe(3);
    expect(Object.keys(s1.context.leadership!.progress)).toEqual(['S4', 'S5', 'S2', 'S3']);
  },
};

export const membership: Cases = {
  ...activeConfiguration,
  ...jointQuorums,
  ...learnerCases,
  ...appending,
};

runCases(import.meta.filename, 'Membership (§6)', membership);
