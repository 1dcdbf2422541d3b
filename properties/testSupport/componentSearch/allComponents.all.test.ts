import { expect, it } from 'vitest';
import { type SeedSearch, selectWorkloads } from '../mutants/allSearches.js';
import { componentsName } from './componentWorkload.js';

it.each(selectWorkloads([componentsName]))('$name keeps its invariants', async (workload) => {
  const play = workload.create() as SeedSearch;
  for (let seed = 0; seed < 30; seed++)
    expect(await play(seed).catch(String), `seed ${seed}`).toBeUndefined();
});
