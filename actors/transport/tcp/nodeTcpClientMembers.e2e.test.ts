import { describe, expect, it, onTestFinished } from 'vitest';
import {
  eventually,
  openTransport,
  sessionlessRequest,
} from '../../../testing/contracts/transportPair.js';
import { slow } from '../../../testSupport/sampling.js';
import { encodeReport } from '../../membersFormat.js';
import { loopback, pairOf } from '../../testSupport/nodeTcpPair.fixture.js';
import type { ForwardAnswer, Forwarded } from '../transport.js';
import { TcpClient } from './nodeTcpClient.js';

function clientOf(port: number, prefersLeader = false) {
  const client = new TcpClient({ servers: [`${loopback}:${port}`], cluster: 'contract' });
  client.prefersLeader = prefersLeader;
  onTestFinished(() => new Promise<void>((resolve) => client.close(resolve)));
  return client;
}

describe('a members request', () => {
  it('gets its response if it is sent before the handshake', async () => {
    const pair = await pairOf();
    await openTransport(pair.a, pair.options('a'));
    pair.a.clients$.subscribe((request) =>
      request.answer({ type: 'done', index: 7, bytes: request.bytes }),
    );
    const responses: ForwardAnswer[] = [];
    const client = clientOf(pair.ports.a);
    client.request(sessionlessRequest('members', Uint8Array.of(1)), (response) =>
      responses.push(response),
    );
    await eventually(() => responses.length === 1, 'the response arrives');
    expect(responses).toMatchObject([{ type: 'done', index: 7 }]);
  });

  it('is repeated to a joining server that knows no members yet', slow, async () => {
    const pair = await pairOf();
    await openTransport(pair.a, pair.options('a'));
    let requestCount = 0;
    pair.a.clients$.subscribe((request) => {
      if (request.kind === 'members') requestCount++;
      request.answer({ type: 'done', index: 0, bytes: new Uint8Array(0) });
    });
    clientOf(pair.ports.a).request(sessionlessRequest('command', Uint8Array.of(1)), () => {});
    await eventually(() => requestCount > 1, 'it is asked again');
  });
});

describe('a client that prefers the leader', () => {
  /** Connects to `a`, which names `b` as its leader. */
  async function start({ isLeaderUp = true, isBehindProxy = false } = {}) {
    const pair = await pairOf();
    const ids = ['a', 'b'] as const;
    const members = ids.map((id) => {
      const port = isBehindProxy && id === 'a' ? pair.ports.b : pair.ports[id];
      return { id, role: 'voter', address: `${loopback}:${port}` };
    });
    const report = encodeReport({ members, leaderId: 'b' } as never);
    const held: Forwarded[] = [];
    for (const id of ids.slice(0, isLeaderUp ? 2 : 1)) {
      await openTransport(pair[id], pair.options(id));
      pair[id].clients$.subscribe((request) => {
        if (request.kind === 'query') held.push(request);
        else if (request.sequence === 0)
          request.answer({ type: 'done', index: 1 + ids.indexOf(id), bytes: report });
      });
    }
    const client = clientOf(pair.ports.a, true);
    const send = (kind: 'command' | 'query' = 'command') =>
      new Promise((resolve) =>
        client.request(sessionlessRequest(kind, Uint8Array.of(1)), (response) =>
          resolve(response.type === 'done' ? ids[response.index - 1] : response.type),
        ),
      );
    const expectToStay = async () => {
      for (let n = 0; n < 50; n++) expect(await send()).toBe('a');
    };
    return { send, held, expectToStay };
  }

  it('moves there once no request is pending', async () => {
    const { send, held, expectToStay } = await start();
    const read = send('query');
    await expectToStay();
    held[0]!.answer({ type: 'done', index: 1, bytes: Uint8Array.of() });
    expect(await read).toBe('a');
    await expect.poll(() => send()).toBe('b');
  });

  it.each([{ isLeaderUp: false }, { isBehindProxy: true }])('stays with %o', async (options) => {
    await (await start(options)).expectToStay();
  });
});
