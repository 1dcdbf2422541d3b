/** A TCP client follows its cluster while every server is replaced. */
import { expect, it, onTestFinished } from 'vitest';
import { freePorts } from '../../cli/freePorts.js';
import { fromReducer } from '../applying/fromReducer.js';
import { bootstrapServer, createServer, joinServer, type Server } from '../server.js';
import { memoryStore } from '../store/memoryStore.js';
import { systemClock } from '../time/clock.js';
import { tcpClientPort } from '../transport/tcp/nodeTcpClientPort.js';
import { tcpTransport } from '../transport/tcp/nodeTcpTransport.js';
import { type ClientOf, createClient } from './createClient.js';

const counter = fromReducer({
  initial: 0,
  apply: (total, add: number) => ({ state: total + add, result: total + add }),
});

type Counter = Server<number, number, void, number>;

const longTimeout = { timeoutMs: 60_000 };

/** Starts three servers on real sockets, and returns a function that replaces them all. */
async function startCluster() {
  const clock = systemClock();
  const ports = await freePorts(6);
  const addresses = ports.map((port, i) => [`s${i + 1}`, `127.0.0.1:${port}`] as const);
  const initialMembers = Object.fromEntries(addresses.slice(0, 3));
  const running = new Map<string, Counter>();
  onTestFinished(async () => {
    for (const server of running.values()) await server.stop();
  });

  async function start(id: string, address: string): Promise<void> {
    const store = memoryStore({ defer: (run) => clock.defer(run) });
    const identity = { id, cluster: 'main', store };
    const isInitialMember = Object.hasOwn(initialMembers, id);
    await (isInitialMember
      ? bootstrapServer({ ...identity, servers: initialMembers })
      : joinServer(identity));
    const servers = isInitialMember ? initialMembers : { [id]: address };
    const dependencies = { servers, stateMachine: counter, transport: tcpTransport() };
    const server = createServer({ ...identity, ...dependencies });
    running.set(id, server);
    await server.start();
  }

  async function replaceAll(): Promise<void> {
    for (const [i, [id, address]] of addresses.slice(3).entries()) {
      await start(id, address);
      const removedId = `s${i + 1}`;
      const change = { add: { [id]: address }, remove: [removedId] };
      await running.get(`s${i + 2}`)!.changeMembers(change);
      await running.get(removedId)!.stop();
    }
  }

  for (const [id, address] of Object.entries(initialMembers)) await start(id, address);
  return { founders: initialMembers, replaceAll };
}

function clientOf(servers: readonly string[]): ClientOf<typeof counter> {
  const client = createClient<number, number, void, number>({
    port: tcpClientPort({ cluster: 'main', servers }),
  });
  onTestFinished(() => client.stop());
  return client;
}

it('busy and idle clients find the new servers, and each command applies once', async () => {
  const { founders: initialMembers, replaceAll } = await startCluster();
  const busy = clientOf(Object.values(initialMembers));
  const idle = Object.values(initialMembers).map((address) => clientOf([address]));
  let count = 0;
  for (const client of [busy, ...idle]) expect(await client.execute(1, longTimeout)).toBe(++count);
  let isChanging = true;
  const counting = (async () => {
    while (isChanging) expect(await busy.execute(1, longTimeout)).toBe(++count);
  })();
  await replaceAll();
  isChanging = false;
  await counting;
  for (const client of idle) expect(await client.execute(1, longTimeout)).toBe(++count);
  expect(await busy.query(undefined, longTimeout)).toBe(count);
});
