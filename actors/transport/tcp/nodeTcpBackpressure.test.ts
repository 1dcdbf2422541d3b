/** Tests the limits of TCP connections on sockets that the test controls. */
import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { setImmediate } from 'node:timers/promises';
import { Subject } from 'rxjs';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { ManualClock } from '../../../testSupport/manualClock.js';
import { Dice } from '../../../testSupport/runs/dice.js';
import { VirtualSockets } from '../../../testSupport/virtualNode/nodeVirtualSockets.js';
import { frameBytesMax, frameHeaderBytes } from '../../wire/frame.js';
import { BufferRetainer } from '../bufferRetention.js';
import {
  decodeForwardResponse,
  encodeForwardRequest,
  encodeWatchCancellation,
} from '../forwardFormat.js';
import type { Forwarded } from '../transport.js';
import { TcpForwardReceiver } from './nodeForwardReceiver.js';
import { tcpClientPort } from './nodeTcpClientPort.js';
import { TcpConnection } from './nodeTcpConnection.js';
import { tcpTransport } from './nodeTcpTransport.js';

it('a paused connection reports that a small remainder has been sent', async () => {
  const write = (_bytes: unknown, _encoding: unknown, done: () => void) => queueMicrotask(done);
  const options = { setNoDelay() {}, setKeepAlive() {} };
  const socket = Object.assign(new Duplex({ read() {}, write }), options);
  const connection = new TcpConnection(socket as unknown as Socket, 1_000);
  connection.completeHandshake();
  let drains = 0;
  connection.handler.onDrain = () => drains++;
  connection.beginFrame().bytes(new Uint8Array(10));
  connection.endFrame();
  connection.setReading(false);
  await setImmediate();
  expect(drains).toBe(1);
});

it('a client keeps its watches when a further one exceeds its own limit', async () => {
  onTestFinished(new VirtualSockets(new ManualClock(), new Dice(1)).install());
  const servers = ['127.0.0.1:1', '127.0.0.2:1'];
  const server = tcpTransport();
  const identity = { clusterId: 'c', serverId: 's', storeId: 's', knownStores: {} };
  await new Promise((done) => server.open({ ...identity, servers: { s: servers[0]! } }, done));
  const port = tcpClientPort({ cluster: 'c', servers, watchesMax: 1 });
  const ended: number[] = [];
  const watch = { kind: 'watch', sessionId: 0, sequence: 0, firstUnacknowledged: 0 } as const;
  for (const n of [1, 2]) port.request({ ...watch, bytes: Uint8Array.of(n) }, () => ended.push(n));
  await setImmediate();
  expect(ended).toEqual([2]);
  port.close();
  await new Promise<void>((done) => server.close(done));
});

/** Returns two connected ends. The first writes at once, or after `block` only on `unblock`. */
function connectedPair(messageBytesMax: number) {
  let blocked: (() => void)[] | undefined;
  const sockets: Duplex[] = [0, 1].map((side) => {
    const write = (bytes: Buffer, _: unknown, done: () => void): void => {
      if (side === 0 && blocked) return void blocked.push(() => write(bytes, _, done));
      sockets[1 - side]!.push(Buffer.from(bytes));
      done();
    };
    return Object.assign(new Duplex({ read() {}, write }), {
      setNoDelay: vi.fn(),
      setKeepAlive: vi.fn(),
    });
  });
  const [near, far] = sockets.map(
    (socket) => new TcpConnection(socket as Socket, messageBytesMax),
  ) as [TcpConnection, TcpConnection];
  const received: Uint8Array[] = [];
  far.handler.onMessage = (body) => void received.push(body.slice());
  near.completeHandshake();
  far.completeHandshake();
  const unblock = async () => {
    const writes = blocked ?? [];
    blocked = undefined;
    for (const write of writes) write();
    for (let tick = 0; tick < 10; tick++) await setImmediate();
  };
  return { sockets, near, far, received, block: () => void (blocked = []), unblock };
}

describe.each(['copied', 'shared'])('a frame with a %s payload', (payload) => {
  const bytesMax = 6 * frameBytesMax;

  function send(connection: TcpConnection, length: number): boolean {
    const writer = connection.beginFrame(length);
    writer.u8(1);
    if (payload === 'shared') return connection.endLongFrame(new Uint8Array(length - 1));
    writer.bytes(new Uint8Array(length - 1));
    return connection.endFrame();
  }

  it('arrives in order, unless it exceeds the limit', async () => {
    const { near, received, unblock } = connectedPair(bytesMax);
    const lengths = [2, bytesMax + 1, 3, bytesMax, bytesMax + 1, 4];
    expect(lengths.filter((length) => send(near, length))).toEqual([2, 3, bytesMax, 4]);
    await Promise.resolve();
    expect(near.unsentBytes, 'left for later ticks').toBeGreaterThan(0);
    await unblock();
    expect(received.map(({ length }) => length)).toEqual([2, 3, bytesMax, 4]);
  });

  it('is overtaken by an urgent one while the socket is full', async () => {
    const { near, received, block, unblock } = connectedPair(bytesMax);
    block();
    send(near, bytesMax);
    await setImmediate();
    send(near, 2);
    expect(near.oldestQueuedTag).toBe(bytesMax);
    near.beginUrgentFrame().u8(1);
    near.endFrame();
    await unblock();
    expect(received.map(({ length }) => length)).toEqual([1, bytesMax, 2]);
  });

  it('is still sent if the connection closes in the same tick', async () => {
    const { near, received, unblock } = connectedPair(bytesMax);
    for (const length of [2, bytesMax]) send(near, length);
    near.close('closed');
    await unblock();
    expect(received.map(({ length }) => length)).toEqual([2, bytesMax]);
  });
});

describe('the receiver of requests', () => {
  const done = (length: number) =>
    ({ type: 'done', index: 1, bytes: new Uint8Array(length) }) as const;

  function startReceiver() {
    const pair = connectedPair(1_000);
    const [requests$, reportError, requests] = [
      new Subject<Forwarded>(),
      vi.fn(),
      [] as Forwarded[],
    ];
    const limits = {
      handshakeMs: 1,
      queueBytesMax: 100,
      messageBytesMax: 1_000,
      requestsMax: 3,
      watchesMax: 1,
    };
    const options = {
      limits,
      retainer: new BufferRetainer(),
      requests$,
      pieces$: new Subject<string>(),
    };
    pair.near.handler = new TcpForwardReceiver(
      pair.near,
      { ...options, kind: 'client' },
      reportError,
    );
    requests$.subscribe((request) => requests.push(request));
    let lastId = 0;
    const send = async (kind: Forwarded['kind'], length = 1, term = 0) => {
      const request = {
        kind,
        sessionId: 0,
        sequence: 0,
        firstUnacknowledged: 0,
        bytes: new Uint8Array(length),
      };
      encodeForwardRequest(pair.far.beginFrame(), ++lastId, term, request);
      pair.far.endFrame();
      await setImmediate();
    };
    const responses = () =>
      pair.received.map(decodeForwardResponse).map(({ id, answer }) => `${id} ${answer.type}`);
    return { ...pair, requests, reportError, send, responses };
  }

  it('holds requests, responses and `whenWritable` back while its peer does not read', async () => {
    const { requests, send, responses, block, unblock } = startReceiver();
    for (let n = 0; n < 3; n++) await send('query');
    block();
    requests[0]!.answer(done(200));
    requests[1]!.answer(done(2_000));
    const evaluate = vi.fn(() => requests[2]!.answer(done(1)));
    requests[2]!.whenWritable!(evaluate);
    await send('query');
    expect([evaluate.mock.calls, requests.length]).toEqual([[], 3]);
    await unblock();
    expect([responses(), requests.length]).toEqual([['1 done', '2 unknown', '3 done'], 4]);
  });

  it('stops reading while its pending requests exceed the limit of bytes', async () => {
    const { requests, send } = startReceiver();
    for (const length of [100, 1, 1]) await send('query', length);
    expect(requests).toHaveLength(2);
    requests[0]!.answer(done(1));
    await setImmediate();
    expect(requests).toHaveLength(3);
  });

  it('frees the place of a cancelled watch, and ignores a second cancellation', async () => {
    const { far, requests, send, responses } = startReceiver();
    const onGone = vi.fn();
    await send('watch', 100);
    requests[0]!.whenGone(onGone);
    await send('watch', 0);
    for (let n = 0; n < 2; n++) {
      encodeWatchCancellation(far.beginFrame(), 1);
      far.endFrame();
    }
    await send('watch');
    expect([responses(), onGone.mock.calls, requests.length]).toEqual([
      ['2 notDone', '1 threw'],
      [[]],
      2,
    ]);
  });

  it('ends at a request of the wrong kind, and tells only the pending requests', async () => {
    const { requests, send, reportError } = startReceiver();
    for (let n = 0; n < 3; n++) await send('query');
    const told: number[] = [];
    for (const n of [0, 1]) requests[n]!.whenGone(() => told.push(n));
    requests[0]!.answer(done(1));
    await send('query', 1, 7);
    requests[2]!.whenGone(() => told.push(2));
    requests[2]!.whenWritable!(() => told.push(-1));
    expect([told, reportError.mock.calls]).toEqual([[1, 2], [[expect.stringContaining('term 7')]]]);
  });

  it('keeps only its own bytes for a watch, and nothing of a response after its end', async () => {
    const { near, requests, send } = startReceiver();
    await send('watch');
    expect(requests[0]!.bytes.buffer.byteLength).toBeLessThan(100);
    near.close('closed');
    requests[0]!.answer(done(1));
    expect(near.unsentBytes).toBe(0);
  });

  it('forgets a watch that has had its response', async () => {
    const { far, requests, send } = startReceiver();
    await send('watch');
    requests[0]!.answer(done(1));
    const answer = vi.spyOn(requests[0]!, 'answer');
    encodeWatchCancellation(far.beginFrame(), 1);
    far.endFrame();
    await setImmediate();
    expect(answer).not.toHaveBeenCalled();
  });
});

describe('a connection', () => {
  /** The limit for one tick, and for the socket's buffer. */
  const budgetBytes = 512 * 1024;

  function send(connection: TcpConnection, ...lengths: number[]): void {
    for (const length of lengths) {
      connection.beginFrame().bytes(new Uint8Array(length));
      connection.endFrame();
    }
  }

  it('sends without delay, and probes an idle peer', () => {
    const [socket] = connectedPair(1).sockets as Socket[];
    expect(vi.spyOn(socket!, 'setNoDelay')).toHaveBeenCalledWith(true);
    expect(vi.spyOn(socket!, 'setKeepAlive')).toHaveBeenCalledWith(true, 10_000);
  });

  it('sends no frame if it closes before its handshake', () => {
    const [socket] = connectedPair(1).sockets as Socket[];
    const [connection, write] = [
      new TcpConnection(socket!, budgetBytes),
      vi.spyOn(socket!, 'write'),
    ];
    send(connection, 1, budgetBytes);
    connection.close('refused');
    expect(write.mock.calls.length).toBe(0);
  });

  it('writes the frames of a tick at once and in order, if the socket has capacity', async () => {
    const { sockets, near, received, unblock } = connectedPair(frameBytesMax);
    const [write, onDrain] = [vi.spyOn(sockets[0]!, 'write'), vi.fn()];
    near.handler.onDrain = onDrain;
    const lengths = [frameBytesMax, budgetBytes - frameBytesMax - 2 * frameHeaderBytes, 2];
    send(near, ...lengths);
    near.beginUrgentFrame().u8(1);
    near.endFrame();
    await Promise.resolve();
    expect(onDrain).toHaveBeenCalledOnce();
    await unblock();
    near.close('closed');
    expect([received.map(({ length }) => length), write.mock.calls.length]).toEqual([
      [...lengths, 1],
      1,
    ]);
  });

  it('has one budget for all flushes of a tick', async () => {
    const { near } = connectedPair(3 * budgetBytes);
    onTestFinished(() => near.close('closed'));
    send(near, 3 * budgetBytes);
    await Promise.resolve();
    const { unsentBytes } = near;
    send(near, 1);
    await Promise.resolve();
    expect(near.unsentBytes).toBeGreaterThan(unsentBytes);
  });

  it('does not poll an idle socket while it is paused and waits for the next tick', async () => {
    const { sockets, near } = connectedPair(3 * budgetBytes);
    const write = vi.spyOn(sockets[0]!, 'write').mockReturnValue(true);
    near.handler.onDrain = () => {};
    near.setReading(false);
    send(near, 3 * budgetBytes);
    await Promise.resolve();
    near.close('closed');
    expect(write.mock.calls.map(([bytes]) => bytes.length)).not.toContain(0);
  });

  it('keeps writing to a socket that is exactly at its limit', async () => {
    const { sockets, near, received, unblock } = connectedPair(3 * budgetBytes);
    Object.defineProperty(sockets[0], 'writableLength', { value: budgetBytes });
    sockets[0]!.removeAllListeners('drain');
    send(near, 1, 3 * budgetBytes);
    await unblock();
    expect(received.map(({ length }) => length)).toEqual([1, 3 * budgetBytes]);
  });

  it('delivers no further frame of a chunk once it has ended', async () => {
    const { near, far } = connectedPair(10);
    const onMessage = vi.fn(() => far.close('closed'));
    far.handler.onMessage = onMessage;
    send(near, 1, 2);
    await setImmediate();
    expect(onMessage).toHaveBeenCalledOnce();
  });

  it('does not blame its peer for an error of its handler', () => {
    const { sockets, near, far } = connectedPair(10);
    far.handler.onMessage = () => {
      throw new TypeError('unexpected');
    };
    sockets[0]!.write = (bytes) => sockets[1]!.emit('data', bytes);
    expect(() => near.writeNow((writer) => writer.u8(1))).toThrow('unexpected');
  });
});

it('the header of a queued frame leaves in the same write as its payload', async () => {
  const writev = vi.fn((_chunks: unknown, done: () => void) => done());
  const options = { setNoDelay() {}, setKeepAlive() {} };
  const socket = Object.assign(new Duplex({ read() {}, writev }), options);
  const connection = new TcpConnection(socket as unknown as Socket, 1_000);
  connection.completeHandshake();
  connection.beginFrame().u8(1);
  connection.endLongFrame(new Uint8Array(100));
  await setImmediate();
  expect(writev).toHaveBeenCalledOnce();
});
