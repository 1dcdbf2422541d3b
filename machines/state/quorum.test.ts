/** Tests quorum arithmetic against its definition, by enumerating all subsets of servers (§6). */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { ServerId } from './entry.js';
import { type Halves, isLost, isQuorum, quorumValue } from './quorum.js';

const ids = ['S1', 'S2', 'S3', 'S4', 'S5', 'S6'] as const;

/** One or two voter sets, which may be empty or overlap. */
const halves = fc.array(fc.subarray([...ids]), { minLength: 1, maxLength: 2 });
const serverSubsets = fc.subarray([...ids]);

/** The definition of a quorum: more than half of every voter set. */
const isMajorityOfEach = (voters: Halves, set: readonly ServerId[]) =>
  voters.every((half) => half.filter((id) => set.includes(id)).length * 2 > half.length);

const subsetsOf = (set: readonly ServerId[]) =>
  Array.from({ length: 2 ** set.length }, (_, bits) => set.filter((_id, i) => (bits >> i) & 1));

const options = { seed: 1, numRuns: 300 };

describe('quorums', () => {
  it('are a majority of every half', async () => {
    const check = (voters: ServerId[][], agreeing: ServerId[]) => {
      const agrees = (id: ServerId) => agreeing.includes(id);
      expect(isQuorum(voters, agrees)).toBe(isMajorityOfEach(voters, agreeing));
    };
    await fc.assert(fc.property(halves, serverSubsets, check), options);
  });

  it('always intersect', async () => {
    const check = (voters: ServerId[][]) => {
      const quorums = subsetsOf(ids).filter((set) => isQuorum(voters, (id) => set.includes(id)));
      for (const first of quorums) {
        for (const second of quorums) expect(first.some((id) => second.includes(id))).toBe(true);
      }
    };
    await fc.assert(fc.property(halves, check), { seed: 1, numRuns: 5 });
  });

  it('are lost when no subset of the non-rejecting servers is a majority', async () => {
    const check = (voters: ServerId[][], rejecting: ServerId[]) => {
      const remaining = ids.filter((id) => !rejecting.includes(id));
      const canWin = subsetsOf(remaining).some((set) => isMajorityOfEach(voters, set));
      expect(isLost(voters, (id) => rejecting.includes(id))).toBe(!canWin);
    };
    await fc.assert(fc.property(halves, serverSubsets, check), options);
  });

  it('yield the largest value that a majority of every half has reached', async () => {
    const values = fc.array(fc.nat(5), { minLength: ids.length, maxLength: ids.length });
    const check = (voters: ServerId[][], reached: number[]) => {
      const valueOf = (id: ServerId) => reached[ids.indexOf(id as (typeof ids)[number])]!;
      const candidates = [5, 4, 3, 2, 1, 0].filter((value) =>
        isMajorityOfEach(
          voters,
          ids.filter((id) => valueOf(id) >= value),
        ),
      );
      expect(quorumValue(voters, valueOf)).toBe(candidates[0] ?? 0);
    };
    await fc.assert(fc.property(halves, values, check), options);
  });

  it('do not exist for an empty voter set', () => {
    for (const emptyHalves of [[], [[]], [['S1'], []]]) {
      expect(isQuorum(emptyHalves, () => true)).toBe(false);
      expect(isLost(emptyHalves, () => false)).toBe(true);
      expect(quorumValue(emptyHalves, () => 9)).toBe(0);
    }
  });
});
