/**
 * The child process that sends its parent traces of one mutant. It must not import the Raft
 * code until it has registered the loader that substitutes the mutated files.
 *
 * Validation is slow, so the simulator's invariants first select the runs in which the bug shows.
 * Those runs are then traced without the invariants.
 */

import process from 'node:process';
import { json } from 'node:stream/consumers';
import { substituteSources } from '../../properties/evidence/mutants/nodeMutantLoad.js';
import type { Case } from '../../properties/search/campaign.js';

const plainRuns = [3, 9, 6];
const pinnedSeedCount = 10;
const randomRunCount = 300;
/** A trace continues for this long after the violation, so that its consequences appear. */
const aftermathMs = 600;

const { id, sources } = (await json(process.stdin)) as {
  id: string;
  sources: Record<string, string>;
};
substituteSources(sources);
const { allMutants } = await import('../../properties/evidence/mutants/allMutants.js');
const { withMutant } = await import('../../properties/evidence/mutants/mutant.js');
const { violationWith } = await import('../../properties/evidence/mutants/mutantSearch.js');
const { randomCase, traceOf } = await import('./simulatorTraces.js');
const mutant = allMutants.find((candidate) => candidate.id === id)!;

/** Sends one trace, and waits until the parent asks for another. */
async function emit(testCase: Case): Promise<void> {
  const lines = withMutant(mutant, () => traceOf(testCase, mutant.machine));
  await new Promise((done) => process.send!({ testCase, lines }, done));
  await new Promise((done) => process.once('message', done));
}

// The invariants may miss a bug that is left to a unit test.
if (mutant.unitTest !== undefined && mutant.pinned === undefined)
  for (const run of plainRuns) await emit(randomCase(1, run));
for (let seed = 0; mutant.pinned !== undefined && seed < pinnedSeedCount; seed++) {
  const testCase = { schedule: { ...mutant.pinned, quietMs: 0 }, seed };
  if (violationWith(mutant, testCase) !== undefined) await emit(testCase);
}
for (let run = 0; run < randomRunCount; run++) {
  const { schedule, seed } = randomCase(1, run);
  const violation = violationWith(mutant, { schedule, seed });
  if (violation !== undefined)
    await emit({ schedule: { ...schedule, forMs: violation.at + aftermathMs }, seed });
}
process.disconnect!();
