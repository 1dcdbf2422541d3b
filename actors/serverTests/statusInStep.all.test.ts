import { expect, it } from 'vitest';
import { playServers } from '../../properties/evidence/searches/embeddedServers/serverSearch.js';

it('a listener sees the new role in the step in which a leader steps down', async () => {
  expect(await playServers(114207511)).toBeUndefined();
});
