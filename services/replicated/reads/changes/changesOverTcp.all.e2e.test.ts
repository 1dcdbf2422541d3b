/** Tests actors at TCP clients while their servers are stopped one after another. */
import { afterEach, describe, expect, it } from 'vitest';
import { assign, createActor, emit, setup, waitFor } from 'xstate';
import { createClient } from '../../../../actors/client/createClient.js';
import { bootstrapServer, createServer, type Server } from '../../../../actors/server.js';
import { memoryStore } from '../../../../actors/store/memoryStore.js';
import { loopback } from '../../../../actors/testSupport/nodeTcpPair.fixture.js';
import { systemClock } from '../../../../actors/time/clock.js';
import { tcpClientPort } from '../../../../actors/transport/tcp/nodeTcpClientPort.js';
import { tcpTransport } from '../../../../actors/transport/tcp/nodeTcpTransport.js';
import { freePorts } from '../../../../cli/freePorts.js';
import { hangTimeoutMs } from '../../../../testSupport/eventually.js';
import { replicate } from '../../replicate.js';

const counter = setup({
  types: { context: {} as { n: number }, emitted: {} as { type: 'added'; n: number } },
  actions: { add: assign({ n: ({ context }) => context.n + 1 }) },
}).createMachine({
  context: { n: 0 },
  on: { add: { actions: ['add', emit(({ context }) => ({ type: 'added', n: context.n }))] } },
});
const machines = replicate({ counter });
type AnyServer = Server<any, any, any, any>;

/** A long timeout for commands during restarts and under load. */
const longTimeout = { timeoutMs: hangTimeoutMs };

const cleanups: (() => Promise<void>)[] = [];
afterEach(async () => {
  for (const close of cleanups.splice(0).toReversed()) await close();
});

/** Starts three servers on free ports, and returns functions to stop and start each. */
async function startServers() {
  const ids = ['a', 'b', 'c'];
  const ports = await freePorts(ids.length);
  const addresses = ports.map((port) => `${loopback}:${port}`);
  const servers = Object.fromEntries(ids.map((id, index) => [id, addresses[index]!]));
  const clock = systemClock();
  const serverOptions = ids.map((id) => {
    const store = memoryStore({ defer: (run) => clock.defer(run) });
    return { id, cluster: 'e2e', servers, store };
  });
  const running = new Map<string, AnyServer>();
  const start = async (index: number) => {
    const settings = { electionTimeoutMinMs: 100, electionTimeoutMaxMs: 200 };
    const transport = tcpTransport();
    const server = createServer({
      ...serverOptions[index]!,
      stateMachine: machines,
      transport,
      settings,
    });
    running.set(ids[index]!, server);
    await server.start();
  };
  const stop = (index: number) => running.get(ids[index]!)!.stop();
  for (const options of serverOptions) await bootstrapServer(options);
  await Promise.all(ids.map((_, index) => start(index)));
  cleanups.push(async () => {
    await Promise.all([...running.values()].map((server) => server.stop()));
  });
  const clientOf = () => {
    const options = { servers: addresses, cluster: 'e2e', reconnectMinMs: 1, reconnectMaxMs: 50 };
    const client = createClient<any, any, any, any>({ port: tcpClientPort(options) });
    cleanups.push(() => client.stop());
    return client;
  };
  return { start, stop, clientOf, count: ids.length };
}

describe('an actor at a client', () => {
  it('sees each change once and in order, whichever servers are stopped', async () => {
    const { start, stop, clientOf, count } = await startServers();
    const sender = machines.actor(clientOf(), 'counter', 'shared');
    const watching = Array.from({ length: 4 }, () => {
      const actor = createActor(machines.actor(clientOf(), 'counter', 'shared')).start();
      const seen: number[] = [];
      const received: unknown[] = [];
      actor.subscribe(({ context }) => seen.push(context.n));
      actor.on('*', (event) => received.push(event));
      return { actor, seen, heard: received };
    });
    // Wait until every actor is subscribed, so that no changes are coalesced.
    let sent = 0;
    const add = async (times: number) => {
      for (let n = 0; n < times; n++) {
        await sender.execute({ type: 'add' }, longTimeout);
        sent++;
      }
    };
    await add(1);
    await Promise.all(
      watching.map(({ actor }) => waitFor(actor, ({ context }) => context.n === sent)),
    );
    for (let index = 0; index < count; index++) {
      const adding = add(20);
      await stop(index);
      await adding;
      await add(5);
      await start(index);
      await add(5);
    }
    await Promise.all(
      watching.map(({ actor }) => waitFor(actor, ({ context }) => context.n === sent)),
    );
    const all = Array.from({ length: sent }, (_, n) => n + 1);
    for (const { actor, seen, heard: received } of watching) {
      // A watcher that has subscribed before the first event begins with the initial state.
      expect(seen[0] === 0 ? seen.slice(1) : seen).toEqual(all);
      expect(received.slice(-all.length + 1)).toEqual(
        all.slice(1).map((n) => ({ type: 'added', n })),
      );
      actor.stop();
    }
  });

  it('sends commands over a connection with thousands of pending watches', async () => {
    const { clientOf } = await startServers();
    const client = clientOf();
    const actors = Array.from({ length: 2_000 }, (_, n) =>
      createActor(machines.actor(client, 'counter', `one of many ${n}`)).start(),
    );
    const [first] = actors;
    const logic = machines.actor(client, 'counter', 'one of many 0');
    for (let n = 0; n < 20; n++) await logic.execute({ type: 'add' }, longTimeout);
    await waitFor(first!, ({ context }) => context.n === 20);
    for (const actor of actors) actor.stop();
  });
});
