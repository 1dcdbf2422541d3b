import { describe, expect, it, onTestFinished } from 'vitest';
import {
  awaitConnection,
  eventually,
  heartbeat,
  openTransport,
  sessionlessRequest,
} from '../../../testing/contracts/transportPair.js';
import { slow } from '../../../testSupport/sampling.js';
import {
  connectedPair,
  expectClosedAndPairHealthy,
  frame,
  helloFrame,
  RawClient,
  randomBytes,
} from '../../testSupport/nodeTcpFakePeers.fixture.js';
import { closeRawServer, pairOf, startRawServer } from '../../testSupport/nodeTcpPair.fixture.js';
import { encodeMessage } from '../../wire/wire.js';
import { decodeReply, type Hello } from '../handshakeFormat.js';

/** A frame header with the largest possible length. */
const sixteenMiB = Uint8Array.of(255, 255, 255, 0);

describe('an unauthenticated connection', () => {
  it.each([1, 2, 3, 4, 5])('is closed when it sends random bytes (seed %i)', async (seed) => {
    const pair = await connectedPair({ handshakeMs: 200 });
    const rawClient = new RawClient(pair.ports.a);
    rawClient.send(randomBytes(100_000, seed));
    await expectClosedAndPairHealthy(pair, rawClient);
    expect(rawClient.frames).toEqual([]);
  });

  it('is closed at once when it announces 16 MiB', async () => {
    const pair = await connectedPair();
    const rawClient = new RawClient(pair.ports.a);
    rawClient.send(sixteenMiB);
    await expectClosedAndPairHealthy(pair, rawClient);
    expect(pair.reasons.join()).toContain('a frame of 16777215 bytes, above the 4096 allowed');
  });

  it('is closed when it speaks another protocol', async () => {
    const pair = await connectedPair();
    const rawClient = new RawClient(pair.ports.a);
    rawClient.send(new TextEncoder().encode('GET / HTTP/1.1\r\n\r\n'));
    await expectClosedAndPairHealthy(pair, rawClient);
  });

  it('is closed when it ends at any point of the handshake', async () => {
    const pair = await connectedPair();
    const hello = helloFrame();
    for (let length = 0; length < hello.length; length += 7) {
      const rawClient = new RawClient(pair.ports.a);
      rawClient.socket.end(hello.subarray(0, length));
      await expectClosedAndPairHealthy(pair, rawClient);
    }
  });

  it('is closed when its hello is missing or too slow', async () => {
    const pair = await connectedPair({ handshakeMs: 50 });
    const silent = new RawClient(pair.ports.a);
    const slowClient = new RawClient(pair.ports.a);
    let sent = 0;
    await eventually(() => {
      slowClient.send(helloFrame().subarray(sent, ++sent));
      return sent === 20;
    }, 'some bytes are sent');
    await expectClosedAndPairHealthy(pair, silent);
    await expectClosedAndPairHealthy(pair, slowClient);
    expect(pair.reasons.join()).toContain('no handshake within 50 ms');
  });

  it('is accepted when its hello arrives byte by byte within the timeout', async () => {
    const pair = await connectedPair();
    const rawClient = new RawClient(pair.ports.a);
    for (const byte of helloFrame({ kind: 'forward' })) rawClient.send(Uint8Array.of(byte));
    await eventually(() => rawClient.frames.length > 0, 'the response arrives');
    expect(decodeReply(rawClient.frames[0]!)).toMatchObject({ type: 'accepted', serverId: 'a' });
    rawClient.socket.destroy();
  });

  const rejectedCases: readonly [string, Partial<Hello>, RegExp][] = [
    ['belongs to another cluster', { clusterId: 'x\ny' }, /cluster "contract".*"x\?y"/],
    ['expects another server', { receiverId: 'c' }, /this is "a", not "c"/],
    ['has an unknown id', { serverId: 'constructor' }, /knows of no server "constructor"/],
    ['claims our own id', { serverId: 'a' }, /two servers call themselves "a"/],
    ['has another store than before', { storeId: 'new' }, /"store of b".*"new".*folder/],
    ['supports only later versions', { lowestVersion: 7, highestVersion: 9 }, /7 to 9.*upgrade/],
  ];
  it.each(rejectedCases)(
    'receives the reason for its rejection when it %s',
    async (_, overrides, reason) => {
      const pair = await connectedPair();
      const rawClient = new RawClient(pair.ports.a);
      rawClient.send(helloFrame(overrides));
      await eventually(() => rawClient.frames.length > 0, 'the response arrives');
      const reply = decodeReply(rawClient.frames[0]!);
      expect(reply.type === 'refused' && reply.reason).toMatch(reason);
      expect(pair.reasons.join()).toMatch(reason);
      await expectClosedAndPairHealthy(pair, rawClient);
    },
  );
});

describe('a connection that impersonates a server', () => {
  const garbage: readonly [string, Uint8Array][] = [
    ['an empty frame', frame(() => {})],
    ['a frame of random bytes', frame((writer) => writer.bytes(randomBytes(1_000, 9)))],
    ['a length of 16 MiB', sixteenMiB],
    [
      'a message for another group',
      frame((writer) => {
        const groupOffset = writer.length + 2;
        encodeMessage(writer, heartbeat('b', 1));
        writer.u32At(groupOffset, 3);
      }),
    ],
  ];
  for (const kind of ['raft', 'forward'] as const)
    it.each(garbage)(`is closed when it sends %s on a ${kind} connection`, async (_, bytes) => {
      const pair = await connectedPair();
      const rawClient = new RawClient(pair.ports.a);
      rawClient.send(helloFrame({ kind }));
      await eventually(() => rawClient.frames.length > 0, 'the peer is admitted');
      rawClient.send(bytes);
      await eventually(
        () => pair.reasons.some((reason) => reason.includes('cannot be read')),
        'a reports it',
      );
      await expectClosedAndPairHealthy(pair, rawClient);
    });

  it('replaces the previous connection until the real server redials', async () => {
    const pair = await connectedPair();
    const rawClient = new RawClient(pair.ports.a);
    rawClient.send(helloFrame());
    await expectClosedAndPairHealthy(pair, rawClient);
  });

  it('cannot allocate memory by announcing a long frame', async () => {
    const pair = await connectedPair();
    const rawClients = Array.from({ length: 50 }, () => new RawClient(pair.ports.a));
    const before = process.memoryUsage().arrayBuffers;
    for (const rawClient of rawClients) rawClient.send(helloFrame({ kind: 'forward' }));
    await eventually(() => rawClients.every(({ frames }) => frames.length > 0), 'all are admitted');
    const longestFrame = Uint8Array.of(0, 0, 4, 1, 1, 1, 1, 1);
    for (const rawClient of rawClients) rawClient.send(longestFrame);
    await awaitConnection(pair.b, 'b', pair.a, 'a');
    expect(process.memoryUsage().arrayBuffers - before).toBeLessThan(50 * 1024 * 1024);
    for (const rawClient of rawClients) rawClient.socket.destroy();
  });

  it('cannot flood the log with rejections', slow, async () => {
    const pair = await connectedPair();
    const before = pair.reasons.length;
    for (let i = 0; i < 100; i++) {
      const rawClient = new RawClient(pair.ports.a);
      rawClient.send(helloFrame({ clusterId: `cluster ${i}` }));
      await eventually(() => rawClient.frames.length > 0, 'it is refused');
      rawClient.socket.destroy();
    }
    expect(pair.reasons.length - before).toBeLessThan(20);
  });
});

it('survives a listener that replies with garbage', async () => {
  const pair = await pairOf({ reconnectMinMs: 1 });
  let connectionCount = 0;
  const server = await startRawServer((socket) => {
    connectionCount++;
    socket.on('error', () => {});
    socket.resume();
    socket.end(randomBytes(5_000, connectionCount));
  }, pair.ports.b);
  onTestFinished(() => closeRawServer(server));
  await openTransport(pair.a, pair.options('a'));
  const responseTypes: string[] = [];
  await eventually(() => connectionCount > 5, 'it dials again and again');
  pair.a
    .forward('b', 1)
    .request(sessionlessRequest('command'), ({ type }) => responseTypes.push(type));
  await eventually(() => responseTypes.length > 0, 'a request is answered');
  expect(responseTypes).toEqual(['notDone']);
});
