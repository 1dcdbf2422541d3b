import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { type Found, play, search } from '../search/assertLaws.js';
import { sampleOf } from '../support/extent.js';
import { allMutants } from './allMutants.js';
import { playPinned, violationWith } from './hunt.js';
import { type Mutant, withMutant } from './mutant.js';
import { changeText } from './textChange.js';

const root = fileURLToPath(new URL('../..', import.meta.url));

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

describe('a mutant', () => {
  it('has a number of its own', () => {
    expect(new Set(allMutants.map(({ id }) => id)).size).toBe(allMutants.length);
  });

  it('changes what stands exactly once in its file', () => {
    const misfits = allMutants.flatMap(({ id, text = [] }) => {
      try {
        for (const file of new Set(text.map((change) => change.file))) {
          const changes = text.filter((change) => change.file === file);
          changes.reduce(changeText, readFileSync(join(root, file), 'utf8'));
        }
        return [];
      } catch (error) {
        return `${id}: ${(error as Error).message}`;
      }
    });
    expect(misfits).toEqual([]);
  });

  it('that no law catches names the test that does, and that there is', () => {
    for (const { id, breaks, unitTest } of allMutants) {
      if (breaks.length === 0) expect(unitTest, id).toBeDefined();
      if (unitTest !== undefined) expect(readFileSync(join(root, unitTest)), id).toBeDefined();
    }
  });
});
