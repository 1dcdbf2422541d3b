import { once } from 'node:events';
import { request, Server } from 'node:http';
import { createConnection } from 'node:net';
import { expect, it, onTestFinished, vi } from 'vitest';
import { createMachine } from 'xstate';
import { Monitor } from '../../../platform/operations/monitoring/monitor.js';
import { replicate } from '../../replicate.js';
import { HttpEndpoint } from '../../web/server/httpEndpoint.js';
import { connect } from '../client/nodeConnect.js';
import { patient, stoppedLater } from '../testSupport/localServer.fixture.js';
import { memoryDevStores } from '../testSupport/memoryDevStore.fixture.js';
import { listenForDevelopment } from './nodeDevHttp.js';

async function listen() {
  onTestFinished(() => void vi.restoreAllMocks());
  const machines = replicate({ m: createMachine({}) });
  const { server, start } = (await memoryDevStores()).create(machines);
  await start();
  const options = {
    machines,
    server,
    connection: server,
    access: undefined,
    origins: ['http://localhost:5173'],
  };
  const listening = vi.spyOn(Server.prototype, 'listen');
  const http = await listenForDevelopment({ ...options, port: 0 });
  onTestFinished(() => http.close());
  const address = { host: '127.0.0.1', port: http.port };
  return { http, address, options, listener: listening.mock.contexts[0] as Server };
}

it('serves the probes, and the web handler only to the given origins', async () => {
  const { address } = await listen();
  const statusOf = async (options: object, body?: string) => {
    const sent = request({ ...address, agent: false, ...options }).end(body);
    return (await once(sent, 'response'))[0].resume().statusCode;
  };
  const read = (headers: object) =>
    statusOf(
      { method: 'POST', path: '/web', headers: { 'content-type': 'application/json', ...headers } },
      JSON.stringify({ op: 'read', machine: 'm', key: 'k' }),
    );
  expect(await statusOf({ path: '/live' })).toBe(200);
  expect(await read({ origin: 'http://localhost:5173' })).toBe(200);
  const printed = vi.spyOn(console, 'error').mockImplementation(() => {});
  expect(await read({ origin: `http://127.0.0.1:${address.port}` })).toBe(200);
  for (const origin of ['http://localhost:3000', 'http://localhost:3000', 'http://site.example'])
    expect(await read({ origin })).toBe(403);
  expect(printed.mock.calls).toEqual([
    [expect.stringContaining('pass --origin http://localhost:3000,')],
    [expect.stringContaining('pass --origin http://site.example,')],
  ]);
  expect(await read({ host: 'site.example' })).toBe(403);
});

it('serves a native client on the same port, and closes a socket that it has ended', async () => {
  const { http, listener } = await listen();
  const accepted = once(listener, 'connection');
  const client = stoppedLater(
    await connect(`127.0.0.1:${http.port}`, { ...patient, cluster: 'dev', token: 'not needed' }),
  );
  expect((await client.count(patient)).total).toBe(0);
  const [socket] = await accepted;
  await Promise.all([new Promise((resolve) => socket.on('close', resolve)), client.stop()]);
});

it('has closed when `close` resolves, even with a socket that has sent nothing', async () => {
  const { http, address, listener } = await listen();
  const [socket, onClose] = [createConnection(address).on('error', () => {}), vi.fn()];
  onTestFinished(() => void socket.destroy());
  await once(listener.on('close', onClose), 'connection');
  await http.close();
  expect(onClose).toHaveBeenCalledOnce();
});

it('releases its handlers if the port is taken', async () => {
  const { http, options } = await listen();
  const releases = [vi.spyOn(Monitor.prototype, 'stop'), vi.spyOn(HttpEndpoint.prototype, 'close')];
  await expect(listenForDevelopment({ ...options, port: http.port })).rejects.toThrow(
    'choose another port',
  );
  for (const release of releases) expect(release).toHaveBeenCalledOnce();
});
