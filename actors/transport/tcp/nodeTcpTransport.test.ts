/** Tests the limits and the life cycle of TCP transports, on virtual sockets in virtual time. */

import { connect } from 'node:net';
import { setImmediate } from 'node:timers/promises';
import { promisify } from 'node:util';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { proposal } from '../../../machines/entry.js';
import { appendEntries, requestVote } from '../../../properties/testSupport/charts/script.js';
import { ManualClock } from '../../../properties/testSupport/manualClock.js';
import { Dice } from '../../../properties/testSupport/runs/dice.js';
import { VirtualSockets } from '../../../properties/testSupport/serverSearch/nodeVirtualSockets.js';
import { SessionClient } from '../../client/sessionClient.js';
import { createAuthority } from '../../testSupport/nodeTlsCertificates.fixture.js';
import type { Forwarded } from '../transport.js';
import { withCancellation } from '../watchCancellation.js';
import { lookup } from './nodeHostResolver.js';
import type { TcpClientOptions } from './nodeTcpClient.js';
import { tcpClientPort } from './nodeTcpClientPort.js';
import { describeSocketError } from './nodeTcpError.js';
import type { TcpOptions } from './nodeTcpOptions.js';
import { tcpTransport } from './nodeTcpTransport.js';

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
  const open = async (id: string, options?: TcpOptions) => {
    const transport = tcpTransport(options);
    const [terms, errors] = [[] as number[], [] as string[]];
    transport.messages$.subscribe(({ term }) => terms.push(term));
    transport.notices$.subscribe((notice) => 'reason' in notice && errors.push(notice.reason));
    const close = () => new Promise<void>((done) => transport.close(done));
    onTestFinished(close);
    await promisify(transport.open.bind(transport))(identityOf(id));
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
  await expect(open(identityOf('a'))).rejects.toThrow('is taken');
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
