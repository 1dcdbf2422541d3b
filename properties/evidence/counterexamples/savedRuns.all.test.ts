/** Replays the saved runs in the subfolders. A subfolder has the name of its search. */
import { readdirSync, readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { type AsyncSearch, allSearches } from '../searches/allSearches.js';

const folder = new URL('.', import.meta.url);
const files = readdirSync(folder, { recursive: true, encoding: 'utf8' });

it.each(files.filter((file) => /\/.*\.json$/u.test(file)))(
  'all invariants hold in %s',
  async (file) => {
    const search = allSearches[file.split('/')[0]!]!.create() as AsyncSearch;
    const saved = JSON.parse(readFileSync(new URL(file, folder), 'utf8'));
    const { seed, ...schedule } = { deviations: [], ...saved };
    expect((await search.play({ schedule, seed })).violations).toEqual([]);
  },
);
