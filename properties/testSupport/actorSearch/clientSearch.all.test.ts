/** For a longer search, run `npm run search -- --only clients`. */
import { expect, it } from 'vitest';
import { playClients } from './clientSearch.js';

it.each([
  ['their clients', 0],
  ['their operator', 1],
  ['the clients of recipes', 2],
])('keeps the guarantees of actors for %s, under faults', async (_, seed) => {
  expect(await playClients(seed)).toBeUndefined();
});
