/** Tests the limits and the life cycle of TCP transports, on virtual sockets in virtual time. */

import net, { connect } from 'node:net';
import { setImmediate } from 'node:timers/promises';
import nodeTls from 'node:tls';
import { promisify } from 'node:util';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { proposal } from '../../../machines/state/entry.js';
import type { AppendEntriesRequest } from '../../../machines/state/messages.js';
import { collect } from '../../../testing/contracts/transportPair.js';
import { appendEntries, installSnapshot, requestVote } from '../../../testSupport/charts/script.js';
import { ManualClock } from '../../../testSupport/manualClock.js';
import { Dice } from '../../../testSupport/runs/dice.js';
import { VirtualSockets } from '../../../testSupport/virtualNode/nodeVirtualSockets.js';
import { SessionClient } from '../../client/sessionClient.js';
import { encodeReport } from '../../membersFormat.js';
import { certifiedIdentity } from '../../testSupport/handshakeSide.fixture.js';
import { errorWith, spyOnBuiltin } from '../../testSupport/nodeBuiltins.fixture.js';
import { createAuthority } from '../../testSupport/nodeTlsCertificates.fixture.js';
import { entry } from '../../testSupport/walHistory.fixture.js';
import { ClientHandshake } from '../handshake.js';
import { leadershipPoll } from '../leaderWatch.js';
import { certificateName } from '../peerIdentity.js';
import type { ForwardAnswer, Forwarded, ForwardRequest, TransportOptions } from '../transport.js';
import { withCancellation } from '../watchCancellation.js';
import { hostResolver, lookup } from './nodeHostResolver.js';
import { TcpClient, type TcpClientOptions } from './nodeTcpClient.js';
import { tcpClientPort } from './nodeTcpClientPort.js';
import { dial } from './nodeTcpDial.js';
import { describeSocketError } from './nodeTcpError.js';
import { TcpForwardStream } from './nodeTcpForwardStream.js';
import { runDialerHandshake } from './nodeTcpHandshake.js';
import type { TcpOptions } from './nodeTcpOptions.js';
import { tcpTransport } from './nodeTcpTransport.js';
import { TlsCredentials } from './nodeTls.js';

const servers = { a: '127.0.0.1:1', b: '127.0.0.1:2' };
const identityOf = (id: string) => ({
  clusterId: 'c',
  serverId: id,
  storeId: id,
  knownStores: {},
  servers,
});
const membershipWith = (b: string) => ({
  servers: { ...servers, b },
  stores: {},
  retired: [],
  level: 0,
  founding: '',
  index: 9,
});
const query = {
  kind: 'query',
  sessionId: 0,
  sequence: 0,
  firstUnacknowledged: 0,
  bytes: Uint8Array.of(1),
} as const;

function startNetwork() {
  const clock = new ManualClock();
  const sockets = new VirtualSockets(clock, new Dice(1));
  onTestFinished(sockets.install());
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] });
  onTestFinished(() => void vi.useRealTimers());
  /** Delivers all bytes. The transports' timers stand still meanwhile. */
  const deliver = async () => {
    do {
      clock.advance(1);
      await setImmediate();
    } while (clock.timers > 0);
  };
  const open = async (id: string, options?: TcpOptions, identity?: Partial<TransportOptions>) => {
    const transport = tcpTransport(options);
    const [terms, errors] = [[] as number[], [] as string[]];
    transport.messages$.subscribe(({ term }) => terms.push(term));
    transport.notices$.subscribe((notice) => 'reason' in notice && errors.push(notice.reason));
    const close = () => new Promise<void>((done) => transport.close(done));
    onTestFinished(close);
    await promisify(transport.open.bind(transport))({ ...identityOf(id), ...identity });
    await deliver();
    return { transport, terms, errors, close };
  };
  return { sockets, deliver, open };
}

it.each([
  [{ listen: 'nowhere' }, 'to listen on'],
  [{ listen: '0.0.0.0:1' }, 'unprotected'],
  [{ clientToken: '' }, 'a token must have'],
])('does not listen with %j', async (options, problem) => {
  const { open, sockets } = startNetwork();
  await expect(open('a', options)).rejects.toThrow(problem);
  expect(sockets.openCount).toBe(0);
});

it('opens once, and dials nobody before that or after it has closed', async () => {
  const { open, deliver, sockets } = startNetwork();
  const [a, done] = [await open('a'), vi.fn()];
  a.transport.open(identityOf('a'), done);
  await a.close();
  for (const transport of [a.transport, tcpTransport()]) {
    transport.reach!(membershipWith(servers.b));
    transport.meet!('b', servers.b, done);
  }
  await deliver();
  expect(done.mock.calls.join()).toMatch(/only once.*not open.*not open$/u);
  expect([sockets.openCount, vi.getTimerCount(), tcpTransport().statistics!()]).toEqual([
    0,
    0,
    undefined,
  ]);
});

it.each(['a', 'b'])('closes while it opens, whether its port is free or not (%s)', async (id) => {
  const { open, deliver, sockets } = startNetwork();
  await open('a');
  const [transport, opened, closed] = [tcpTransport(), vi.fn(), vi.fn()];
  transport.open(identityOf(id), opened);
  transport.close(closed);
  await deliver();
  expect([opened.mock.calls, closed.mock.calls, sockets.openCount]).toEqual([
    [[expect.any(Error)]],
    [[]],
    1,
  ]);
});

it('follows a member to its new address, and reports an invalid one', async () => {
  const { open, deliver } = startNetwork();
  const [old, moved, a] = [
    await open('b'),
    await open('b', { listen: '127.0.0.1:3' }),
    await open('a'),
  ];
  for (const [term, address] of [servers.b, '127.0.0.1:3', 'nowhere'].entries()) {
    a.transport.reach!({ ...membershipWith(address), index: 9 + term });
    a.transport.send('b', 0, requestVote({ term }));
    await deliver();
  }
  expect([old.terms[0], moved.terms[0]]).toEqual([0, 1]);
  expect(a.errors.join()).toContain('"nowhere"');
  expect(await new Promise((done) => a.transport.meet!('c', 'nowhere', done))).toBeInstanceOf(
    RangeError,
  );
});

it.each([
  [10, false, 1],
  [10, true, 0],
  [20, false, 0],
])(
  'sending every %i ms for `silenceMs` (with responses: %s) ends %i connections',
  async (pauseMs, responds, count) => {
    const { open, deliver } = startNetwork();
    const [b, a] = [await open('b'), await open('a', { silenceMs: 100 })];
    const onEnd = vi.fn();
    b.transport.endings$!.subscribe(onEnd);
    for (let ms = 0; ms <= 100; ms += pauseMs) {
      vi.advanceTimersByTime(pauseMs);
      a.transport.send('b', 0, requestVote({ term: ms }));
      if (responds) b.transport.send('a', 0, requestVote({ term: ms }));
      await deliver();
    }
    expect(onEnd).toHaveBeenCalledTimes(count);
  },
);

it('keeps its link to a peer that connected before its address was known', async () => {
  const { open, deliver } = startNetwork();
  const a = await open('a', { silenceMs: 100 }, { servers: { a: servers.a }, isNewcomer: true });
  const [b, onEnd] = [await open('b'), vi.fn()];
  a.transport.reach!(membershipWith(servers.b));
  await deliver();
  b.transport.endings$!.subscribe(onEnd);
  for (let term = 1; term <= 20; term++) {
    vi.advanceTimersByTime(10);
    a.transport.send('b', 0, requestVote({ term }));
    b.transport.send('a', 0, requestVote({ term }));
    await deliver();
  }
  expect([a.terms.length, b.terms.length, onEnd.mock.calls]).toEqual([20, 20, []]);
});

it('replaces both connections after a cut that only one server has noticed', async () => {
  const { open, deliver, sockets } = startNetwork();
  const options = { silenceMs: 100, reconnectMinMs: 1 };
  const [b, a] = [await open('b', options), await open('a', options)];
  for (const socket of sockets.sockets) socket.isCut = true;
  const onEnd = vi.fn();
  b.transport.endings$!.subscribe(onEnd);
  b.transport.messages$.subscribe(({ term }) => b.transport.send('a', 0, requestVote({ term })));
  for (let term = 1; term <= 40; term++) {
    vi.advanceTimersByTime(10);
    a.transport.send('b', 0, requestVote({ term }));
    await deliver();
  }
  expect(a.terms.at(-1)).toBe(40);
  expect(onEnd).not.toHaveBeenCalled();
});

describe('two servers, of which `a` sends requests', () => {
  async function startExchange() {
    const { open, deliver, sockets } = startNetwork();
    const options = { silenceMs: 100, reconnectMinMs: 1 };
    const [b, a] = [await open('b', options), await open('a', options)];
    let term = 0;
    /** Sends 40 requests, for four times `silenceMs`. */
    const run = async (onTick?: (term: number) => void) => {
      for (let count = 0; count < 40; count++) {
        vi.advanceTimersByTime(10);
        a.transport.send('b', 0, requestVote({ term: ++term }));
        onTick?.(term);
        await deliver();
      }
    };
    const vote = { type: 'RequestVoteResponse', from: 'b', atMs: 0, voteGranted: true } as const;
    const responder = b.transport.messages$.subscribe((request) =>
      b.transport.send('a', 0, { ...vote, term: request.term }),
    );
    /** Returns the dialer's socket, and then the listener's. */
    const socketsTo = (id: 'a' | 'b') =>
      [...sockets.sockets].filter(({ port }) => servers[id].endsWith(`:${port}`));
    return { a, b, run, responder, socketsTo };
  }

  it.each(['a', 'b'] as const)('replace a cut connection to %s, and then rest', async (id) => {
    const { a, b, run, socketsTo } = await startExchange();
    for (const socket of socketsTo(id)) socket.isCut = true;
    // A follower that receives nothing campaigns.
    await run((term) => {
      if (b.terms.at(-1) !== term - 1) b.transport.send('a', 0, requestVote({ term: 0 }));
    });
    expect(a.terms.at(-1)).toBe(40);
    const replaced = [...socketsTo('a'), ...socketsTo('b')];
    await run();
    expect(replaced.map(({ destroyed }) => destroyed)).toEqual([false, false, false, false]);
  });

  it.each([false, true])(
    'keep an answered connection if the other one is reset (unnoticed by `a`: %s)',
    async (isUnnoticed) => {
      const { a, run, socketsTo } = await startExchange();
      await run();
      const [[answered], [dialed, accepted]] = [socketsTo('b'), socketsTo('a')];
      accepted!.isCut = isUnnoticed;
      dialed!.destroy();
      await run();
      expect([answered!.destroyed, a.terms.at(-1)]).toEqual([false, 80]);
    },
  );

  it('keep the connection of a server that is too busy to respond', async () => {
    const { run, responder, socketsTo } = await startExchange();
    await run();
    responder.unsubscribe();
    const [idle] = socketsTo('a');
    await run();
    expect(idle!.destroyed).toBe(false);
  });
});

it('drops what exceeds its limits, and lets only independent messages overtake', async () => {
  const { open, deliver } = startNetwork();
  const [b, a] = [
    await open('b'),
    await open('a', { queueBytesMax: 100_000, messageBytesMax: 80_000 }),
  ];
  const append = (term: number, prevIndex: number, ...lengths: number[]) => {
    const entries = lengths.map((length) => ({
      ...proposal('command', new Uint8Array(length)),
      index: prevIndex + 1,
      term,
      stampMs: 0,
    }));
    return appendEntries({ term, prevIndex, entries });
  };
  for (const message of [
    append(1, 5, 90_000),
    append(2, 5, 70_000),
    append(3, 6),
    append(4, 6, 70_000),
    append(5, 7, 1),
    append(6, 5),
    requestVote({ term: 7 }),
  ])
    a.transport.send('b', 0, message);
  await deliver();
  expect(b.terms).toEqual([6, 7, 2, 3, 4]);
  expect(a.errors.join()).toMatch(/raise messageBytesMax.*messages are dropped/u);
});

it.each([
  [{ messageBytesMax: 1_000 }, [1, 2_000]],
  [{ queueBytesMax: 100 }, [200, 1]],
  [{ forward: { requestsMax: 1 } }, [1, 1]],
])('does not send a request beyond %j', async (options, lengths) => {
  const { open, deliver } = startNetwork();
  const [b, a] = [await open('b'), await open('a', options)];
  const [received, done] = [vi.fn(), vi.fn()];
  b.transport.forwarded$.subscribe(received);
  const stream = a.transport.forward('b', 1);
  for (const length of lengths) stream.request({ ...query, bytes: new Uint8Array(length) }, done);
  await deliver();
  expect([received.mock.calls.length, done.mock.calls]).toMatchObject([1, [[{ type: 'notDone' }]]]);
});

it('cancels a watch that was given up before the handshake', async () => {
  const { open, deliver } = startNetwork();
  const [b, a, onGone] = [await open('b'), await open('a'), vi.fn()];
  b.transport.forwarded$.subscribe((watch) => watch.whenGone(onGone));
  a.transport.forward('b', 1).request(
    withCancellation({ ...query, kind: 'watch' }, (cancel) => cancel()),
    () => {},
  );
  await deliver();
  expect(onGone).toHaveBeenCalledOnce();
});

it('refuses a stream beyond its limit, until another one has closed', async () => {
  const { open, deliver } = startNetwork();
  const [b, a] = [await open('b', { forward: { connectionsMax: 1 } }), await open('a')];
  b.transport.forwarded$.subscribe((request) => request.answer({ type: 'threw', message: '' }));
  const types: string[] = [];
  const first = a.transport.forward('b', 1);
  for (let n = 0; n < 2; n++) {
    await deliver();
    a.transport.forward('b', 1).request(query, ({ type }) => types.push(type));
    await deliver();
    first.close();
  }
  expect([types, b.transport.statistics!()!.rejectedConnections, vi.getTimerCount()]).toEqual([
    ['notDone', 'threw'],
    1,
    0,
  ]);
});

it('closes the oldest silent connections beyond `strangersMax`, and no peer’s', async () => {
  const { open, deliver } = startNetwork();
  const [b, a] = [await open('b', { strangersMax: 2 }), await open('a')];
  const silent = [1, 2, 3, 4].map(() => connect({ host: '127.0.0.1', port: 2, lookup }).resume());
  await deliver();
  expect(silent.map(({ destroyed }) => destroyed)).toEqual([true, true, false, false]);
  expect([a.errors, b.errors.join()]).toEqual([[], expect.stringContaining('closing the oldest')]);
});

it.each(['a lost connection', 'an invalid address'])(
  'stays closed if a listener closes it at the notice of %s',
  async (cause) => {
    const { open, deliver, sockets } = startNetwork();
    const [b, a] = [await open('b'), await open('a')];
    a.transport.notices$.subscribe(() => void a.close());
    if (cause === 'an invalid address')
      a.transport.reach!({ ...membershipWith(''), servers: { c: 'nowhere', ...servers } });
    await b.close();
    await deliver();
    expect([vi.getTimerCount(), sockets.openCount]).toEqual([0, 0]);
  },
);

describe('a native client', () => {
  function startClient(options?: Partial<TcpClientOptions>) {
    const port = tcpClientPort({
      cluster: 'c',
      servers: Object.values(servers),
      silenceMs: 100,
      ...options,
    });
    onTestFinished(() => port.close());
    const ended: string[] = [];
    const send = (name: string, kind: 'query' | 'watch' = 'query') =>
      port.request({ ...query, kind }, ({ type }) => ended.push(`${name} ${type}`));
    return { port, ended, send };
  }

  it.each([false, true])(
    'checks the peer after TLS, unless it is closed (%s)',
    async (isClosed) => {
      const { open, deliver } = startNetwork();
      await open('a');
      const dials = spyOnBuiltin(nodeTls, 'connect', connect);
      const identify = spyOnBuiltin(TlsCredentials.prototype, 'identify', () =>
        certifiedIdentity([]),
      );
      const tls = { ca: createAuthority('the servers').cert };
      const { port, send, ended } = startClient({ servers: [servers.a], tls });
      send('first');
      await deliver();
      if (isClosed) port.close();
      dials.mock.results[0]!.value.emit('secureConnect');
      await deliver();
      expect([ended, identify.mock.calls.length]).toEqual([['first notDone'], isClosed ? 0 : 1]);
    },
  );

  it('stays closed if a listener closes it at a notice', async () => {
    const [{ deliver }, { port, send }] = [startNetwork(), startClient()];
    port.notices$.subscribe(() => port.close());
    send('first');
    await deliver();
    expect(vi.getTimerCount()).toBe(0);
  });

  it.each([
    [{ requestsMax: 2 }, 'query'],
    [{ watchesMax: 2 }, 'watch'],
    [{ queueBytesMax: 1 }, 'query'],
  ] as const)(
    'queues up to %j between two connections, and fails them when it closes',
    async (options, kind) => {
      const [{ deliver }, { port, send, ended }] = [startNetwork(), startClient(options)];
      send('first');
      for (const end of [() => vi.advanceTimersToNextTimer(), () => port.close()]) {
        await deliver();
        ended.length = 0;
        for (const name of 'abc') send(name, kind);
        await deliver();
        expect(ended).toEqual(['c notDone']);
        end();
        await deliver();
        expect(ended.toSorted()).toEqual(['a notDone', 'b notDone', 'c notDone']);
      }
      expect(vi.getTimerCount()).toBe(0);
    },
  );

  it.each([
    ['response', 'threw'],
    ['silence', 'unknown'],
    ['close', 'unknown'],
  ])('that leaves a server keeps a pending request until a %s', async (ending, type) => {
    const { open, deliver, sockets } = startNetwork();
    const requests: Forwarded[] = [];
    for (const id of 'ab')
      (await open(id)).transport.clients$!.subscribe(
        (it) => it.kind === 'query' && requests.push(it),
      );
    const [{ openCount }, { port, send, ended }] = [sockets, startClient()];
    for (const name of 'ab') send(name);
    await deliver();
    requests[1]!.answer({ type: 'notDone', reason: 'no leader' });
    await deliver();
    if (ending === 'response') requests[0]!.answer({ type: 'threw', message: '' });
    else if (ending === 'close') port.close();
    else vi.advanceTimersByTime(100);
    await deliver();
    expect([ended, sockets.openCount]).toEqual([['b notDone', `a ${type}`], openCount]);
    port.close();
    expect(vi.getTimerCount()).toBe(0);
  });
});

it.each([
  ['tls cannot be used', { ca: 'no PEM' }],
  ['needs a certificate', { ca: createAuthority('the servers').cert }],
])('does not listen if it says "%s"', async (problem, tls) => {
  const { open, sockets } = startNetwork();
  await expect(open('a', { tls })).rejects.toThrow(problem);
  expect(sockets.openCount).toBe(0);
});

it('can be opened again after an invalid address or a taken port', async () => {
  const [a, transport] = [await startNetwork().open('a'), tcpTransport()];
  onTestFinished(() => new Promise<void>((done) => transport.close(done)));
  const open = promisify(transport.open.bind(transport));
  await expect(open({ ...identityOf('a'), servers: { ...servers, b: '' } })).rejects.toThrow(
    'of server b',
  );
  await expect(open(identityOf('a'))).rejects.toThrow('already in use');
  await a.close();
  await open(identityOf('a'));
});

it('sends nothing to an unknown server or for another group', async () => {
  const { open, deliver } = startNetwork();
  const [b, a, done] = [await open('b'), await open('a'), vi.fn()];
  a.transport.forward('c', 1).request(query, done);
  a.transport.send('b', 1, requestVote({ term: 1 }));
  await deliver();
  expect([done.mock.calls, b.terms, a.errors]).toMatchObject([
    [[{ type: 'notDone' }]],
    [],
    [expect.stringContaining('not group 1')],
  ]);
});

it('replaces the connection of a peer that dials again, without reporting its end', async () => {
  const { open, deliver } = startNetwork();
  const [b, old, onEnd] = [await open('b'), await open('a'), vi.fn()];
  b.transport.endings$!.subscribe(onEnd);
  const next = await open('a', { listen: '127.0.0.1:3' });
  for (const [term, { transport }] of [old, next].entries())
    transport.send('b', 0, requestVote({ term }));
  await deliver();
  expect([b.terms, onEnd.mock.calls]).toEqual([[1], []]);
});

it.each([
  ['query', 100],
  ['watch', 150],
] as const)('a client gives up a silent %s after %i ms', async (kind, silenceMs) => {
  const { open, deliver } = startNetwork();
  (await open('a')).transport.clients$!.subscribe(() => {});
  const port = tcpClientPort({
    cluster: 'c',
    servers: [servers.a],
    silenceMs: 100,
    watchHoldMs: 50,
  });
  onTestFinished(() => port.close());
  const types: string[] = [];
  vi.advanceTimersByTime(1_000);
  port.request({ ...query, kind }, ({ type }) => types.push(type));
  await deliver();
  vi.advanceTimersByTime(silenceMs - 1);
  expect(types).toEqual([]);
  vi.advanceTimersByTime(1);
  expect(types).toEqual(['unknown']);
});

it('a session leaves a frozen server within the timeout of a call, with its watches', async () => {
  const { open, deliver } = startNetwork();
  let frozenId: string | undefined;
  for (const id of ['a', 'b']) {
    (await open(id)).transport.clients$!.subscribe((request) => {
      frozenId ??= id;
      if (id !== frozenId && request.kind === 'query')
        request.answer({ type: 'done', index: 1, bytes: query.bytes });
    });
  }
  const port = tcpClientPort({ cluster: 'c', servers: Object.values(servers) });
  onTestFinished(() => port.close());
  const clock = new ManualClock();
  const types: string[] = [];
  port.request({ ...query, kind: 'watch' }, ({ type }) => types.push(`watch ${type}`));
  const client = new SessionClient({ port, clock });
  client.submit('query', query.bytes, 5_000, ({ type }) => types.push(type));
  for (let ms = 0; ms < 3_000; ms += 500) {
    await deliver();
    vi.advanceTimersByTime(500);
    clock.advance(500);
  }
  expect(types).toEqual(['done', 'watch unknown']);
});

it.each([
  ['needs the address', { servers: [] }],
  ['of a server', { servers: [''] }],
  ['a token must have', { servers: [servers.a], token: '' }],
])('a client refuses its options with "%s"', (problem, options) => {
  expect(() => tcpClientPort({ cluster: 'c', ...options })).toThrow(problem);
});

it.each([
  ['ERR_SSL_WRONG_VERSION_NUMBER', 'does not speak TLS'],
  ['ERR_SSL_TLSV1_ALERT_UNKNOWN_CA', 'does not accept our certificate'],
  ['CERT_HAS_EXPIRED', 'not accepted here'],
  ['EAI_AGAIN', 'DNS'],
  ['', 'the message'],
])('explains the socket error %j', (code, explanation) => {
  expect(describeSocketError(Object.assign(new Error('the message'), { code }))).toContain(
    explanation,
  );
});

const success = { type: 'done', index: 1, bytes: query.bytes } as const;
const dialPort = (port: number) => connect({ host: '127.0.0.1', port, lookup }).resume();

/** Returns the further dials on the virtual network, as `port at time`. */
function recordDials(): string[] {
  const [dials, original, startMs] = [
    [] as string[],
    net.connect,
    vi.getMockedSystemTime()!.getTime(),
  ];
  spyOnBuiltin(net, 'connect', (options) => {
    dials.push(`${options.port} at ${vi.getMockedSystemTime()!.getTime() - startMs}`);
    return original(options);
  });
  return dials;
}

describe('a link', () => {
  it('tries its addresses in turn, and resets its backoff at a success or a move', async () => {
    const { open, deliver } = startNetwork();
    const [b, a, dials] = [await open('b'), await open('a', { reconnectMinMs: 10 }), recordDials()];
    spyOnBuiltin(Math, 'random', () => 1);
    const wait = () => vi.advanceTimersToNextTimer();
    const moveTo = (port: number) => () => a.transport.reach!(membershipWith(`127.0.0.1:${port}`));
    for (const step of [moveTo(3), wait, () => void b.close(), wait, wait, moveTo(4), wait]) {
      step();
      await deliver();
    }
    expect(dials.join(', ')).toBe('3 at 0, 2 at 10, 2 at 20, 3 at 40, 4 at 40, 2 at 50');
    expect(a.errors[0]).toContain('cannot connect to 127.0.0.1:3');
  });

  it.each([
    [{}, []],
    [{ listen: '127.0.0.1:3' }, ['6 at 0']],
  ])(
    'with %j dials %j if all addresses of the log differ from its own',
    async (options, expected) => {
      const [a, dials] = [await startNetwork().open('a', options), recordDials()];
      a.transport.reach!({
        ...membershipWith(''),
        servers: { a: '127.0.0.1:5', b: '127.0.0.1:6' },
      });
      expect(dials).toEqual(expected);
    },
  );

  it('reports an error once on each connection that has worked', async () => {
    const { open, deliver } = startNetwork();
    const [b, a] = [await open('b'), await open('a')];
    for (const address of [servers.b, '127.0.0.2:2']) {
      a.transport.reach!(membershipWith(address));
      await deliver();
      for (const term of [1, 2]) {
        b.transport.send('a', 0, requestVote({ term }));
        await deliver();
        a.transport.send('b', 1, requestVote({ term }));
      }
      expect(a.errors.splice(0)).toHaveLength(1);
    }
  });

  it('reports each loss of a server that has come back', async () => {
    const { open, deliver } = startNetwork();
    const a = await open('a');
    for (const term of [1, 2]) {
      const b = await open('b');
      // Closing sends what the tick has written.
      b.transport.send('a', 0, requestVote({ term }));
      await b.close();
      await deliver();
    }
    expect(a.terms).toEqual([1, 2]);
    expect(a.errors.filter((error) => error.startsWith('lost'))).toHaveLength(2);
  });

  it('buffers messages through a handshake that outlasts `silenceMs`', async () => {
    const { open, deliver, sockets } = startNetwork();
    const unblock = sockets.block(2);
    const [b, a] = [await open('b'), await open('a', { silenceMs: 100 })];
    for (let term = 0; term < 20; term++) {
      a.transport.send('b', 0, requestVote({ term }));
      vi.advanceTimersByTime(10);
    }
    unblock();
    await deliver();
    expect(b.terms).toHaveLength(20);
  });

  it.each([
    [99, true, false],
    [100, true, true],
    [100, false, false],
  ])(
    'idle for %i ms, whose peer redials (unnoticed: %s), redials: %s',
    async (ms, isEndLost, redials) => {
      const { open, deliver, sockets } = startNetwork();
      await open('b', { reconnectMinMs: 1_000 });
      (await open('a', { silenceMs: 100 })).transport.send('b', 0, requestVote({ term: 1 }));
      for (const socket of sockets.sockets) if (socket.port === 1 && !isEndLost) socket.destroy();
      await deliver();
      vi.advanceTimersByTime(ms);
      const dials = recordDials();
      await open('b', { listen: '127.0.0.1:3' });
      expect(dials.includes('2 at 0')).toBe(redials);
    },
  );

  it('ends at a frame in the wrong direction', async () => {
    const { open, deliver, sockets } = startNetwork();
    await open('b');
    const a = await open('a');
    [...sockets.sockets].findLast(({ port }) => port === 2)!.write(Uint8Array.of(1, 0, 0, 0, 1));
    await deliver();
    expect(a.errors.join()).toContain('send-only');
  });

  it('lets a heartbeat overtake a chunk of a snapshot', async () => {
    const { open, deliver } = startNetwork();
    const [b, a] = [await open('b'), await open('a')];
    a.transport.send('b', 0, installSnapshot({ term: 1, index: 9, length: 300_000 }));
    a.transport.send('b', 0, appendEntries({ term: 2, prevIndex: 9 }));
    await deliver();
    expect(b.terms).toEqual([2, 1]);
  });

  it('does not let a small entry keep a large chunk in memory', async () => {
    const { open, deliver } = startNetwork();
    const [messages, a] = [collect((await open('b')).transport.messages$), await open('a')];
    for (const length of [10, 60_000])
      a.transport.send(
        'b',
        0,
        appendEntries({ term: 1, entries: [entry(1, 1, new Uint8Array(length))] }),
      );
    await deliver();
    const [small] = (messages[0] as AppendEntriesRequest).entries;
    expect(small!.bytes.buffer.byteLength).toBeLessThanOrEqual(16 * 1024);
  });
});

describe('a transport', () => {
  it('sends at exactly `queueBytesMax`, and queues nothing for a lost server', async () => {
    const { open, deliver } = startNetwork();
    const options = { queueBytesMax: 0 };
    const [b, a, done] = [await open('b', options), await open('a', options), vi.fn()];
    b.transport.forwarded$.subscribe((request) => request.answer(success));
    const stream = a.transport.forward('b', 1);
    await deliver();
    stream.request(query, done);
    a.transport.send('b', 0, requestVote({ term: 1 }));
    await deliver();
    await b.close();
    await deliver();
    for (const term of [2, 3]) a.transport.send('b', 0, requestVote({ term }));
    expect([b.terms, done.mock.calls, a.errors]).toEqual([
      [1],
      [[success]],
      [expect.stringContaining('lost')],
    ]);
  });

  it('limits the partial requests of clients only, and reports their progress', async () => {
    const { open, deliver } = startNetwork();
    const [b, a] = [await open('b', { client: { unfinishedBytesMax: 280_000 } }), await open('a')];
    const [pieces, types] = [collect(b.transport.pieces$!), [] as string[]];
    for (const requests$ of [b.transport.clients$!, b.transport.forwarded$])
      requests$.subscribe((request) => request.answer(success));
    const newClient = () => tcpClientPort({ cluster: 'c', servers: [servers.b] });
    for (const [sender, length] of [
      [newClient(), 300_000],
      [newClient(), 270_000],
      [a.transport.forward('b', 1), 300_000],
    ] as const) {
      sender.request({ ...query, bytes: new Uint8Array(length) }, ({ type }) => types.push(type));
      await deliver();
      sender.close();
    }
    expect([types, new Set(pieces)]).toEqual([['unknown', 'done', 'done'], new Set([''])]);
  });

  it('counts a request for the members against `requestsMax`, but no long poll', async () => {
    const { open, deliver } = startNetwork();
    const requests = collect((await open('b')).transport.forwarded$);
    const stream = (await open('a', { forward: { requestsMax: 1 } })).transport.forward('b', 1);
    for (const sequence of [1, 0, 0])
      stream.request({ ...query, kind: 'members', sequence }, () => {});
    await deliver();
    expect(requests.map(({ sequence }) => sequence)).toEqual([1, 0]);
  });

  it('ends a stream at a response that no request waits for', async () => {
    const { open, deliver } = startNetwork();
    const [b, a, done] = [await open('b'), await open('a'), vi.fn()];
    b.transport.forwarded$.subscribe((request) =>
      Object.assign(request, { id: 99 }).answer(success),
    );
    a.transport.forward('b', 1).request(query, done);
    await deliver();
    expect(done.mock.calls).toMatchObject([[{ type: 'unknown' }]]);
  });

  it('sends the responses of the tick in which it closes', async () => {
    const { open, deliver } = startNetwork();
    const [b, a, done] = [await open('b'), await open('a'), vi.fn()];
    b.transport.forwarded$.subscribe((request) => {
      request.answer(success);
      void b.close();
    });
    a.transport.forward('b', 1).request(query, done);
    await deliver();
    expect(done.mock.calls).toEqual([[success]]);
  });

  it('disconnects after it has met a server', async () => {
    const { open, deliver, sockets } = startNetwork();
    await open('b');
    const [a, done] = [await open('a'), vi.fn()];
    const { openCount } = sockets;
    a.transport.meet!('b', servers.b, done);
    await deliver();
    expect([done.mock.calls, sockets.openCount]).toMatchObject([
      [[undefined, { storeId: 'b' }]],
      openCount,
    ]);
  });

  it('refuses plain text to a peer on another machine', async () => {
    const opening = startNetwork().open('a', {}, { servers: { ...servers, b: 'b.test:2' } });
    await expect(opening).rejects.toThrow('beyond this machine');
  });

  it('reports an own name that does not resolve, or resolves to loopback', async () => {
    const { open } = startNetwork();
    const resolutions = [errorWith('ENOTFOUND'), [{ address: '127.0.0.1', family: 4 }]];
    spyOnBuiltin(hostResolver, 'resolve', (_host, done) => done(resolutions.shift()));
    const start = () =>
      open('a', { plainTextBeyondLoopback: true }, { servers: { a: 'a.test:1' } });
    await expect(start()).rejects.toThrow('not an address of this machine');
    expect((await start()).errors.join()).toContain('resolves to the loopback');
  });

  it.each([
    [[{ address: '127.0.0.1', family: 4 }], false],
    [[{ address: '192.0.2.1', family: 4 }], true],
    [errorWith('ENOTFOUND'), true],
  ])('on loopback, whose peer resolves to %j, warns: %s', async (resolution, warns) => {
    const { open } = startNetwork();
    spyOnBuiltin(hostResolver, 'resolve', (host, done) =>
      done(host === 'b.test' ? resolution : [{ address: '127.0.0.1', family: 4 }]),
    );
    const named = { servers: { a: 'a.test:1', b: 'b.test:2' } };
    const a = await open('a', { plainTextBeyondLoopback: true }, named);
    expect(a.errors.join().includes('resolves to the loopback')).toBe(warns);
  });

  it('says why it cannot meet a server', async () => {
    const { open, deliver } = startNetwork();
    const [a, done] = [await open('a'), vi.fn()];
    for (const address of ['nowhere', servers.b]) a.transport.meet!('b', address, done);
    await deliver();
    expect(done.mock.calls.join()).toMatch(/RangeError.*"nowhere".*does not answer: ECONNREFUSED/u);
  });

  it('reports a malformed message, and a handshake that times out', async () => {
    const { open, deliver, sockets } = startNetwork();
    const b = await open('b', { handshakeMs: 100 });
    await open('a');
    const notices = collect(b.transport.notices$);
    [...sockets.sockets].find(({ port }) => port === 2)!.write(Uint8Array.of(1, 0, 0, 0, 255));
    dialPort(2).write(Uint8Array.of(1));
    await deliver();
    vi.advanceTimersByTime(100);
    await deliver();
    expect(notices).toMatchObject([{ peer: 'a' }, { reason: expect.stringContaining('100 ms') }]);
  });

  it('ends its streams to a removed server', async () => {
    const { open, deliver } = startNetwork();
    const [b, a, done] = [await open('b'), await open('a'), vi.fn()];
    b.transport.forwarded$.subscribe(() => {});
    a.transport.forward('b', 1).request(query, done);
    await deliver();
    a.transport.reach!({ ...membershipWith(''), servers: { a: servers.a }, retired: ['b'] });
    await deliver();
    expect(done.mock.calls).toMatchObject([[{ type: 'unknown' }]]);
  });

  it('presents a renewed certificate to the next connection', async () => {
    const { open } = startNetwork();
    const listener = Object.assign(net.createServer(), { setSecureContext: vi.fn() });
    spyOnBuiltin(nodeTls, 'createServer', () => listener);
    const authority = createAuthority('the servers');
    const issue = () => ({
      ca: authority.cert,
      ...authority.issue({ uris: [certificateName('c', 'a')] }),
    });
    let tls = issue();
    await open('a', { tls: () => tls }, { servers: { a: servers.a } });
    tls = issue();
    vi.advanceTimersByTime(10_000);
    listener.emit('connection', new net.Socket());
    expect(listener.setSecureContext.mock.calls).toMatchObject([[{ cert: tls.cert }]]);
  });

  it('survives an error of its listener, and has closed only once that has', async () => {
    const { open, deliver } = startNetwork();
    const created = spyOnBuiltin(net, 'createServer');
    const [a, done] = [await open('a'), vi.fn()];
    const listener = created.mock.results[0]!.value;
    listener.emit('error', errorWith('EMFILE'));
    expect(a.errors.at(-1)).toBe('EMFILE');
    const close = spyOnBuiltin(listener, 'close', () => {});
    a.transport.close(done);
    a.transport.meet!('b', servers.b, done);
    await deliver();
    close.mock.lastCall![0]();
    expect(done.mock.calls).toEqual([[new Error('this transport is not open')], []]);
  });

  it('reports a rejected member by its id, others by their host, and no port check', async () => {
    const { open, deliver } = startNetwork();
    const b = await open('b');
    const notices = collect(b.transport.notices$);
    dialPort(2).end();
    for (const id of ['a', 'd']) {
      const other = await open(id, { listen: '127.0.0.1:3' }, { clusterId: 'other' });
      expect(other.errors.at(-1)).toMatch(/^it refuses us/u);
      await other.close();
    }
    await deliver();
    expect(notices).toMatchObject([{ peer: 'a' }, { peer: '127.0.0.1' }]);
  });

  it('reports two processes with one id', async () => {
    const { open } = startNetwork();
    const b = await open('b');
    for (const port of [3, 4, 5, 6, 7]) await open('a', { listen: `127.0.0.1:${port}` });
    expect(b.errors.join()).toContain('two processes run as this server');
  });

  it('limits, reports and closes the connections that have not completed TLS', async () => {
    const { open, deliver, sockets } = startNetwork();
    const accepted: net.Socket[] = [];
    const listener = net.createServer((socket) => {
      accepted.push(socket);
      listener.emit('connection', socket);
    });
    spyOnBuiltin(nodeTls, 'createServer', () => listener);
    spyOnBuiltin(nodeTls, 'connect', connect);
    const authority = createAuthority('the servers');
    const tls = { ca: authority.cert, ...authority.issue({ uris: [certificateName('c', 'a')] }) };
    const a = await open('a', { tls, strangersMax: 3 }, { servers: { a: servers.a } });
    for (let n = 0; n < 4; n++) dialPort(1);
    await deliver();
    listener.emit('tlsClientError', errorWith('ECONNRESET'), accepted[1]);
    listener.emit('tlsClientError', errorWith('CERT_HAS_EXPIRED'), accepted[2]);
    accepted[3]!.emit('error', errorWith('EPIPE'));
    expect(accepted.map(({ destroyed }) => destroyed)).toEqual([true, true, true, false]);
    expect(a.errors).toEqual([
      expect.stringContaining('oldest'),
      expect.stringContaining('EXPIRED'),
    ]);
    expect(a.transport.statistics!()!.rejectedConnections).toBe(1);
    void a.close();
    await deliver();
    expect(sockets.openCount).toBe(0);
  });
});

it('counts the connections to a witness apart from those of clients', async () => {
  const { open, deliver } = startNetwork();
  const { transport } = await open('a', { client: { connectionsMax: 1 } });
  transport.clients$!.subscribe((it) => it.kind === 'query' && it.answer(success));
  const outcomes: string[] = [];
  const witnessPoll = leadershipPoll(undefined, true);
  for (const [n, request] of [witnessPoll, witnessPoll, query, query].entries()) {
    const client = new TcpClient({ cluster: 'c', servers: [servers.a] });
    onTestFinished(() => client.close());
    client.request(request, ({ type }) => outcomes.push(`${n} ${type}`));
    await deliver();
  }
  expect(outcomes).toEqual(['1 unknown', '2 done', '3 notDone']);
});

describe('a client that starts at `a`', () => {
  const noLeader = { type: 'notDone', reason: 'no leader' } as const;

  async function start(options?: Partial<TcpClientOptions>) {
    const { open, deliver, sockets } = startNetwork();
    const [requests, polls] = [[] as (Forwarded & { at: string })[], [] as Forwarded[]];
    for (const [at, address] of Object.entries(servers))
      (await open(at, {}, { servers: { [at]: address } })).transport.clients$!.subscribe((it) =>
        it.kind === 'members' ? polls.push(it) : requests.push(Object.assign(it, { at })),
      );
    const random = spyOnBuiltin(Math, 'random', () => 0);
    const client = new TcpClient({ cluster: 'c', servers: Object.values(servers), ...options });
    // Each backoff is as long as possible.
    random.mockReturnValue(1);
    onTestFinished(() => client.close());
    const types: string[] = [];
    const send = async (fields?: Partial<ForwardRequest>, response?: ForwardAnswer) => {
      client.request({ ...query, ...fields }, ({ type }) => types.push(type));
      await deliver();
      if (response !== undefined) requests.at(-1)!.answer(response);
      await deliver();
    };
    const advertise = (...addresses: string[]) => {
      const members = addresses.map(
        (address) => ({ id: address, address, role: 'voter' }) as const,
      );
      const rest = {
        cluster: 'c',
        founding: '',
        index: 7,
        isCommitted: true,
        wanted: [],
        retired: [],
      };
      polls.at(-1)!.answer({ type: 'done', index: 7, bytes: encodeReport({ ...rest, members }) });
      return deliver();
    };
    const disconnect = () => {
      for (const socket of sockets.sockets) socket.destroy();
      return deliver();
    };
    const wait = () => {
      vi.advanceTimersToNextTimer();
      return deliver();
    };
    return { client, sockets, requests, polls, types, deliver, send, advertise, disconnect, wait };
  }

  it('switches servers at most once in `stayMs`', async () => {
    const { requests, send } = await start({ stayMs: 100 });
    for (const ms of [0, 99, 1, 0]) {
      vi.advanceTimersByTime(ms);
      await send({}, noLeader);
    }
    expect(requests.map(({ at }) => at)).toEqual(['a', 'b', 'b', 'a']);
  });

  it.each([
    ['a query', ['done', 'unknown']],
    ['a command', ['done']],
    ['a late response', ['done', 'done']],
  ])('that leaves %s at a silent server, and reads elsewhere, sees %j', async (left, expected) => {
    const { client, requests, types, deliver, send } = await start();
    await send({ kind: 'command', sessionId: 1, sequence: 1 }, success);
    await send(left === 'a command' ? { kind: 'command', sessionId: 1, sequence: 2 } : {});
    if (left === 'a late response') await send();
    vi.advanceTimersByTime(1_500);
    client.beforeRetry();
    if (left === 'a late response') requests.at(-1)!.answer(success);
    await deliver();
    await send({}, success);
    expect([requests.at(-1)!.at, types.slice(1)]).toEqual(['b', expected]);
    const close = spyOnBuiltin(TcpForwardStream.prototype, 'close');
    await send({}, success);
    expect(close).not.toHaveBeenCalled();
  });

  it.each([
    ['a query beside a watch', 'watch', undefined],
    ['a response', 'query', success],
  ] as const)('counts silence from %s', async (_, kind, response) => {
    const { types, send } = await start({ silenceMs: 100 });
    await send({ kind });
    vi.advanceTimersByTime(90);
    await send({}, response);
    vi.advanceTimersByTime(99);
    expect(types).not.toContain('unknown');
    vi.advanceTimersByTime(1);
    expect(types).toContain('unknown');
  });

  it('waits at most `reconnectMaxMs` before its first redial too', async () => {
    const { send, disconnect, wait } = await start({ reconnectMinMs: 400, reconnectMaxMs: 500 });
    await send();
    const dials = recordDials();
    await disconnect();
    await wait();
    expect(dials).toEqual(['2 at 500']);
  });

  it('tries an unverified address once, for a second', async () => {
    const { sockets, polls, send, advertise, disconnect, wait } = await start({
      servers: [servers.a],
      reconnectMinMs: 10,
      reconnectMaxMs: 20,
    });
    await send();
    await advertise(servers.b);
    expect(polls.map(({ sequence }) => sequence)).toEqual([0, 7]);
    sockets.block(2);
    const dials = recordDials();
    for (const step of [disconnect, wait, wait, wait, wait, disconnect, wait]) await step();
    expect(dials).toEqual(['2 at 20', '1 at 1040', '1 at 1060']);
  });

  it('starts its backoff, its notices and its choice afresh at each response', async () => {
    const { client, send, advertise, disconnect, wait } = await start({
      servers: [servers.a, '127.0.0.1:3'],
    });
    await send();
    const [dials, onNotice] = [recordDials(), vi.fn()];
    client.onNotice = onNotice;
    for (let n = 0; n < 3; n++) {
      await advertise(servers.a, servers.b);
      await disconnect();
      await wait();
    }
    expect([dials, onNotice.mock.calls.length]).toEqual([['2 at 40', '1 at 80', '2 at 120'], 3]);
  });

  it.each(['before', 'after'])(
    'polls its new server again if the old one responds %s the switch',
    async (order) => {
      const { client, polls, deliver, send, advertise, wait } = await start();
      await send();
      if (order === 'before') await advertise();
      vi.advanceTimersByTime(1);
      await send({}, noLeader);
      await send();
      await advertise();
      polls[0]!.answer(noLeader);
      await deliver();
      await wait();
      client.close();
      expect([polls.length, vi.getTimerCount()]).toEqual([3, 0]);
    },
  );

  it('has closed once all its sockets have, and dials no more', async () => {
    const { client, types, send } = await start();
    const [dials, events] = [spyOnBuiltin(net, 'connect'), [] as string[]];
    for (const response of [undefined, noLeader, undefined]) await send({}, response);
    for (const { value } of dials.mock.results)
      value.prependListener('close', () => events.push('socket'));
    client.close(() => events.push('client'));
    await send();
    expect([events, types.at(-1)]).toEqual([['socket', 'socket', 'client'], 'notDone']);
  });

  it('does not dial if it is closed before its first request', async () => {
    const { client, types, send } = await start();
    client.close();
    await send();
    expect(types).toEqual(['notDone']);
  });

  it('reports that the servers belong to another cluster', async () => {
    const [{ client, send }, onFailure] = [await start({ cluster: 'other' }), vi.fn()];
    client.onLastingFailure = onFailure;
    await send();
    expect(onFailure.mock.calls).toEqual([[servers.a, { clusterId: 'c' }]]);
  });
});

it('sends no hello to a peer whose certificate does not fit', async () => {
  const { open, deliver } = startNetwork();
  await open('a');
  const [handshake, done] = [new ClientHandshake('c', 'secret'), vi.fn()];
  const outgoing = dial({ host: '127.0.0.1', port: 1 }, undefined, 1_000);
  const write = vi.spyOn(outgoing.socket, 'write');
  runDialerHandshake(
    { ...outgoing, whenIdentified: (run) => run(certifiedIdentity([])) },
    handshake,
    1,
    done,
  );
  await deliver();
  expect([write.mock.calls, done.mock.lastCall![0]]).toEqual([
    [],
    expect.stringContaining('certificate'),
  ]);
});
