/** Selects the rows of a scenario table that a test plays, and the seeds. */
import { triesAll } from '../../testSupport/sampling.js';

/**
 * `npm test` plays `sample` with seed 1. `npm run test:all` plays all rows with that seed.
 * Override with the environment, as in `SEEDS=2-9` and `ROWS=R17,S6`.
 */
export function playedRows<T extends { readonly row: string }>(
  table: readonly T[],
  sample: readonly string[],
) {
  const { SEEDS = '1', ROWS } = process.env;
  const [first = 1, last = first] = SEEDS.split('-').map(Number);
  const wanted = ROWS?.split(',') ?? (triesAll ? undefined : sample);
  return {
    seeds: Array.from({ length: last - first + 1 }, (_, i) => first + i),
    rows: table.filter(({ row }) => wanted?.includes(row) ?? true),
  };
}
