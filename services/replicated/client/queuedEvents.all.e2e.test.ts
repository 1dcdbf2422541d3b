/** Tests that the `stop` of every kind of connection waits for the events of its watchers. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { createActor } from 'xstate';
import { createClient } from '../../../actors/client/createClient.js';
import { tcpClientPort } from '../../../actors/transport/tcp/nodeTcpClientPort.js';
import { eventually } from '../../../testSupport/eventually.js';
import { replicate } from '../replicate.js';
import { localServer, patient, stoppedLater } from '../server/testSupport/localServer.fixture.js';
import { connectionKinds, type OpenConnection } from '../testSupport/connectionKinds.fixture.js';
import { tallyChart } from '../testSupport/tallyMachine.fixture.js';

const machines = replicate({ m: tallyChart }, { create: { m: true } });

async function openClient(): Promise<OpenConnection> {
  const { address } = await localServer(machines);
  const port = tcpClientPort({ cluster: 'shop', servers: [address] });
  return { connection: stoppedLater(createClient<any, any, any, any>({ port })) };
}

it.each(Object.entries({ ...connectionKinds, createClient: openClient }))(
  '%s applies the queued events of a stopped watcher before it stops',
  async (_, open) => {
    const { connection, settled }: OpenConnection = await open(machines);
    const logic = machines.actor(connection, 'm', 'k');
    const start = logic.start(patient);
    await (settled?.(start) ?? start);
    const print = vi.spyOn(console, 'error').mockImplementation(() => {});
    onTestFinished(() => print.mockRestore());
    const actor = createActor(logic).start();
    for (let n = 0; n < 10; n++) actor.send({ type: 'add', n });
    // The machine's own error shows that the last event has reached it.
    actor.send({ type: 'bad' });
    actor.stop();
    await Promise.all([connection.stop(), connection.stop()]);
    expect(
      print.mock.calls.flat().filter((line) => String(line).includes('applied the event')),
    ).toEqual(['raftchart: m/k has not applied the event "bad": secret']);
  },
);

it.each(Object.entries({ ...connectionKinds, createClient: openClient }))(
  '%s prints the events that a watcher gets after it has stopped',
  async (_, open) => {
    const { connection, settled }: OpenConnection = await open(machines);
    const logic = machines.actor(connection, 'm', 'k');
    const start = logic.start(patient);
    await (settled?.(start) ?? start);
    const print = vi.spyOn(console, 'error').mockImplementation(() => {});
    onTestFinished(() => print.mockRestore());
    const actor = createActor(logic).start();
    await connection.stop();
    for (const type of ['first', 'second']) {
      actor.send({ type });
      const line = expect.stringContaining(`m/k has not applied the event "${type}"`);
      await eventually(() => expect(print).toHaveBeenCalledWith(line));
    }
  },
);
