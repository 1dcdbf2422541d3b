import { once } from 'node:events';
import { createServer, get, type IncomingMessage, type OutgoingHttpHeaders } from 'node:http';
import type { AddressInfo } from 'node:net';
import Fastify from 'fastify';
import { describe, expect, it, onTestFinished } from 'vitest';
import { createMachine } from 'xstate';
import { createCluster } from '../../../../../actors/cluster.js';
import { eventually } from '../../../../../testSupport/eventually.js';
import { ManualClock } from '../../../../../testSupport/manualClock.js';
import { actorAdmin } from '../../../../replicated/admin/createActorAdmin.js';
import { replicate } from '../../../../replicated/replicate.js';
import { localServer } from '../../../../replicated/server/testSupport/localServer.fixture.js';
import { fetchExchange } from '../../http/fetchExchange.js';
import { Monitor } from '../monitor.js';
import { createMonitoringHandler } from '../nodeMonitoringHandler.js';
import { frameIntervalMs, viewersMax } from './liveFeed.js';
import type { LiveFrame } from './liveFrame.js';
import { type LiveViewOptions, liveView } from './nodeLiveRoutes.js';

const token = 'a-token-of-the-tests';
const ownRequest = () => new Request(`http://localhost/events?token=${token}`);

async function serve(options: LiveViewOptions | boolean, host = '127.0.0.1') {
  const handler = createMonitoringHandler([], { liveView: options });
  const server = createServer(handler.node).listen(0, host);
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const request = async (headers: OutgoingHttpHeaders = {}, path = '/events') =>
    (await once(get({ host: '127.0.0.1', port, path, headers }), 'response'))[0] as IncomingMessage;
  const status = async (headers?: OutgoingHttpHeaders, path?: string) =>
    (await request(headers, path)).destroy().statusCode;
  return { handler, request, status };
}

describe('the routes of the live view', () => {
  it('exist only on request', async () => {
    expect(await (await serve(false)).status()).toBe(404);
  });

  it('answer without a token only on loopback, under a local name', async () => {
    const { status } = await serve({ peers: ['http://127.0.0.1:7202/'] });
    for (const headers of [
      {},
      { host: 'localhost:1' },
      { host: '[::1]' },
      { origin: 'http://localhost:7202' },
    ])
      expect(await status(headers), JSON.stringify(headers)).toBe(200);
    for (const headers of [
      { host: 'other.example' },
      { host: '127.0.0.1.other.example' },
      { host: '192.0.2.1' },
      { 'x-forwarded-for': '192.0.2.1' },
      { origin: 'http://other.example:7202' },
      { origin: 'http://localhost:3000' },
      { origin: 'null' },
    ])
      expect(await status(headers), JSON.stringify(headers)).toBe(403);
    expect(await status({ host: 'other.example' }, '/')).toBe(403);
    const open = await serve(true, '0.0.0.0');
    expect([await open.status(), await open.status({}, '/')]).toEqual([403, 403]);
    expect((await open.handler.fetch(ownRequest())).status).toBe(403);
  });

  it('check the token and the host name', async () => {
    const { status } = await serve({ token, hosts: ['DB.example'] });
    const authorization = `Bearer ${token}`;
    expect(await status()).toBe(401);
    expect(await status({}, `/events?token=${token}x`)).toBe(401);
    expect(await status({}, `/events?token=${token}`)).toBe(200);
    expect(await status({ authorization, host: 'db.example:7201' })).toBe(200);
    expect(await status({ authorization, host: '192.0.2.1:7201' })).toBe(200);
    expect(await status({ authorization, host: 'other.example' })).toBe(403);
    for (const bad of [{ token: '' }, { hosts: ['http://a'] }, { peers: ['a:1'] }, { url: 'a:1' }])
      expect(() => createMonitoringHandler([], { liveView: bad })).toThrow(RangeError);
  });

  it.each([
    [{}, [401, 200, 401], [401, 200, 401]],
    [{ adminToken: token }, [401, 200, 200], [401, 403, 200]],
    [{ token }, [401, 401, 200], [401, 401, 403]],
  ])('demand the password where %j has no token', async (tokens, reads, repairs) => {
    const machines = replicate({ cart: createMachine({}) });
    const { server } = await localServer(machines, { password: 'p €\n' });
    const options = { liveView: { ...tokens, actors: actorAdmin(server) } };
    const handler = createMonitoringHandler(server, options);
    onTestFinished(() => handler.close());
    const statusesOf = (operation: string, body: object) =>
      Promise.all(
        ['', 'p%20%E2%82%AC', token].map(async (secret) => {
          const headers = { authorization: `Bearer ${secret}`, 'content-type': 'application/json' };
          const init = { method: 'POST', headers, body: JSON.stringify(body) };
          const url = `http://localhost/actors/${operation}`;
          return (await handler.fetch(new Request(url, init))).status;
        }),
      );
    expect(await statusesOf('list', { machine: 'cart' })).toEqual(reads);
    expect(await statusesOf('forget', { machine: 'cart', key: 'a' })).toEqual(repairs);
  });

  it('limit the viewers, and free the place of one that leaves', async () => {
    const { handler, request, status } = await serve(true);
    const viewers = await Promise.all(Array.from({ length: viewersMax }, () => request()));
    expect(await status()).toBe(503);
    viewers.pop()!.destroy();
    await eventually(async () => expect(await status()).toBe(200));
    handler.close();
    await Promise.all(viewers.map((viewer) => once(viewer.resume(), 'end')));
  });

  it('do not keep Fastify from closing', async () => {
    const app = Fastify().register(createMonitoringHandler([], { liveView: true }).fastify);
    const response = await fetch(`${await app.listen({ host: '127.0.0.1', port: 0 })}/events`);
    await app.close();
    expect(await response.text()).toMatch(/^data: \{/u);
  });

  it('hold one frame for a viewer that does not read', async () => {
    const clock = new ManualClock();
    const view = liveView(new Monitor([], clock), clock, { token });
    const exchange = fetchExchange(ownRequest(), () => {});
    const query = new URLSearchParams({ token });
    const { body } = await view.routes.get('/events')!({ query, exchange, stream() {} });
    clock.advance(50 * frameIntervalMs);
    view.close();
    expect((await new Response(body).text()).match(/^data: /gmu)).toHaveLength(1);
  });

  it('count instances, and name failed ones only with showKeys', async () => {
    const explode = () => {
      throw new Error('secret error');
    };
    const fuse = createMachine({
      context: { password: 'secret context' },
      initial: 'lit',
      states: { lit: { after: { 1: { guard: explode, target: 'out' } } }, out: {} },
    });
    const cluster = await createCluster({ servers: 1, stateMachine: replicate({ fuse }) });
    onTestFinished(() => cluster.stop());
    await cluster.execute({ machine: 'fuse', key: 'secret key', event: { type: 'light' } });
    const frameText = async (showKeys: boolean) => {
      const handler = createMonitoringHandler(cluster, { liveView: { token, showKeys } });
      const { value } = await (await handler.fetch(ownRequest())).body!.getReader().read();
      handler.close();
      return new TextDecoder().decode(value).slice('data: '.length);
    };
    await eventually(async () =>
      expect(await frameText(true)).toMatch(/secret key.*secret error/u),
    );
    expect(await frameText(true)).not.toContain('secret context');
    const text = await frameText(false);
    expect(text).not.toContain('secret');
    const chart = { transitions: [{ from: 'lit', to: 'out', event: 'after' }] };
    expect((JSON.parse(text) as LiveFrame).groups[0]!.machines).toMatchObject([
      { name: 'fuse', chart, byState: { lit: 1 }, byStatus: { error: 1 } },
    ]);
  });
});
