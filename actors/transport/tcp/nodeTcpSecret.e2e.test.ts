/** Servers without TLS that share a secret, on real sockets. */
import { connect } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { freePorts } from '../../../cli/freePorts.js';
import { awaitConnection, openTransport } from '../../../testing/contracts/transportPair.js';
import { eventually } from '../../../testSupport/eventually.js';
import {
  closeRawServer,
  loopback,
  noticesOf,
  pairOf,
  reasonsOf,
  startRawServer,
} from '../../testSupport/nodeTcpPair.fixture.js';
import type { TransportOptions } from '../transport.js';
import { tcpClientPort } from './nodeTcpClientPort.js';
import type { TcpOptions } from './nodeTcpOptions.js';

const secret = { clientToken: 'open sesame' };
const header = { sessionId: 0, sequence: 0, firstUnacknowledged: 0 };
const query = { kind: 'query', ...header, bytes: new Uint8Array(0) } as const;
const demanding = { demandsProof: true };

async function open(a: TcpOptions, b: TcpOptions, optionsOfA: Partial<TransportOptions> = {}) {
  const pair = await pairOf(a, b);
  const notices = noticesOf(pair.a);
  await openTransport(pair.a, { ...pair.options('a'), ...optionsOfA });
  await openTransport(pair.b, pair.options('b'));
  return { pair, notices };
}

it.each<[TcpOptions, TcpOptions]>([
  [secret, secret],
  [{ clientToken: 'new', previousSecret: 'open sesame' }, secret],
  [secret, { clientToken: 'new', previousSecret: 'open sesame' }],
  [secret, { previousSecret: 'open sesame' }],
])('connects %o with %o, and then demands the proof', async (a, b) => {
  const { pair, notices } = await open(a, b);
  await awaitConnection(pair.a, 'a', pair.b, 'b');
  await awaitConnection(pair.b, 'b', pair.a, 'a');
  expect(notices).toContainEqual({ type: 'demandsProof', demandsProof: true });
});

it.each([{}, { clientToken: 'guess' }])('refuses a peer with %o in both directions', async (b) => {
  const { pair, notices } = await open(secret, b, demanding);
  await eventually(() => {
    expect(reasonsOf(notices)).toContain('"b" has not proved the secret');
    expect(reasonsOf(notices)).toMatch(/cannot connect to .*: it has not proved the secret/u);
  });
  expect(pair.a.featureLevels!.size).toBe(0);
});

it('admits a peer without the secret, with a warning, until all have had it', async () => {
  const { pair, notices } = await open(secret, {});
  await awaitConnection(pair.b, 'b', pair.a, 'a');
  await awaitConnection(pair.a, 'a', pair.b, 'b');
  expect(reasonsOf(notices)).toContain('until all servers do');
});

it('closes the connections without proof when it begins to demand it', async () => {
  const pair = await pairOf(secret);
  const earlier = pair.createTransport({ listen: `${loopback}:${(await freePorts(1))[0]}` });
  await openTransport(pair.a, pair.options('a'));
  await openTransport(earlier, pair.options('b'));
  const stream = earlier.forward('a', 1);
  const received: unknown[] = [];
  pair.a.forwarded$.subscribe((request) => received.push(request));
  const unanswered = new Promise((resolve) => stream.request(query, resolve));
  await eventually(() => received.length === 1);
  await openTransport(pair.b, pair.options('b'));
  expect(await unanswered).toMatchObject({ type: 'unknown' });
});

it('does not believe a removal that comes without proof', async () => {
  const pair = await pairOf(secret, {});
  const notices = noticesOf(pair.a);
  const options = pair.options('b');
  await openTransport(pair.b, options);
  const servers = { b: options.servers['b']! };
  pair.b.reach!({ servers, stores: {}, retired: ['a'], level: 3, founding: '', index: 5 });
  await openTransport(pair.a, { ...pair.options('a'), ...demanding });
  await eventually(() => expect(reasonsOf(notices)).toContain('permanently removed'));
  expect(notices.map(({ type }) => type)).not.toContain('removed');
});

it('sends the secret neither between servers nor from a client', async () => {
  const pair = await pairOf(secret);
  const chunks: Buffer[] = [];
  const recorder = await startRawServer((socket) => {
    const target = connect(pair.ports.b, loopback);
    for (const [from, to] of [[socket, target] as const, [target, socket] as const]) {
      from.on('data', (chunk: Buffer) => chunks.push(chunk)).pipe(to);
      from.on('error', () => {}).on('close', () => to.destroy());
    }
  });
  onTestFinished(() => pair.close().then(() => closeRawServer(recorder)));
  const b = `${loopback}:${(recorder.address() as { port: number }).port}`;
  const options = pair.options('a');
  await openTransport(pair.b, { ...pair.options('b'), ...demanding });
  await openTransport(pair.a, { ...options, ...demanding, servers: { ...options.servers, b } });
  await awaitConnection(pair.a, 'a', pair.b, 'b');
  const client = tcpClientPort({ servers: [b], cluster: 'contract', token: secret.clientToken });
  const response = await new Promise((resolve) => client.request(query, resolve));
  client.close();
  expect(response).toMatchObject({ reason: 'that server takes no requests' });
  const traffic = Buffer.concat(chunks).toString('latin1');
  expect(traffic).toContain('store of a');
  expect(traffic).not.toContain(secret.clientToken);
});
