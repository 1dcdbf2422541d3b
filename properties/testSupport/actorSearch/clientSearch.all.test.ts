/** For a longer search, run `npm run search -- --only clients`. */
import { expect, it } from 'vitest';
import { clientScenarios, playClients } from './clientSearch.js';

it.each(clientScenarios.map(({ name }, seed) => [name, seed] as const))(
  'keeps the guarantees of actors in %s with seed %i',
  async (_, seed) => {
    expect(await playClients(seed)).toBeUndefined();
  },
);
