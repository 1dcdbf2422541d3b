/** For a longer search, run `npm run search -- --only clients`. */
import { expect, it } from 'vitest';
import { playClients } from './clientSearch.js';

it('keeps the guarantees of actors for their clients, under faults', async () => {
  expect(await playClients(1)).toBeUndefined();
});
