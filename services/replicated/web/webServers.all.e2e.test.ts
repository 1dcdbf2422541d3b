/** Tests the handler over real sockets, in each server that the manual names. */
import { once } from 'node:events';
import { createServer, type IncomingMessage, type RequestListener, request } from 'node:http';
import { createRequire } from 'node:module';
import type { AddressInfo } from 'node:net';
import { Readable } from 'node:stream';
import { json, text } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { getRequestListener } from '@hono/node-server';
import fastify from 'fastify';
import { Hono } from 'hono';
import { afterAll, describe, expect, it, onTestFinished } from 'vitest';
import { waitFor } from 'xstate';
import { createCluster } from '../../../actors/cluster.js';
import { eventually } from '../../../testSupport/eventually.js';
import { type JournalOptions, machines, openRules, write } from '../testSupport/journal.fixture.js';
import { observe } from '../testSupport/virtualWeb.fixture.js';
import { createWebClient } from './webClient.js';
import { createWebHandler, type WebHandler } from './webHandler.js';

/** Express has no type declarations of its own. */
const express = createRequire(import.meta.url)('express');

const cluster = await createCluster({ servers: 1, stateMachine: machines });
afterAll(() => cluster.stop());

async function listen(listener: RequestListener): Promise<string> {
  const server = createServer(listener).listen(0, '127.0.0.1');
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, 'listening');
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}/actors`;
}

/** Runs a fetch-style handler on `node:http`, as the adapters of such frameworks do. */
function fromFetch(handle: WebHandler['fetch']): RequestListener {
  return (incoming, outgoing) => {
    const controller = new AbortController();
    outgoing.once('close', () => controller.abort());
    const { method, headers } = incoming;
    const body =
      method === 'POST' ? ReadableStream.from(incoming.iterator({ destroyOnReturn: false })) : null;
    const init = { method, headers, body, duplex: 'half', signal: controller.signal };
    handle(new Request('http://localhost/', init as RequestInit))
      .then((response) => {
        outgoing.writeHead(response.status, Object.fromEntries(response.headers));
        return pipeline(Readable.fromWeb(response.body as never), outgoing);
      })
      .catch(() => outgoing.destroy());
  };
}

const hosts: Readonly<Record<string, (handler: WebHandler) => Promise<string>>> = {
  'node:http': (handler) => listen(handler.node),
  fetch: (handler) => listen(fromFetch(handler.fetch)),
  Express: (handler) => listen(express().all('/actors', handler.node)),
  Hono(handler) {
    const app = new Hono().all('/actors', (context) => handler.fetch(context.req.raw));
    const listener = getRequestListener(app.fetch, { overrideGlobalObjects: false });
    return listen((incoming, outgoing) => void listener(incoming, outgoing));
  },
  async Fastify(handler) {
    const app = fastify({ forceCloseConnections: true });
    onTestFinished(() => app.close());
    await app.register(handler.fastify, { prefix: '/actors' });
    return `${await app.listen({ port: 0, host: '127.0.0.1' })}/actors`;
  },
};

/** Opens a request whose body the caller writes. */
function open(url: string, headers: Record<string, string> = {}, method = 'POST') {
  const allHeaders = { 'content-type': 'application/json', ...headers };
  const outgoing = request(url, { method, headers: allHeaders, agent: false });
  const response = new Promise<IncomingMessage>((resolve, reject) => {
    outgoing.on('response', resolve).on('error', reject);
  });
  response.catch(() => {});
  return { outgoing, response };
}

async function post(url: string, body: object, headers?: Record<string, string>) {
  const { outgoing, response } = open(url, headers);
  outgoing.end(JSON.stringify(body));
  const incoming = await response;
  return { status: incoming.statusCode, headers: incoming.headers, text: await text(incoming) };
}

const read = { op: 'read', machine: 'journal', key: 'none' };
const longPoll = { op: 'poll', waitMs: 25_000, cursors: [{ ...read, after: 1e9 }] };

describe.each(Object.entries(hosts))('the handler for %s', (name, host) => {
  const serve = (options: JournalOptions = {}) =>
    host(createWebHandler(machines, cluster, { ...openRules, ...options }));

  it('serves a client with live updates', async () => {
    const identify: JournalOptions['identify'] = (incoming) => incoming.header('Authorization');
    const client = createWebClient<typeof machines>(await serve({ identify }), {
      headers: async () => ({ authorization: 'ann' }),
    });
    onTestFinished(() => client.close());
    const { actor, emitted } = observe(client.actor('journal', name));
    actor.send(write('ü😀'));
    await waitFor(actor, ({ context }) => context.lines?.length === 1);
    await machines.actor(cluster, 'journal', name).execute(write('b'));
    await eventually(() => expect(emitted.map(({ line }) => line)).toEqual(['ü😀', 'b']));
  });

  it('refuses pages of other origins, unless they are listed', async () => {
    const listed = 'https://app.example';
    const url = await serve({ origins: [listed] });
    const statusWith = async (headers: Record<string, string>) =>
      (await post(url, read, headers)).status;
    expect(await statusWith({ origin: 'https://other.example' })).toBe(403);
    expect(await statusWith({ origin: 'null' })).toBe(403);
    expect(await statusWith({ 'sec-fetch-site': 'same-site' })).toBe(403);
    expect(await statusWith({ 'content-type': 'text/plain' })).toBe(415);
    expect(await statusWith({ origin: new URL(url).origin })).toBe(200);
    // A proxy has replaced the header Host.
    expect(await statusWith({ origin: 'http://shop', 'raftchart-host': 'shop' })).toBe(200);
    const { headers } = await post(url, read, { origin: listed, 'sec-fetch-site': 'cross-site' });
    expect(headers['access-control-allow-origin']).toBe(listed);
    const get = open(url, {}, 'GET');
    get.outgoing.end();
    expect((await get.response).statusCode).toBe(405);
  });

  it('refuses a large body before it has ended', async () => {
    const url = await serve({ limits: { requestBytesMax: 100 } });
    for (const headers of [{}, { 'content-length': '1000000' }] as Record<string, string>[]) {
      const { outgoing, response } = open(url, headers);
      outgoing.write('x'.repeat(101));
      expect(await json(await response)).toMatchObject({ error: { code: 'RAFT_TOO_LARGE' } });
      outgoing.destroy();
    }
  });

  it('gives up on a body that does not arrive', async () => {
    const { outgoing, response } = open(await serve({ limits: { transferMs: 20 } }));
    outgoing.write('{');
    const end = await response.then(
      ({ statusCode }) => statusCode,
      (error: Error) => error.message,
    );
    expect([503, 'socket hang up']).toContain(end);
    outgoing.destroy();
  });

  it.each(['requestsMax', 'requestsPerUserMax'])('enforces and frees %s', async (limit) => {
    let isPolling = false;
    const authorize = () => (isPolling = true);
    const url = await serve({ identify: () => 'ann', authorize, limits: { [limit]: 1 } });
    const { outgoing } = open(url);
    outgoing.end(JSON.stringify(longPoll));
    await eventually(() => expect(isPolling).toBe(true));
    expect(await post(url, read)).toMatchObject({
      status: 503,
      text: expect.stringContaining(limit),
    });
    outgoing.destroy();
    await eventually(async () => expect((await post(url, read)).status).toBe(200));
  });

  it('bounds the output that clients have not read', async () => {
    await machines.actor(cluster, 'journal', 'large').start();
    const view = () => ({ context: 'x'.repeat(16_000_000) });
    const url = await serve({ view, limits: { bufferedBytesMax: 1_000 } });
    const { outgoing, response } = open(url);
    outgoing.end(JSON.stringify({ ...read, key: 'large' }));
    (await response).on('error', () => {});
    expect((await post(url, read)).text).toContain('bufferedBytesMax');
    outgoing.destroy();
    await eventually(async () => expect((await post(url, read)).status).toBe(200));
  });
});

describe('the handler', () => {
  it.each([
    ['json', express.json()],
    ['text', express.text({ type: '*/*' })],
    ['raw', express.raw({ type: '*/*' })],
    ['urlencoded', express.urlencoded()],
  ])("accepts a request behind Express's %s parser", async (_, parser) => {
    const handler = createWebHandler(machines, cluster, openRules);
    const url = await listen(express().use(parser).all('/actors', handler.node));
    expect((await post(url, read)).status).toBe(200);
  });

  it("runs after Fastify's hooks, and ends its polls when the app closes", async () => {
    const users: unknown[] = [];
    const app = fastify();
    app.addHook('onRequest', async (incoming, reply) => {
      Object.assign(incoming, { user: 'ann' });
      reply.header('x-hook', 'ran');
    });
    const handler = createWebHandler(machines, cluster, {
      identify: ({ raw }) => raw.user as string,
      authorize: ({ user }) => users.push(user) > 0,
    });
    await app.register(handler.fastify, { prefix: '/actors' });
    const polling = post(`${await app.listen({ port: 0, host: '127.0.0.1' })}/actors`, longPoll);
    await eventually(() => expect(users).toEqual(['ann']));
    await app.close();
    expect(await polling).toMatchObject({ status: 503, headers: { 'x-hook': 'ran' } });
  });
});
