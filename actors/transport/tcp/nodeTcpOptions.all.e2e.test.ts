import { describe, expect, it } from 'vitest';
import type { Message } from '../../../machines/state/messages.js';
import {
  awaitConnection,
  eventually,
  heartbeat,
  openPair,
  openTransport,
  sessionlessRequest,
} from '../../../testing/contracts/transportPair.js';
import { startSilentServer } from '../../testSupport/nodeTcpFakePeers.fixture.js';
import { noticesOf, pairOf, reasonsOf } from '../../testSupport/nodeTcpPair.fixture.js';
import type { ForwardAnswer } from '../transport.js';

function bigMessage(bytes: number): Message {
  const positions = { index: 41, term: 1, stampMs: 0, sessionId: 0, sequence: 0 };
  const entry = { ...positions, firstUnacknowledged: 0, bytes: new Uint8Array(bytes) };
  return { ...heartbeat('a', 1), entries: [{ ...entry, kind: 'command' }] };
}

describe('limits', () => {
  it('drop messages while the queue is full, report that once, and recover', async () => {
    const pair = await pairOf({ queueBytesMax: 100_000, silenceMs: 60_000 });
    const notices = noticesOf(pair.a);
    let largestTerm = 0;
    const silentServer = await startSilentServer(pair, (body) => {
      largestTerm = Math.max(
        largestTerm,
        new DataView(body.buffer, body.byteOffset).getUint32(6, true),
      );
    });
    await openTransport(pair.a, pair.options('a'));
    await eventually(() => silentServer.sockets.length === 1, 'a is connected');
    await eventually(() => {
      pair.a.send('b', 0, heartbeat('a', 1));
      return largestTerm === 1;
    }, 'the first message arrives');
    silentServer.sockets[0]!.pause();
    const big = bigMessage(60_000);
    const before = process.memoryUsage().arrayBuffers;
    await eventually(() => {
      for (let i = 0; i < 100; i++) pair.a.send('b', 0, big);
      return reasonsOf(notices).includes('messages are dropped');
    }, 'messages are dropped');
    for (let i = 0; i < 10_000; i++) pair.a.send('b', 0, big);
    expect(process.memoryUsage().arrayBuffers - before).toBeLessThan(50_000_000);
    expect(reasonsOf(notices).match(/dropped/g)).toHaveLength(1);
    silentServer.sockets[0]!.resume();
    await eventually(() => {
      pair.a.send('b', 0, heartbeat('a', 77));
      return largestTerm === 77;
    }, 'messages flow again');
  });

  it('drop and report an oversized message, and send the following ones', async () => {
    const pair = await pairOf({ messageBytesMax: 10_000 });
    const notices = noticesOf(pair.a);
    await openPair(pair);
    await awaitConnection(pair.a, 'a', pair.b, 'b');
    await awaitConnection(pair.b, 'b', pair.a, 'a');
    const terms: number[] = [];
    pair.b.messages$.subscribe(({ term }) => terms.push(term));
    pair.a.send('b', 0, heartbeat('a', 501));
    pair.a.send('b', 0, bigMessage(10_000));
    pair.a.send('b', 0, heartbeat('a', 502));
    await eventually(() => terms.length >= 2, 'the others arrive');
    expect(terms).toEqual([501, 502]);
    await awaitConnection(pair.b, 'b', pair.a, 'a');
    pair.a.send('b', 0, bigMessage(10_000));
    expect(reasonsOf(notices).match(/raise messageBytesMax/g)).toHaveLength(1);
  });

  it('fail forwarded requests that are too large or too many', async () => {
    const pair = await pairOf({ messageBytesMax: 10_000, forward: { requestsMax: 2 } });
    await openPair(pair);
    pair.b.forwarded$.subscribe(() => {});
    const stream = pair.a.forward('b', 1);
    const responses: ForwardAnswer[] = [];
    const sendCommand = (bytes: number) =>
      stream.request(sessionlessRequest('command', new Uint8Array(bytes)), (response) =>
        responses.push(response),
      );
    for (const bytes of [20_000, 10, 10]) sendCommand(bytes);
    await eventually(() => responses.length === 2, 'two are answered');
    expect(responses).toEqual([
      { type: 'notDone', reason: 'a request of 20000 bytes exceeds the message limit of 10000' },
      { type: 'notDone', reason: 'overloaded' },
    ]);
  });

  it('turn an oversized response into unknown', async () => {
    const pair = await pairOf({ messageBytesMax: 10_000 });
    await openPair(pair);
    pair.b.forwarded$.subscribe((request) =>
      request.answer({ type: 'done', index: 1, bytes: new Uint8Array(20_000) }),
    );
    const responses: ForwardAnswer[] = [];
    pair.a
      .forward('b', 1)
      .request(sessionlessRequest('query'), (response) => responses.push(response));
    await eventually(() => responses.length > 0, 'the response arrives');
    const reason = 'the response exceeds the message limit of 10000 bytes';
    expect(responses).toEqual([{ type: 'unknown', reason }]);
  });

  it('deliver all responses when they exceed the send queue limit', async () => {
    const pair = await pairOf({ queueBytesMax: 100_000 });
    await openPair(pair);
    let arrived = 0;
    pair.b.forwarded$.subscribe((request) => {
      arrived++;
      request.answer({ type: 'done', index: 1, bytes: new Uint8Array(50_000) });
    });
    const stream = pair.a.forward('b', 1);
    let doneCount = 0;
    const count = 1_500;
    for (let i = 0; i < count; i++)
      stream.request(sessionlessRequest('query', new Uint8Array(10)), ({ type }) => {
        if (type === 'done') doneCount++;
      });
    await eventually(() => doneCount === count, 'all are answered all the same');
    expect(arrived).toBe(count);
  });
});
