import { describe, expect, it } from 'vitest';
import { sampleOf } from '../../../testSupport/sampling.js';
import { type Found, play, search } from '../../search/assertLaws.js';
import { allMutants } from './allMutants.js';
import { type Mutant, withMutant } from './mutant.js';
import { playPinned, violationWith } from './mutantSearch.js';

/** Uses the pinned schedule if there is one, and otherwise a short random search. */
function findViolation(mutant: Mutant): Found | undefined {
  if (mutant.pinned !== undefined) return playPinned(mutant);
  const { machine } = mutant;
  const options = { runs: 200, ...(machine && { machine }), failuresMax: 1, shrinkRunsMax: 0 };
  return withMutant(mutant, () => search(options).found);
}

describe('known bugs are found', () => {
  // Text mutants need a process of their own: `npm run test:mutants`.
  const mutants = allMutants.filter(({ text }) => text === undefined);
  for (const mutant of sampleOf(mutants, 10)) {
    const { id, bug, breaks } = mutant;
    it(`${id}: ${bug}`, () => {
      const found = findViolation(mutant);
      expect(breaks).toContain(found?.violation.law);
      // The same run passes without the mutant, so the mutant caused the violation.
      expect(play(found!.case).violations).toEqual([]);
      expect(violationWith(mutant, found!.case)).toEqual(found!.violation);
    });
  }

  it('and shrunk to the few faults that matter', () => {
    const machine = allMutants.find(({ id }) => id === 'B19')!.machine!;
    const { found } = search({
      forMs: 2_000,
      windowsMax: 10,
      loadMax: 10,
      machine,
      failuresMax: 1,
    });
    const { schedule, seed } = found!.case;
    const violatedLaws = (windows: typeof schedule.windows) =>
      play({ schedule: { ...schedule, windows }, seed }, { machine }).violations.map(
        ({ law }) => law,
      );
    expect(schedule.windows.length + schedule.load.length).toBeLessThanOrEqual(10);
    expect(violatedLaws(schedule.windows)).toContain(found!.violation.law);
    for (const removed of schedule.windows) {
      const others = schedule.windows.filter((window) => window !== removed);
      expect(violatedLaws(others)).not.toContain(found!.violation.law);
    }
  });
});
