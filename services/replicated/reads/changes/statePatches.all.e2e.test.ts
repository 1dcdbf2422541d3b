/** Counts the bytes that a watcher's socket receives. */
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import type { Socket } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { assign, createActor, createMachine, waitFor } from 'xstate';
import { replicate } from '../../replicate.js';
import { connect } from '../../server/client/nodeConnect.js';
import {
  localServer,
  patient,
  stoppedLater,
} from '../../server/testSupport/localServer.fixture.js';

const turns = Array.from({ length: 2_500 }, (_, n) => ({
  role: 'user',
  text: `語 ${n} `.repeat(12),
}));
const chat = createMachine({
  context: { count: 0, text: 'la '.repeat(85_000), turns, last: '' },
  on: {
    token: {
      actions: assign(({ context, event }) => ({
        count: context.count + 1,
        text: context.text + event.text,
        last: event.text,
      })),
    },
  },
});

it('a token costs a watcher under 1 kB with a context of 500 kB, also in a burst', async () => {
  const machines = replicate({ chat });
  const { server, address } = await localServer(machines);
  const logic = machines.actor(server, 'chat', 'k');
  const tokens = ['la ', '\ud83d', '\ude00', '"語"'];
  const send = (n: number) => logic.execute({ type: 'token', text: tokens[n % 4] }, patient);
  await send(0);
  const sockets: Socket[] = [];
  const onSocket = (message: any): void => void sockets.push(message.socket);
  subscribe('net.client.socket', onSocket);
  onTestFinished(() => void unsubscribe('net.client.socket', onSocket));
  const client = stoppedLater(await connect(address, { cluster: 'shop' }));
  const actor = createActor(machines.actor(client, 'chat', 'k')).start();
  let countedBytes = 0;
  const bytesUntil = async (count: number): Promise<number> => {
    await waitFor(actor, ({ context }) => context.count === count);
    const before = countedBytes;
    countedBytes = sockets.reduce((sum, it) => sum + it.bytesRead + it.bytesWritten, 0);
    return countedBytes - before;
  };
  expect(await bytesUntil(1)).toBeGreaterThan(500_000);
  const counts: number[] = [];
  actor.subscribe(({ context }) => counts.push(context.count));

  for (let n = 1; n <= 20; n++) await send(n);
  expect((await bytesUntil(21)) / 20).toBeLessThan(1_000);
  const results = await Promise.all(Array.from({ length: 80 }, (_, n) => send(n)));
  expect((await bytesUntil(101)) / 80).toBeLessThan(1_000);
  expect(counts).toEqual(Array.from({ length: 100 }, (_, n) => n + 2));
  expect(actor.getSnapshot().context).toEqual(results.at(-1)!.snapshot.context);
  actor.stop();
});
