/** Plays one seed of a mutant's search on the original code, and prints the violated invariant. */
import { allMutants } from '../../properties/evidence/mutants/allMutants.js';
import { awaitViolation } from '../../properties/evidence/mutants/mutantSearch.js';

const [id, testCase] = process.argv.slice(2);
const mutant = allMutants.find((candidate) => candidate.id === id)!;
const violation = await awaitViolation(mutant, JSON.parse(testCase!));
process.stdout.write(`\n${violation?.law ?? ''}`, () => process.exit());
