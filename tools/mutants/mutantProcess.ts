/**
 * The child process that searches for one mutant's bug. It receives a request, loads the mutated
 * code, and responds with its findings. It must not import the Raft code until it has registered
 * the module loader that substitutes the mutated files.
 */

import process from 'node:process';
import type { MutantSearchOptions } from '../../properties/evidence/mutants/mutantSearch.js';
import { substituteSources } from '../../properties/evidence/mutants/nodeMutantLoad.js';
import { processorMs } from '../search/processorTime.js';

export interface MutantSearchRequest {
  readonly id: string;
  /** The mutated contents of built files, by URL. */
  readonly sources: Readonly<Record<string, string>>;
  readonly search: Omit<MutantSearchOptions, 'nowMs'>;
}

async function handleRequest({ id, sources, search }: MutantSearchRequest) {
  substituteSources(sources);
  const { allMutants } = await import('../../properties/evidence/mutants/allMutants.js');
  const { searchMutant } = await import('../../properties/evidence/mutants/mutantSearch.js');
  const mutant = allMutants.find((candidate) => candidate.id === id);
  if (mutant === undefined) throw new Error(`there is no mutant ${id}`);
  return searchMutant(mutant, { ...search, nowMs: processorMs });
}

// Exit if the parent process has ended or disconnected.
process.once('disconnect', () => process.exit());
process.once('message', (request: MutantSearchRequest) => {
  handleRequest(request).then(
    (result) => process.send!(result, () => process.disconnect!()),
    (error: Error) => {
      process.stderr.write(`${request.id}: ${error.stack ?? error.message}\n`);
      process.exit(1);
    },
  );
});
