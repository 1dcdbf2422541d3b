import { expect, it } from 'vitest';
import { start } from '../../testSupport/charts/cases.js';
import {
  appendEntries,
  conflicted,
  requestVote,
  snapshotAt,
} from '../../testSupport/charts/script.js';
import {
  completing,
  followerOfThree,
  progressOf2,
} from '../../testSupport/snapshots/snapshotFixtures.js';
import { grantVote } from './election.js';
import { hasLostAcknowledgedEntries } from './lostState.js';
import { updateTerm } from './terms.js';

it('the rules neither replace nor clear a vote within its term, even without their guards', () => {
  const [{ context }, request] = [start({ votedFor: 'S3' }), requestVote({ term: 1 })];
  expect(() => grantVote(context, request)).toThrow('Election Safety does not hold: a second vote');
  expect(() => updateTerm(context, request)).toThrow(/^Monotonic Term does not hold$/u);
});

it('a leader detects the loss of a single acknowledged entry', () => {
  const progress = progressOf2(start().asServing());
  const hasLost = (conflictIndex: number) => {
    const rejection = conflicted({ term: 2, prevIndex: 3, conflictTerm: 0, conflictIndex });
    return hasLostAcknowledgedEntries(progress, { ...rejection, sentMs: 1 });
  };
  expect([progress.matchIndex, hasLost(2), hasLost(3)]).toEqual([2, true, false]);
});

it('a follower does not restore a snapshot whose last entry it has committed meanwhile', () => {
  const s1 = completing(followerOfThree(start), 4);
  s1.receives(appendEntries({ term: 2, prevIndex: 3, prevTerm: 1, terms: [2], commit: 4 }));
  expect(s1.storesSnapshot(snapshotAt(4, 2)).effects).toMatchObject([
    { message: { isInstalled: true } },
  ]);
});
