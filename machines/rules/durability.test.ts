/**
 * Nothing is acknowledged before it is durable (Figure 2, persistent state). These tests check the
 * write number that each outgoing message waits for.
 */
import { expect } from 'vitest';
import { type Cases, runCases } from '../../testSupport/charts/cases.js';
import {
  appendEntries,
  appended,
  requestPreVote,
  requestVote,
  vote,
} from '../../testSupport/charts/script.js';
import type { ServerHarness } from '../../testSupport/charts/serverHarness.js';

const awaitedWrites = (s1: ServerHarness) => [...new Set(s1.sends.map(({ awaits }) => awaits))];
const writeNumbers = (s1: ServerHarness) => s1.writes.map(({ number }) => number);

export const durability: Cases = {
  'writes have consecutive numbers, from 1': (start) => {
    const s1 = start();
    const numbers = [
      ...writeNumbers(s1.receives(requestVote({ term: 2 }))),
      ...writeNumbers(
        s1.receives(appendEntries({ term: 3, prevIndex: 1, prevTerm: 1, terms: [3, 3] })),
      ),
      ...writeNumbers(s1.asCandidate()),
      ...writeNumbers(s1.receives(vote({ from: 'S3', term: 4, granted: true }))),
      ...writeNumbers(s1.receives(vote({ from: 'S2', term: 4, granted: true }))),
      ...writeNumbers(s1.receivesCommands(1)),
      ...writeNumbers(s1.receives(appended({ term: 9, match: 1 }))),
    ];
    expect(numbers).toEqual([1, 2, 3, 4, 5, 6, 7, 8]);
  },

  'every write carries the current term, vote and last index': (start) => {
    const s1 = start({ log: [1, 1, 1] });
    s1.receives(requestVote({ from: 'S3', term: 2 }));
    expect(s1.writes).toMatchObject([
      { currentTerm: 2, votedFor: undefined, isVote: true, entries: [], lastIndex: 3 },
      { currentTerm: 2, votedFor: 'S3', isVote: true, entries: [], lastIndex: 3 },
    ]);
    s1.receives(appendEntries({ term: 2, prevIndex: 1, prevTerm: 1, terms: [2] }));
    expect(s1.writes).toMatchObject([
      { currentTerm: 2, votedFor: 'S3', isVote: false, entries: [{ index: 2 }], lastIndex: 2 },
    ]);
  },

  'messages wait for nothing before the first write': (start) => {
    expect(awaitedWrites(start().timesOut())).toEqual([0]);
    expect(awaitedWrites(start().receives(requestPreVote({ term: 2 })))).toEqual([0]);
    expect(awaitedWrites(start().receives(appendEntries({ term: 1 })))).toEqual([0]);
  },

  'a granted vote waits for its write': (start) => {
    const s1 = start().receives(requestVote({ term: 2 }));
    expect(writeNumbers(s1)).toEqual([1, 2]);
    expect(awaitedWrites(s1)).toEqual([2]);
  },

  'a repeated grant waits for the original write': (start) => {
    const s1 = start().receives(requestVote({ term: 2 }));
    expect(awaitedWrites(s1.receives(requestVote({ term: 2 })))).toEqual([2]);
  },

  'a rejected vote waits for the new term to be durable': (start) => {
    const s1 = start().receives(requestVote({ term: 2, lastIndex: 0, lastTerm: 0 }));
    expect(writeNumbers(s1)).toEqual([1]);
    expect(awaitedWrites(s1)).toEqual([1]);
  },

  'a candidate requests votes only after its own vote is durable': (start) => {
    const s1 = start().asCandidate();
    expect(writeNumbers(s1)).toEqual([1]);
    expect(awaitedWrites(s1)).toEqual([1]);
  },

  'pre-vote messages wait for the term write, but not for entries': (start) => {
    const s1 = start();
    s1.receives(appendEntries({ term: 2, prevIndex: 1, prevTerm: 1, terms: [2] }));
    expect(writeNumbers(s1)).toEqual([1, 2]);
    expect(awaitedWrites(s1.receives(requestPreVote({ term: 3 })))).toEqual([1]);
    expect(awaitedWrites(s1.timesOut())).toEqual([1]);
    expect(awaitedWrites(s1.receives(requestPreVote({ term: 3 })))).toEqual([1]);
  },

  'entries are acknowledged when they are durable (AppendEntries 4)': (start) => {
    const s1 = start();
    s1.receives(appendEntries({ term: 1, prevIndex: 1, prevTerm: 1, terms: [1] }));
    expect(writeNumbers(s1)).toEqual([1]);
    expect(awaitedWrites(s1)).toEqual([1]);
  },

  'a duplicate’s acknowledgement waits for the original write': (start) => {
    const message = appendEntries({ term: 1, prevIndex: 1, prevTerm: 1, terms: [1] });
    const s1 = start().receives(message);
    expect(awaitedWrites(s1.receives(message))).toEqual([1]);
  },

  'a heartbeat response does not wait for writes, and reports only durable entries': (start) => {
    const heartbeat = appendEntries({ term: 1, prevIndex: 2, prevTerm: 1 });
    const s1 = start().receives(appendEntries({ term: 1, prevIndex: 1, prevTerm: 1, terms: [1] }));
    expect(awaitedWrites(s1.receives(heartbeat))).toEqual([0]);
    expect(s1.answer).toMatchObject({ success: true, matchIndex: 1 });
    s1.step({ type: 'persisted', number: 1, lastIndex: 2, atMs: 0 });
    expect(s1.receives(heartbeat).answer).toMatchObject({ success: true, matchIndex: 2 });
  },

  'a write that was truncated does not count as durable': (start) => {
    const s1 = start()
      .receives(appendEntries({ term: 1, prevIndex: 1, prevTerm: 1, terms: [1, 1] }))
      .receives(appendEntries({ term: 2, prevIndex: 1, prevTerm: 1, terms: [2, 2] }));
    const heartbeat = appendEntries({ term: 2, prevIndex: 3, prevTerm: 2 });
    s1.step({ type: 'persisted', number: 1, lastIndex: 3, atMs: 0 });
    expect(s1.receives(heartbeat).answer).toMatchObject({ success: true, matchIndex: 1 });
    s1.step({ type: 'persisted', number: s1.context.writeNumber, lastIndex: 3, atMs: 0 });
    expect(s1.receives(heartbeat).answer).toMatchObject({ success: true, matchIndex: 3 });
  },

  'a rejection of entries waits for the new term to be durable': (start) => {
    const s1 = start().receives(appendEntries({ term: 2, prevIndex: 7, prevTerm: 2 }));
    expect(writeNumbers(s1)).toEqual([1]);
    expect(awaitedWrites(s1)).toEqual([1]);
  },

  'a rejection of entries does not wait for earlier entries': (start) => {
    const s1 = start().receives(appendEntries({ term: 2, prevIndex: 0, prevTerm: 0, terms: [2] }));
    const { voteNumber, writeNumber } = s1.context;
    expect(writeNumber).toBeGreaterThan(voteNumber);
    s1.receives(appendEntries({ term: 2, prevIndex: 7, prevTerm: 2 }));
    expect(awaitedWrites(s1)).toEqual([voteNumber]);
  },

  'the leader replicates in parallel with its own write (thesis §10.2.1)': (start) => {
    const s1 = start().asServing();
    const voteWrite = s1.context.voteNumber;
    s1.receivesCommands(1);
    expect(writeNumbers(s1)).toEqual([voteWrite + 2]);
    expect(awaitedWrites(s1)).toEqual([voteWrite]);
    const kinds = s1.effects.map((effect) => effect.type);
    expect(kinds.indexOf('send')).toBeLessThan(kinds.indexOf('persist'));
  },

  'a new leader sends nothing before its term is durable': (start) => {
    const s1 = start().asCandidate();
    for (const from of s1.others) s1.receives(vote({ from, term: 2, granted: true }));
    expect(s1.role).toBe('leader');
    expect(s1.context.voteNumber).toBe(1);
    expect(awaitedWrites(s1)).toEqual([1]);
    expect(awaitedWrites(s1.firesHeartbeat())).toEqual([1]);
    expect(awaitedWrites(s1.receivesRead(1))).toEqual([1]);
  },
};

runCases(import.meta.filename, 'Durability (Figure 2)', durability);
