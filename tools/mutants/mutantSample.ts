/** Draws mechanical mutants from the shipped code, and looks up what executes them. */
import { readFileSync } from 'node:fs';
import type { Coverage } from '../search/branchCoverage.js';
import { branchesOf } from '../search/branches.js';
import { compiledUrl, coreFolders, findInBoth, shippedFiles } from '../search/measuredCode.js';
import { applyMutation, digestOf, type Mutation, mutationsOf } from './mutations.js';

export interface SampledMutant {
  /** The file and the key of the mutation, such as `machines/state/quorum.ts@1f0c22ab`. */
  readonly id: string;
  readonly file: string;
  readonly source: Mutation;
  readonly compiled: Mutation;
}

function mutantsIn(file: string): SampledMutant[] {
  return findInBoth(file, mutationsOf).map((pair) => ({
    id: `${file}@${pair.source.key}`,
    file,
    ...pair,
  }));
}

/** Draws uniformly. Mutants are ranked by a hash, so a change of code changes few of a sample. */
export function drawMutants(count: number, seed: number): SampledMutant[] {
  return shippedFiles(coreFolders)
    .flatMap(mutantsIn)
    .map((mutant) => ({ mutant, rank: digestOf(`${seed} ${mutant.id}`) }))
    .sort((a, b) => (a.rank < b.rank ? -1 : 1))
    .slice(0, count)
    .map(({ mutant }) => mutant);
}

export function sampledMutant(id: string): SampledMutant {
  const file = shippedFiles(coreFolders).find((name) => id.startsWith(`${name}@`));
  const mutant = file && mutantsIn(file).find((candidate) => candidate.id === id);
  if (!mutant) throw new RangeError(`--ids: there is no mutant ${id}`);
  return mutant;
}

/** Returns the compiled module with the mutation. */
export function mutatedModule({ file, compiled }: SampledMutant): string {
  return applyMutation(readFileSync(compiledUrl(file), 'utf8'), compiled);
}

/**
 * Returns how often each search or test file executes the mutated branch, and then each branch
 * around it. Those that never do are omitted, and so are unreached branches. Outside functions, and
 * if the file's branches have changed since the measurement, its busiest branch counts.
 */
export function executionsOf(
  { file, compiled }: SampledMutant,
  coverages: readonly Coverage[],
): Map<string, number>[] {
  const branches = branchesOf(readFileSync(compiledUrl(file), 'utf8'));
  const enclosing = branches.flatMap(({ start, end }, n) =>
    start <= compiled.start && compiled.end <= end ? n : [],
  );
  const executionsAt = (index: number | undefined) =>
    coverages.flatMap(({ name, counts: { [file]: counts = [] } }) => {
      const isExact = index !== undefined && counts.length === branches.length;
      const count = isExact ? counts[index]! : counts.reduce((a, b) => Math.max(a, b), 0);
      return count > 0 ? [[name, count] as const] : [];
    });
  return (enclosing.length === 0 ? [undefined] : enclosing.toReversed())
    .map((index) => new Map(executionsAt(index)))
    .filter(({ size }) => size > 0);
}
