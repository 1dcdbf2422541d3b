import { expect, it, onTestFinished } from 'vitest';
import { createMachine } from 'xstate';
import { floorLevel } from '../../actors/capabilities.js';
import { bootstrapServer, createServer } from '../../actors/server.js';
import { memoryStore } from '../../actors/store/memoryStore.js';
import { memoryNetwork } from '../../actors/transport/memoryTransport.js';
import { newestSemantics } from './model/semanticsVersions.js';
import { replicate } from './replicate.js';

const machines = replicate({ machine: createMachine({ on: { go: {} } }) });

/** Returns a function that runs two of three servers, and yields the level that their log uses. */
async function twoOfThree() {
  const members = ['a', 'b'].map((id) => ({
    id,
    cluster: 'new',
    servers: { a: 'a', b: 'b', c: 'c' },
    store: memoryStore({ defer: setImmediate }),
  }));
  for (const member of members) await bootstrapServer(member);
  return async (level: number) => {
    const network = memoryNetwork({ defer: setImmediate });
    const featureLevels = new Map(members.map(({ id }) => [id, level]));
    const states: ReturnType<typeof machines>[] = [];
    const servers = members.map((member) => {
      const transport = Object.assign(network.transport(member.id), { featureLevels });
      const stateMachine: any = (...args: any[]) => {
        states.push((machines as any)(...args));
        return states.at(-1);
      };
      return createServer({ ...member, stateMachine, transport });
    });
    const stop = () => Promise.all(servers.map((server) => server.stop()));
    onTestFinished(async () => {
      await stop();
    });
    await Promise.all(servers.map((server) => server.start()));
    await machines.actor(servers[1] as any, 'machine', 'k').execute({ type: 'go' });
    const logged = Math.max(...states.map((it) => it.stateReports!.loggedFeatureLevel!(0)));
    await stop();
    return logged;
  };
}

it('a new cluster starts at the newest level without its last server', async () => {
  const run = await twoOfThree();
  expect(await run(newestSemantics)).toBe(newestSemantics);
});

it('restarted servers do not raise the level while a member is unreachable', async () => {
  const run = await twoOfThree();
  expect(await run(floorLevel)).toBe(floorLevel);
  expect(await run(newestSemantics)).toBe(floorLevel);
});
