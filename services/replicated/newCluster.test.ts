import { expect, it, onTestFinished } from 'vitest';
import { createMachine } from 'xstate';
import { bootstrapServer, createServer } from '../../actors/server.js';
import { memoryStore } from '../../actors/store/memoryStore.js';
import { memoryNetwork } from '../../actors/transport/memoryTransport.js';
import { replicate } from './replicate.js';

it.each([
  { peerLevel: 6, runsOnce: true },
  { peerLevel: 5, runsOnce: false },
])(
  'a new cluster that lacks a server, with a peer of level $peerLevel',
  async ({ peerLevel, runsOnce }) => {
    let runCount = 0;
    const machines = replicate({ machine: createMachine({ context: () => (runCount++, {}) }) });
    const network = memoryNetwork({ defer: setImmediate });
    const featureLevels = new Map(['a', 'b'].map((id) => [id, peerLevel]));
    const start = async (id: string) => {
      const member = {
        id,
        cluster: 'new',
        servers: { a: 'a', b: 'b', c: 'c' },
        store: memoryStore({ defer: setImmediate }),
      };
      await bootstrapServer(member);
      const transport = Object.assign(network.transport(id), { featureLevels });
      const server = createServer({ ...member, stateMachine: machines, transport });
      onTestFinished(() => server.stop());
      await server.start();
      return server;
    };
    const [server] = await Promise.all([start('a'), start('b')]);
    runCount = 0;
    await machines.actor(server, 'machine', 'k').execute({ type: 'go' });
    expect(runCount === 1).toBe(runsOnce);
  },
);
