/**
 * ReadIndex: the leader confirms its leadership with a quorum instead of appending an entry (§8,
 * thesis §6.4).
 */
import { expect } from 'vitest';
import { type Cases, runCases } from '../../testSupport/charts/cases.js';
import {
  appended,
  conflicted,
  fiveServers,
  logOfTerms,
  members,
} from '../../testSupport/charts/script.js';
import type { ServerHarness } from '../../testSupport/charts/serverHarness.js';

/** Returns the round numbers of the requests sent in the last step. */
const roundsSent = (s1: ServerHarness) =>
  s1.sent('AppendEntriesRequest').map(({ message }) => message.round);

const confirmations = (s1: ServerHarness) =>
  s1.effects.filter((effect) => effect.type === 'confirmReads');

/** Delivers a response from `from` for the given round. */
const respond = (s1: ServerHarness, from: string, round: number) =>
  s1.receives(appended({ from, term: s1.context.currentTerm, match: 1, round }));

export const reads: Cases = {
  'a read starts a new heartbeat round immediately': (start) => {
    const s1 = start().asServing();
    expect(roundsSent(s1.receivesRead(1))).toEqual([1, 1]);
    expect(roundsSent(s1.receivesRead(2))).toEqual([2, 2]);
    expect(s1.sends).toMatchObject([
      { to: 'S2', message: { entries: [], prevLogIndex: 2, prevLogTerm: 2 } },
      { to: 'S3', message: { entries: [], prevLogIndex: 2, prevLogTerm: 2 } },
    ]);
    expect(confirmations(s1)).toEqual([]);
  },

  'a quorum confirms a read, at the commit index from when it was requested': (start) => {
    const s1 = start({ voters: fiveServers }).asServing().receivesRead(7);
    s1.receivesCommands(1).isReplicated(['S2', 'S3']);
    expect(s1.context.commitIndex).toBe(3);
    respond(s1, 'S2', 1);
    expect(confirmations(s1)).toEqual([]);
    respond(s1, 'S3', 1);
    expect(confirmations(s1)).toEqual([{ type: 'confirmReads', batch: 7, readIndex: 2 }]);
  },

  'a duplicate response counts once': (start) => {
    const s1 = start({ voters: fiveServers }).asServing().receivesRead(7);
    respond(s1, 'S2', 1);
    expect(confirmations(respond(s1, 'S2', 1))).toEqual([]);
  },

  'reads are confirmed once': (start) => {
    const s1 = start().asServing().receivesRead(7);
    expect(confirmations(respond(s1, 'S2', 1))).toHaveLength(1);
    expect(confirmations(respond(s1, 'S2', 1))).toEqual([]);
    expect(confirmations(respond(s1, 'S3', 1))).toEqual([]);
  },

  'a response to an earlier round confirms nothing': (start) => {
    const s1 = start().asServing().receivesRead(1);
    respond(s1, 'S2', 1);
    s1.receivesRead(2);
    expect(confirmations(respond(s1, 'S2', 1))).toEqual([]);
    expect(confirmations(respond(s1, 'S3', 0))).toEqual([]);
    expect(confirmations(respond(s1, 'S3', 2))).toMatchObject([{ batch: 2 }]);
  },

  'a late response does not lower a follower’s round': (start) => {
    const s1 = start({ voters: fiveServers }).asServing().receivesRead(1).receivesRead(2);
    respond(s1, 'S2', 2);
    respond(s1, 'S2', 1);
    expect(confirmations(respond(s1, 'S3', 2))).toMatchObject([{ batch: 1 }, { batch: 2 }]);
  },

  'a later round confirms earlier reads as well': (start) => {
    const s1 = start().asServing().receivesRead(1).receivesRead(2).receivesRead(3);
    expect(confirmations(respond(s1, 'S2', 2))).toMatchObject([{ batch: 1 }, { batch: 2 }]);
    expect(confirmations(respond(s1, 'S3', 3))).toMatchObject([{ batch: 3 }]);
  },

  'every request carries the latest round': (start) => {
    const s1 = start().asServing().receivesRead(1);
    expect(roundsSent(s1.receivesCommands(1))).toEqual([1, 1]);
    expect(roundsSent(s1.firesHeartbeat())).toEqual([1, 1]);
  },

  'a rejection confirms nothing, since its round may be from an older term': (start) => {
    const s1 = start().asServing();
    s1.receives(conflicted({ term: 2, prevIndex: 2, conflictTerm: 0, conflictIndex: 2, round: 1 }));
    expect(confirmations(s1.receivesRead(1))).toEqual([]);
    expect(confirmations(respond(s1, 'S2', 1))).toMatchObject([{ batch: 1 }]);
  },

  'the read index is at least the index of the term’s no-op (§8)': (start) => {
    const s1 = start({ log: [1, 1, 1] })
      .asLeader()
      .receivesRead(1);
    respond(s1, 'S2', 1);
    expect(confirmations(s1)).toEqual([{ type: 'confirmReads', batch: 1, readIndex: 4 }]);
    expect(s1.context.commitIndex).toBe(0);
  },

  'a single server confirms reads immediately': (start) => {
    const s1 = start({ voters: ['S1'] })
      .asLeader()
      .isReplicated()
      .receivesRead(1);
    expect(s1.effects).toEqual([{ type: 'confirmReads', batch: 1, readIndex: 2 }]);
    s1.receivesRead(2);
    expect(confirmations(s1)).toMatchObject([{ batch: 2 }]);
  },

  'learners receive the round, but do not count': (start) => {
    const s1 = start({ voters: ['S1', 'S2'], learners: ['S3', 'S4'] })
      .asServing()
      .receivesRead(1);
    expect(roundsSent(s1)).toEqual([1, 1, 1]);
    respond(s1, 'S3', 1);
    expect(confirmations(respond(s1, 'S4', 1))).toEqual([]);
    expect(confirmations(respond(s1, 'S2', 1))).toHaveLength(1);
  },

  'a joint configuration needs a majority of each half to confirm a read (§6)': (start) => {
    const initialMembers = members(['S1', 'S2', 'S3']);
    const joint = { to: members(['S1', 'S4', 'S5']), outgoing: initialMembers };
    const s1 = start({ entries: logOfTerms([1, 1], initialMembers, joint) })
      .asServing()
      .receivesRead(1);
    respond(s1, 'S2', 1);
    expect(confirmations(respond(s1, 'S3', 1))).toEqual([]);
    expect(confirmations(respond(s1, 'S4', 1))).toHaveLength(1);
  },

  'a deposed leader’s reads are never confirmed': (start) => {
    const s1 = start().asServing().receivesRead(1);
    s1.receives(appended({ term: 3, match: 2 }));
    expect(s1.role).toBe('follower');
    respond(s1, 'S2', 1);
    expect(s1.effects).toEqual([]);
    s1.asLeader();
    s1.receives(appended({ from: 'S2', term: 2, match: 2, round: 1 }));
    s1.receives(appended({ from: 'S3', term: 2, match: 2, round: 1 }));
    expect(confirmations(s1)).toEqual([]);
    expect(s1.context.leadership).toMatchObject({ round: 0, reads: [] });
  },
};

runCases(import.meta.filename, 'Reads (§8)', reads);
