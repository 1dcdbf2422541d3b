import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { transportContract } from '../../../testing/contracts/transportContract.js';
import {
  awaitConnection,
  closeTransport,
  eventually,
  heartbeat,
  openPair,
  openTransport,
  sessionlessRequest,
} from '../../../testing/contracts/transportPair.js';
import { slow } from '../../../testSupport/sampling.js';
import { startSilentServer } from '../../testSupport/nodeTcpFakePeers.fixture.js';
import {
  closeRawServer,
  loopback,
  noticesOf,
  pairOf,
  reasonsOf,
  startRawServer,
  tcpPair,
} from '../../testSupport/nodeTcpPair.fixture.js';

const countResources = (kind: RegExp): number =>
  process.getActiveResourcesInfo().filter((name) => kind.test(name)).length;
/** Sockets left by other test files that ran in this process. */
const initialSockets = countResources(/TCP/);

describe('tcpTransport, as a transport', () => {
  transportContract(() => tcpPair(), { describe, it });
});

describe('opening and closing', () => {
  it('reports a port in use, and opens once the port is free', async () => {
    const { a, ports, options } = await pairOf();
    const blocker = await startRawServer(() => {}, ports.a);
    const error: NodeJS.ErrnoException = await openTransport(a, options('a')).catch(
      (reason) => reason,
    );
    expect(error.code).toBe('EADDRINUSE');
    expect(error.message).toBe(
      `port ${ports.a} on ${loopback} is already in use; ` +
        'free it or choose another with --listen',
    );
    await closeRawServer(blocker);
    await openTransport(a, options('a'));
  });

  it('reports an invalid address', async () => {
    const { a, options } = await pairOf();
    const servers = { ...options('a').servers, b: 'localhost' };
    await expect(openTransport(a, { ...options('a'), servers })).rejects.toThrow(
      'the address of server b is "localhost"; write it as host:port, for example 127.0.0.1:7101',
    );
  });

  it('listens on the listen option instead of its own address', async () => {
    const { ports, options, createTransport, b } = await pairOf();
    const a = createTransport({ listen: `${loopback}:${ports.b}` });
    await openTransport(a, options('a'));
    await expect(openTransport(b, options('b'))).rejects.toThrow(/already in use/);
  });

  it('leaves no socket and no timer behind', async () => {
    // Sockets of earlier tests may need an event-loop tick to close.
    await eventually(
      () => countResources(/TCP/) <= initialSockets,
      'the sockets of earlier tests are closed',
    );
    const before = countResources(/TCP|Timeout/);
    const pair = await tcpPair();
    const notices = noticesOf(pair.a);
    await openPair(pair);
    await awaitConnection(pair.a, 'a', pair.b, 'b');
    pair.a.forward('b', 1).request(sessionlessRequest('query'), () => {});
    await closeTransport(pair.b);
    await eventually(() => reasonsOf(notices).includes('ECONNREFUSED'), 'a waits to dial again');
    expect(countResources(/TCPServerWrap/)).toBeGreaterThan(0);
    await pair.close();
    await eventually(() => countResources(/TCP|Timeout/) <= before, 'nothing is left');
  });
});

describe('reconnecting', () => {
  it('reconnects to a restarted server, in both directions', async () => {
    const pair = await pairOf({ reconnectMinMs: 1, reconnectMaxMs: 10 });
    await openPair(pair);
    await awaitConnection(pair.a, 'a', pair.b, 'b');
    let { b } = pair;
    for (let restart = 0; restart < 3; restart++) {
      await closeTransport(b);
      b = pair.createTransport({ reconnectMinMs: 1, reconnectMaxMs: 10 });
      await openTransport(b, pair.options('b'));
      await awaitConnection(pair.a, 'a', b, 'b');
      await awaitConnection(b, 'b', pair.a, 'a');
    }
  });

  it('skips the backoff when the server connects first', async () => {
    const pair = await pairOf({ reconnectMinMs: 3_600_000, reconnectMaxMs: 3_600_000 });
    const notices = noticesOf(pair.a);
    await openTransport(pair.a, pair.options('a'));
    await eventually(() => reasonsOf(notices).includes('ECONNREFUSED'), 'a could not reach b');
    await openTransport(pair.b, pair.options('b'));
    await awaitConnection(pair.a, 'a', pair.b, 'b');
  });

  it('reports an unreachable server once, however often it redials', async () => {
    const pair = await pairOf({ reconnectMinMs: 1, reconnectMaxMs: 1 });
    const notices = noticesOf(pair.a);
    let dialCount = 0;
    const closingServer = await startRawServer((socket) => {
      dialCount++;
      socket.destroy();
    }, pair.ports.b);
    onTestFinished(() => closeRawServer(closingServer));
    await openTransport(pair.a, pair.options('a'));
    await eventually(() => dialCount > 20, 'it tries again and again');
    expect(notices.length).toBeLessThanOrEqual(2);
    expect(reasonsOf(notices)).toContain(
      `${loopback}:${pair.ports.b}: closed by the other side; trying again`,
    );
  });

  it('redials a connection on which no message arrives', slow, async () => {
    // Silence counts only between sends that follow each other closely, so the test sets the time.
    vi.useFakeTimers({ toFake: ['performance'] });
    onTestFinished(() => void vi.useRealTimers());
    const pair = await pairOf({ silenceMs: 20, reconnectMinMs: 1 });
    const silentServer = await startSilentServer(pair);
    await openTransport(pair.a, pair.options('a'));
    await eventually(() => {
      vi.advanceTimersByTime(3);
      pair.a.send('b', 0, heartbeat('a', 1));
      return silentServer.sockets.length >= 3;
    }, 'it dials again, and again');
  });

  it('keeps a connection after isolated messages without a response', async () => {
    vi.useFakeTimers({ toFake: ['performance'] });
    onTestFinished(() => void vi.useRealTimers());
    const pair = await pairOf({ silenceMs: 5_000 });
    let received = 0;
    const silentServer = await startSilentServer(pair, () => received++);
    await openTransport(pair.a, pair.options('a'));
    for (let i = 1; i <= 3; i++) {
      pair.a.send('b', 0, heartbeat('a', i));
      await eventually(() => received === i, 'the message arrives');
      vi.advanceTimersByTime(60_000);
    }
    expect(silentServer.sockets).toHaveLength(1);
  });

  it('names both servers when the wrong one is listening at an address', async () => {
    const pair = await pairOf();
    const { a, b, options } = pair;
    const servers = { ...options('a').servers, c: `${loopback}:${pair.ports.b}` };
    const notices = noticesOf(a);
    await openTransport(b, options('b'));
    await openTransport(a, { ...options('a'), servers });
    await eventually(
      () => reasonsOf(notices).includes('this is "b", not "c"'),
      'a reports the mismatch',
    );
  });
});
