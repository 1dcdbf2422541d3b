import { describe, expect, it } from 'vitest';
import {
  awaitConnection,
  eventually,
  heartbeat,
  sessionlessRequest,
} from '../../../testing/contracts/transportPair.js';
import {
  connectedPair,
  expectClosedAndPairHealthy,
  frame,
  helloFrame,
  RawClient,
  randomBytes,
} from '../../testSupport/nodeTcpFakePeers.fixture.js';
import { encodeMessage } from '../../wire/wire.js';
import { encodeForwardRequest } from '../forwardFormat.js';

describe('a valid stream', () => {
  const message = (term: number) => frame((writer) => encodeMessage(writer, heartbeat('b', term)));
  const request = (term: number) =>
    frame((writer) =>
      encodeForwardRequest(writer, 1, term, sessionlessRequest('command', randomBytes(40, 3))),
    );
  const anonymous = { serverId: '', storeId: '', receiverId: '' };
  const streams = {
    raft: [helloFrame(), message(3), message(4)],
    forward: [helloFrame({ kind: 'forward' }), request(3), request(3)],
    client: [helloFrame({ kind: 'client', ...anonymous }), request(0), request(0)],
  } as const;
  const kinds = Object.keys(streams) as (keyof typeof streams)[];

  it.each(kinds)('of kind %s does no harm when it is truncated or corrupted', async (kind) => {
    const pair = await connectedPair({ handshakeMs: 100 });
    const bytes = Uint8Array.from(streams[kind].flatMap((part) => [...part]));
    const rawClients: RawClient[] = [];
    for (let offset = 0; offset < bytes.length; offset += 5) {
      const truncated = new RawClient(pair.ports.a);
      truncated.socket.end(bytes.subarray(0, offset));
      const altered = new RawClient(pair.ports.a);
      altered.socket.end(bytes.with(offset, bytes[offset]! ^ (1 << (offset % 8))));
      rawClients.push(truncated, altered);
    }
    await eventually(
      () => rawClients.every(({ isClosed }) => isClosed),
      'all connections are closed',
    );
    await awaitConnection(pair.b, 'b', pair.a, 'a');
    await awaitConnection(pair.a, 'a', pair.b, 'b');
  });

  const violations: readonly [string, readonly Uint8Array[]][] = [
    ['a second hello', [streams.raft[0], streams.raft[0]]],
    ['requests on a raft connection', [streams.raft[0], request(3)]],
    ['messages on a forward connection', [streams.forward[0], message(3)]],
    ['messages on a client connection', [streams.client[0], message(3)]],
    ['a request for no term on a forward connection', [streams.forward[0], request(0)]],
    ['a request for a term on a client connection', [streams.client[0], request(3)]],
    ['a fragment before the handshake', [Uint8Array.of(1, 0, 0, 1, 7)]],
    ['the empty fragment', [streams.raft[0], Uint8Array.of(0, 0, 0, 1)]],
    ['an unknown frame kind', [streams.raft[0], Uint8Array.of(1, 0, 0, 3, 7)]],
    ['a final fragment of garbage', [streams.raft[0], Uint8Array.of(1, 0, 0, 2, 7)]],
  ];
  it.each(violations)('is closed with one error message after %s', async (_, parts) => {
    const pair = await connectedPair();
    const emitted: unknown[] = [];
    pair.a.forwarded$.subscribe((arrived) => emitted.push(arrived));
    pair.a.clients$.subscribe((arrived) => emitted.push(arrived));
    const rawClient = new RawClient(pair.ports.a);
    for (const part of parts) rawClient.send(part);
    await eventually(() => rawClient.isClosed, 'the raw client is disconnected');
    await eventually(
      () => pair.reasons.some((reason) => reason.includes('cannot be read')),
      'a reports it',
    );
    expect(pair.reasons.filter((reason) => reason.includes('cannot be read'))).toHaveLength(1);
    expect(emitted).toEqual([]);
    await expectClosedAndPairHealthy(pair, rawClient);
  });
});
