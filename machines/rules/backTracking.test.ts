/** Backtracking: the leader finds the last matching entry, one term at a time (§5.3, Figure 7). */
import * as fc from 'fast-check';
import { expect } from 'vitest';
import { type Cases, runCases } from '../../testSupport/charts/cases.js';
import { exchangeMessages } from '../../testSupport/charts/exchangeMessages.js';
import { conflicted } from '../../testSupport/charts/script.js';
import type { StartServer } from '../../testSupport/charts/serverHarness.js';
import type { Message } from '../state/messages.js';

/** Figure 7: the leader's log when it is elected in term 8. */
const leaderLog = [1, 1, 1, 4, 4, 5, 5, 6, 6, 6];

/** Figure 7: the possible follower logs, and the number of rejections that each one takes. */
const figure7Followers: Readonly<Record<string, { log: number[]; rejections: number }>> = {
  'lacks an entry (a)': { log: [1, 1, 1, 4, 4, 5, 5, 6, 6], rejections: 1 },
  'lacks many entries (b)': { log: [1, 1, 1, 4], rejections: 1 },
  'has an uncommitted extra entry (c)': {
    log: [1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 6],
    rejections: 0,
  },
  'has entries of a later term (d)': {
    log: [1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 7, 7],
    rejections: 0,
  },
  'has missing and conflicting entries (e)': { log: [1, 1, 1, 4, 4, 4, 4], rejections: 2 },
  'has entries of other terms (f)': { log: [1, 1, 1, 2, 2, 2, 3, 3, 3, 3, 3], rejections: 2 },
};

/** Replicates a leader's log to a follower, and counts the rejections. */
function syncLogs(
  start: StartServer,
  leaderTerms: readonly number[],
  followerTerms: readonly number[],
  term = 7,
) {
  const leader = start({ log: leaderTerms, term }).asLeader();
  const follower = start({ id: 'S2', log: followerTerms, term });
  const rejections = exchangeMessages(leader, follower).filter(isRejection).length;
  return { leader, follower, refusals: rejections };
}

const isRejection = (message: Message) =>
  message.type === 'AppendEntriesResponse' && !message.success;

const figure7: Cases = Object.fromEntries(
  Object.entries(figure7Followers).map(([situation, { log, rejections }]) => [
    `a follower that ${situation} catches up after ${rejections} rejections (Figure 7)`,
    (start: StartServer) => {
      const result = syncLogs(start, leaderLog, log);
      expect(result.follower.logTerms).toEqual([...leaderLog, 8]);
      expect(result.leader.context.commitIndex).toBe(11);
      expect(result.refusals).toBe(rejections);
    },
  ]),
);

/** Two logs that satisfy Log Matching: each term extends a prefix of some earlier log. */
const twoLogs = fc
  .array(fc.record({ of: fc.nat(), kept: fc.nat(), added: fc.integer({ min: 1, max: 4 }) }), {
    minLength: 1,
    maxLength: 8,
    size: 'max',
  })
  .map((leaderships) => {
    const logs = [[1]];
    leaderships.forEach(({ of, kept, added }, i) => {
      const before = logs[of % logs.length]!;
      const term = i + 2;
      logs.push([...before.slice(0, 1 + (kept % before.length)), ...Array(added).fill(term)]);
    });
    return logs;
  })
  .chain((logs) => fc.tuple(fc.constantFrom(...logs), fc.constantFrom(...logs)));

const nextIndexCases: Cases = {
  'resumes after its own last entry of the conflicting term, if it has one (§5.3)': (start) => {
    const s1 = start({ log: leaderLog, term: 7 }).asLeader();
    s1.receives(conflicted({ term: 8, prevIndex: 10, conflictTerm: 4, conflictIndex: 4 }));
    expect(s1.answer).toMatchObject({ prevLogIndex: 5, prevLogTerm: 4 });
  },

  'skips the whole conflicting term if it has no entry of that term (§5.3)': (start) => {
    const s1 = start({ log: leaderLog, term: 7 }).asLeader();
    s1.receives(conflicted({ term: 8, prevIndex: 10, conflictTerm: 3, conflictIndex: 7 }));
    expect(s1.answer).toMatchObject({ prevLogIndex: 6, prevLogTerm: 5 });
  },

  'resumes at the end of a shorter follower log (§5.3)': (start) => {
    const s1 = start({ log: leaderLog, term: 7 }).asLeader();
    s1.receives(conflicted({ term: 8, prevIndex: 10, conflictTerm: 0, conflictIndex: 5 }));
    expect(s1.answer).toMatchObject({ prevLogIndex: 4, prevLogTerm: 4 });
  },
};

const propertyCases = {
  'needs at most one rejection per conflicting term, plus one for a short log': async (
    start: StartServer,
  ) => {
    await fc.assert(
      fc.property(twoLogs, ([leaderTerms, followerTerms]) => {
        const {
          leader,
          follower,
          refusals: rejections,
        } = syncLogs(start, leaderTerms, followerTerms, 20);
        expect(follower.logTerms).toEqual(leader.logTerms);
        const differing = followerTerms.filter((term, i) => term !== leaderTerms[i]);
        expect(rejections).toBeLessThanOrEqual(1 + new Set(differing).size);
      }),
      { seed: 1, numRuns: 60 },
    );
  },

  'skips a long run of conflicting entries with one rejection': (start: StartServer) => {
    const { follower, refusals: rejections } = syncLogs(
      start,
      [1, ...Array<number>(500).fill(3)],
      [1, ...Array<number>(700).fill(2)],
    );
    expect(follower.logTerms.length).toBe(502);
    expect(rejections).toBe(1);
  },
};

export const backTracking: Cases = { ...figure7, ...nextIndexCases };

runCases(import.meta.filename, 'Back-tracking (§5.3)', { ...backTracking, ...propertyCases });
