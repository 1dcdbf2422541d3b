/** Tests of watches over TCP: long polls that must not delay other requests. */
import { describe, expect, it, onTestFinished } from 'vitest';
import {
  eventually,
  openPair,
  sessionlessRequest,
} from '../../../testing/contracts/transportPair.js';
import { createClient } from '../../client/createClient.js';
import { startSilentServer } from '../../testSupport/nodeTcpFakePeers.fixture.js';
import { loopback, pairOf } from '../../testSupport/nodeTcpPair.fixture.js';
import type { ForwardAnswer, Forwarded, Transport } from '../transport.js';
import type { TcpClientOptions } from './nodeTcpClient.js';
import { tcpClientPort } from './nodeTcpClientPort.js';

const echo = (request: Forwarded) =>
  request.answer({ type: 'done', index: 1, bytes: request.bytes });

function clientOf(port: number, options: Partial<TcpClientOptions> = {}) {
  const servers = [`${loopback}:${port}`];
  const fastReconnect = { reconnectMinMs: 1, reconnectMaxMs: 10 };
  const client = tcpClientPort({ servers, cluster: 'contract', ...fastReconnect, ...options });
  const close = () => new Promise<void>((resolve) => client.close(resolve));
  onTestFinished(close);
  const reasons: string[] = [];
  client.notices$.subscribe((notice) => {
    if (notice.type === 'refused') reasons.push(notice.reason);
  });
  const sendRequest = (kind: Forwarded['kind'], length = 1): ForwardAnswer[] => {
    const responses: ForwardAnswer[] = [];
    client.request(sessionlessRequest(kind, new Uint8Array(length)), (response) =>
      responses.push(response),
    );
    return responses;
  };
  return { client, sendRequest, close, reasons };
}

/** Keeps watches pending, and echoes all other requests. */
function holdWatches({ clients$ }: Transport): Forwarded[] {
  const pendingWatches: Forwarded[] = [];
  clients$.subscribe((request) => {
    if (request.kind === 'watch') pendingWatches.push(request);
    else request.answer({ type: 'done', index: 1, bytes: request.bytes });
  });
  return pendingWatches;
}

describe('watches', () => {
  it('are kept open only if their caller asks for it and can cancel them', async () => {
    const pair = await pairOf({});
    await openPair(pair);
    const pending = holdWatches(pair.a);
    const { client: port } = clientOf(pair.ports.a);
    const client = createClient<never, never, number>({ port });
    onTestFinished(() => client.stop());
    const { signal } = new AbortController();
    for (const options of [{ signal, keepOpen: true }, { keepOpen: true }, { signal }])
      client.watch(1, options).catch(() => {});
    port.request({ ...sessionlessRequest('watch', new Uint8Array(1)), sequence: 5 }, () => {});
    await eventually(() => pending.length === 4, 'they arrive');
    expect(pending.map(({ sequence }) => sequence)).toEqual([25_000, 0, 0, 0]);
    expect(pending[0]!.link).toBe(pending[1]!.link ?? 'a link');
  });

  it('do not count towards the request limits, and do not block other requests', async () => {
    const pair = await pairOf({ client: { requestsMax: 1, queueBytesMax: 1_000 } });
    await openPair(pair);
    const pendingWatches = holdWatches(pair.a);
    const { sendRequest } = clientOf(pair.ports.a, { requestsMax: 1 });
    for (let n = 0; n < 3; n++) sendRequest('watch', 300);
    await eventually(() => pendingWatches.length === 3, 'they arrive');
    const command = sendRequest('command', 900);
    await eventually(() => command.length === 1, 'a command is answered');
    expect(command[0]!.type).toBe('done');
  });

  it.each([
    ['the client', { watchesMax: 2 }, {}],
    ['the server', {}, { watchesMax: 2 }],
  ])(
    'are limited by %s, with a remedy in the rejection',
    async (_, clientOptions, serverOptions) => {
      const pair = await pairOf(serverOptions);
      await openPair(pair);
      // The client has another address, but a switch to it would end the pending watches.
      const servers = ['127.0.0.1', 'localhost'].map((host) => `${host}:${pair.ports.a}`);
      const pendingWatches = holdWatches(pair.a);
      const { sendRequest } = clientOf(pair.ports.a, { ...clientOptions, servers, stayMs: 0 });
      const early = [sendRequest('watch'), sendRequest('watch'), sendRequest('watch')];
      await eventually(() => early[2]!.length === 1, 'the third is answered');
      const reason = expect.stringMatching(/^2 watches of one connection .*watch less/u) as string;
      expect(early).toEqual([[], [], [{ type: 'notDone', reason }]]);
      await eventually(() => pendingWatches.length === 2, 'the others arrive');
      const late = sendRequest('watch');
      await eventually(() => late.length === 1, 'one more is answered');
      expect(late).toEqual([{ type: 'notDone', reason }]);
      echo(pendingWatches[0]!);
      await eventually(() => early[0]!.length === 1, 'one is answered');
      sendRequest('watch');
      await eventually(() => pendingWatches.length === 3, 'there is room again');
      expect(early[1]).toEqual([]);
    },
  );

  it('are also limited in bytes by the server', async () => {
    const pair = await pairOf({ client: { queueBytesMax: 1_000 } });
    await openPair(pair);
    holdWatches(pair.a);
    const { sendRequest } = clientOf(pair.ports.a);
    const responses = [sendRequest('watch', 600), sendRequest('watch', 600)];
    await eventually(() => responses[1]!.length === 1, 'the second is answered');
    expect(responses).toMatchObject([[], [{ type: 'notDone' }]]);
  });

  it('get not done once the client has too many unread responses', async () => {
    const pair = await pairOf({ client: { queueBytesMax: 100_000 } });
    await openPair(pair);
    const pendingWatches = holdWatches(pair.a);
    const { sendRequest } = clientOf(pair.ports.a);
    const responses = Array.from({ length: 10 }, () => sendRequest('watch'));
    await eventually(() => pendingWatches.length === 10, 'they arrive');
    // Respond within one tick, so the client cannot read in between.
    for (const item of pendingWatches)
      item.answer({ type: 'done', index: 1, bytes: new Uint8Array(50_000) });
    await eventually(() => responses.every((item) => item.length === 1), 'all are answered');
    const types = responses.map(([item]) => item!.type);
    expect(types.slice(0, 2)).toEqual(['done', 'done']);
    expect(new Set(types.slice(2))).toEqual(new Set(['notDone']));
  });

  it('notify the server when their connection ends', async () => {
    const pair = await pairOf();
    await openPair(pair);
    const pendingWatches = holdWatches(pair.a);
    const { sendRequest, close } = clientOf(pair.ports.a);
    sendRequest('watch');
    sendRequest('watch');
    await eventually(() => pendingWatches.length === 2, 'they arrive');
    let disconnectCount = 0;
    for (const item of pendingWatches) item.whenGone(() => disconnectCount++);
    echo(pendingWatches[0]!);
    await close();
    await eventually(() => disconnectCount > 0, 'the server is notified');
    expect(disconnectCount).toBe(1);
  });
});

describe('a silent server', () => {
  it('gets a longer timeout for watches than for other requests', async () => {
    const pair = await pairOf();
    const silentServer = await startSilentServer(pair);
    const { sendRequest, reasons } = clientOf(pair.ports.b, { silenceMs: 30, watchHoldMs: 90 });
    let first = sendRequest('watch');
    await eventually(() => {
      // The timeout expired during the handshake.
      if (first[0]?.type === 'notDone') first = sendRequest('watch');
      return first[0]?.type === 'unknown';
    }, 'the watch is given up');
    expect(reasons.join()).toContain('no response to pending requests for 120 ms');
    const [watch, command] = [sendRequest('watch'), sendRequest('command')];
    await eventually(() => watch.length === 1 && command.length === 1, 'both are given up');
    expect(reasons.join()).toContain('no response to pending requests for 30 ms');
    await eventually(() => silentServer.sockets.length > 1, 'the client has redialed');
  });

  it('gets the shorter timeout once a command is sent while watches are pending', async () => {
    const pair = await pairOf();
    const frames: number[] = [];
    await startSilentServer(pair, (body) => void frames.push(body[1]!));
    const { sendRequest, reasons } = clientOf(pair.ports.b, { silenceMs: 30, watchHoldMs: 60_000 });
    sendRequest('watch');
    const watchCode = 16;
    await eventually(() => frames.includes(watchCode), 'the watch arrives');
    const command = sendRequest('command');
    await eventually(() => command.length === 1, 'the command is given up');
    expect(reasons.join()).toContain('no response to pending requests for 30 ms');
  });
});
