/** Tests that the required situations are counted, and reported when they are missing. */
import { describe, expect, it } from 'vitest';
import { slow } from '../../testSupport/sampling.js';
import { assertTried, NotTried, search } from '../search/assertLaws.js';
import { allLaws } from './allLaws.js';
import {
  manyRuns,
  missedSituations,
  requiredOfLongCampaigns,
  requiredSituations,
} from './requiredSituations.js';

const counted = allLaws.flatMap((law) => Object.keys(law.watch().sometimes));

describe('the required situations', () => {
  it('are exactly those that the invariants count', () => {
    expect([...requiredSituations, ...requiredOfLongCampaigns].toSorted()).toEqual(
      counted.toSorted(),
    );
  });

  it('are missed if their count is zero', () => {
    const [first, second] = requiredSituations;
    expect(missedSituations({ [first!]: 0, [second!]: 1, 'not required': 0 }, 1)).toEqual([first]);
    const [rare] = requiredOfLongCampaigns;
    expect(missedSituations({ [rare!]: 0 }, manyRuns - 1)).toEqual([]);
    expect(missedSituations({ [rare!]: 0 }, manyRuns)).toEqual([rare]);
  });

  it('are reported as missed by a very short campaign', slow, () => {
    const result = search({ runs: 2, seed: 1, servers: [1], shrinkRunsMax: 0 });
    expect(result.missed).toContain('votes were split, and nobody was elected');
    expect(result.missed).not.toContain('a leader was elected');
    expect(() => assertTried(result)).toThrow(NotTried);
    expect(() => assertTried(result)).toThrow('- votes were split, and nobody was elected');
    expect(() => assertTried({ runs: 2, missed: [] })).not.toThrow();
  });
});

describe('the counted situations', () => {
  it('have names that are unique across all invariants', () => {
    expect(counted.toSorted()).toEqual([...new Set(counted)].toSorted());
  });
});
