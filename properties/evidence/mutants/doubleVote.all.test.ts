/** Checks that the runs of the property tests in `npm test` are enough to find a double vote. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { faultSchedules, runs, seeds } from '../../faultSchedules.fixture.js';
import { electionSafety } from '../../laws/raft/electionSafety.js';
import { runProperty } from '../../search/fastCheckRuns.js';
import { play } from '../../search/play.js';
import { voteMutants } from './votes.js';

const machine = voteMutants.find(({ id }) => id === 'double-vote')!.machine!;

const electsOneLeader = fc.property(faultSchedules, seeds, (schedule, seed) => {
  const { violations } = play({ schedule, seed }, { machine, laws: [electionSafety] });
  return violations[0]?.law !== electionSafety.name;
});

const otherSeeds = Array.from({ length: 19 }, (_, n) => n + 2);

it.each([runs.seed, ...otherSeeds])(
  'the schedules of seed %i expose a double vote',
  async (seed) => {
    expect((await runProperty(electsOneLeader, { ...runs, seed, endOnFailure: true })).failed).toBe(
      true,
    );
  },
);
