import { expect, it } from 'vitest';
import { playStaleServer } from '../../properties/evidence/searches/embeddedServers/nodeStaleSearch.js';

it.each(['replay', 'missing entries', 'partition'] as const)(
  'a worker and a watcher leave a server that is stale: %s',
  async (fault) => expect(await playStaleServer(1, fault)).toBeUndefined(),
);
