/** Model-checks single and repeated shard moves over every interleaving. */
import { describe, expect, it } from 'vitest';
import { sampleOf } from '../../../testSupport/sampling.js';
import {
  type ExploreOptions,
  exploreMoves,
} from '../../evidence/shardModel/interleavings.fixture.js';
import type { MakeMachine } from '../../evidence/shardModel/leaderModel.fixture.js';
import { shardedText } from '../../evidence/shardModel/shardedText.fixture.js';

/** Each case has a minimum state count, so that a shrinking search is noticed. */
const cases: readonly (readonly [ExploreOptions, worldsMin: number])[] = [
  [{ moves: ['ab'], leaders: 1, losses: 2 }, 300],
  [{ moves: ['ab'], leaders: 2, losses: 1 }, 11_000],
  [{ moves: ['ab'], leaders: 3, losses: 0 }, 12_000],
  [{ moves: ['ab', 'ba', 'ab'], leaders: 1, losses: 0 }, 200],
  [{ moves: ['ab', 'ba'], leaders: 1, losses: 1 }, 2_400],
  [{ moves: ['ab', 'ba'], leaders: 2, losses: 0 }, 80_000],
];

describe('a shard that moves', () => {
  it.each(sampleOf(cases, 2))(
    'has one owner, loses nothing, and is served again: %j',
    (options, worldsMin) => {
      const { worlds, wrong, trace } = exploreMoves(options);
      expect({ wrong, trace }).toEqual({ wrong: undefined, trace: [] });
      expect(worlds).toBeGreaterThan(worldsMin);
    },
  );

  const mutants: readonly (readonly [string, MakeMachine, string])[] = [
    [
      'a mover treats a lost response as a rejection',
      (group, execute) =>
        shardedText(group, (to, command) =>
          execute(to, command).catch(() => ({ verdict: 'refused' })),
        ),
      'two groups serve it',
    ],
    [
      'a leader does not resume open moves',
      (group, execute) => ({ ...shardedText(group, execute), lead: () => () => {} }),
      'no group will ever serve it',
    ],
  ];

  it.each(mutants)('breaks if %s', (_, createMachine, wrong) => {
    const result = exploreMoves({ moves: ['ab'], make: createMachine });
    expect(result.wrong).toBe(wrong);
    expect(result.trace.length).toBeGreaterThan(0);
  });
});
