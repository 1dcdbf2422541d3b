/** The contract tests that any `Transport` implementation must pass, in any test runner. */
import type {
  ForwardAnswer,
  Forwarded,
  ForwardStream,
  Newcomer,
  Reach,
  Transport,
  TransportNotice,
} from '../../actors/transport/transport.js';
import type { Message } from '../../machines/state/messages.js';
import { check, checkAll } from './contractHelpers.js';
import { type ContractTests, type Runner, registerTests } from './runner.js';
import {
  awaitConnection,
  closeTransport,
  collect,
  eventually,
  heartbeat,
  openPair,
  sessionlessRequest,
  sleepOneMs,
  type TransportPair,
} from './transportPair.js';

/** The leader term with which these tests open their streams of forwarded requests. */
const leaderTerm = 3;
const hasResponse = (responses: readonly ForwardAnswer[]) => responses.length > 0;

/** Tests that each request gets one response, and `unknown` only if the request may have run. */
const responseTests: ContractTests<TransportPair> = {
  async 'responds to every request exactly once, even if responses come out of order'(pair) {
    const { stream, arrived } = await openStream(pair);
    const count = 100;
    const responses: ForwardAnswer[][] = [];
    const kindOf = (i: number) => (i % 2 === 0 ? 'command' : 'query');
    for (let i = 0; i < count; i++) responses.push(sendRequest(stream, kindOf(i), i));
    await eventually(() => arrived.length === count, 'all requests arrive');
    checkAll(arrived, ({ bytes }, i) => bytes[0] === i, 'requests arrive in order');
    checkAll(arrived, ({ kind }, i) => kind === kindOf(i), 'requests keep their kind');
    for (const request of arrived.toReversed()) {
      request.answer({ type: 'done', index: request.bytes[0]!, bytes: request.bytes });
      request.answer({ type: 'threw', message: 'answered twice' });
    }
    await eventually(() => responses.every(hasResponse), 'all requests get a response');
    stream.close();
    checkAll(responses, (received) => received.length === 1, 'each request gets one response');
    const isMatched = responses.every(
      ([response], i) =>
        response?.type === 'done' && response.index === i && response.bytes[0] === i,
    );
    check(isMatched, 'each request gets its own response');
  },

  async 'transmits every field of a request, and the term of the stream'(pair) {
    const { stream, arrived } = await openStream(pair);
    const session = { sessionId: 2 ** 53 - 1, sequence: 12, firstUnacknowledged: 5 };
    const kinds = ['command', 'query', 'openSession', 'closeSession', 'watch'] as const;
    const bytes = Uint8Array.of(1, 0, 255);
    for (const kind of kinds) stream.request({ kind, ...session, bytes }, () => {});
    await eventually(() => arrived.length === kinds.length, 'all requests arrive');
    const [first] = arrived;
    check(String(arrived.map(({ kind }) => kind)) === String(kinds), 'requests keep their kind');
    for (const name of ['sessionId', 'sequence', 'firstUnacknowledged'] as const)
      check(first![name] === session[name], name);
    check(String(first!.bytes) === String(bytes), 'the bytes are unchanged');
    checkAll(arrived, ({ term }) => term === leaderTerm, 'requests carry the term');
    stream.close();
  },

  async 'transmits every kind of response'(pair) {
    const { stream, arrived } = await openStream(pair);
    const kinds: ForwardAnswer[] = [
      { type: 'threw', message: 'WRONGTYPE \u00e4' },
      { type: 'notDone', reason: 'not the leader' },
      { type: 'unknown', reason: 'deposed' },
      { type: 'expired', reason: 'session 7 is gone' },
    ];
    const received = kinds.map((_, i) => sendRequest(stream, 'command', i));
    await eventually(() => arrived.length === kinds.length, 'all requests arrive');
    arrived.forEach((request, i) => request.answer(kinds[i]!));
    await eventually(() => received.every(hasResponse), 'all responses arrive');
    check(JSON.stringify(received.flat()) === JSON.stringify(kinds), 'responses are unchanged');
  },

  async 'never responds synchronously'(pair) {
    const { a } = pair;
    const earlyStream = a.forward('b', leaderTerm);
    await openPair(pair);
    for (const stream of [
      earlyStream,
      a.forward('b', leaderTerm),
      a.forward('nobody', leaderTerm),
    ]) {
      const responses = sendRequest(stream, 'command', 1);
      check(responses.length === 0, 'no response arrives inside request');
      await eventually(() => responses.length > 0, 'the response arrives');
      check(typesOf(responses) === 'notDone', 'notDone, since the peer has no request handler');
    }
  },
};

/** Tests the outcome of requests when a stream or a transport closes. */
const streamClosingTests: ContractTests<TransportPair> = {
  async 'reports unknown for requests in flight when a stream closes, and notDone afterwards'(
    pair,
  ) {
    const { arrived, responses } = await closeWithRequestInFlight(pair, (stream) => {
      stream.close();
      stream.close();
    });
    await closeTransport(pair.b);
    check(responses.length === 1, 'a late response is dropped');
    check(arrived.length === 1, 'the later request is not delivered');
  },

  'calls whenGone after the stream closes': (pair) => testWhenGone('stream', pair),

  'calls whenGone after the sender closes': (pair) => testWhenGone('a', pair),

  'calls whenGone after the receiver closes': (pair) => testWhenGone('b', pair),

  'reports unknown for requests in flight when a closes': async (pair) => {
    await closeWithRequestInFlight(pair, () => closeTransport(pair.a));
  },

  'reports unknown for requests in flight when b closes': async (pair) => {
    await closeWithRequestInFlight(pair, () => closeTransport(pair.b));
  },

  async 'reports notDone for a request to a server that is down'(pair) {
    await openPair(pair);
    await closeTransport(pair.b);
    const responses = sendRequest(pair.a.forward('b', leaderTerm), 'command', 1);
    await eventually(() => responses.length > 0, 'the response arrives');
    check(typesOf(responses) === 'notDone', 'the response is notDone');
  },

  async 'rejects a stream to a server of another cluster'(pair) {
    await openPair(pair, { b: { clusterId: 'another' } });
    const arrived = collect(pair.b.forwarded$);
    const responses = sendRequest(pair.a.forward('b', leaderTerm), 'command', 1);
    await eventually(() => responses.length > 0, 'the response arrives');
    check(typesOf(responses) === 'notDone' && arrived.length === 0, 'the response is notDone');
  },
};

/** Tests that closing the stream or a transport calls each pending request's `whenGone` once. */
async function testWhenGone(closedPart: 'stream' | 'a' | 'b', pair: TransportPair): Promise<void> {
  const { stream, arrived } = await openStream(pair);
  const notified: number[] = [];
  sendRequest(stream, 'watch', 0);
  const first = sendRequest(stream, 'watch', 1);
  sendRequest(stream, 'watch', 2);
  await eventually(() => arrived.length === 3, 'the requests arrive');
  arrived.forEach((request, index) => request.whenGone(() => notified.push(index)));
  arrived[1]!.answer({ type: 'threw', message: 'answered' });
  await eventually(() => first.length > 0, 'one request gets a response');
  check(notified.length === 0, 'whenGone is not called while the stream is open');
  if (closedPart === 'stream') stream.close();
  else await closeTransport(pair[closedPart]);
  await eventually(() => notified.length > 0, 'whenGone is called');
  arrived[2]!.answer({ type: 'threw', message: 'too late' });
  arrived[0]!.whenGone(() => notified.push(9));
  await eventually(() => notified.includes(9), 'a callback registered later is called too');
  check(String(notified) === '0,2,9', 'whenGone is called once for each pending request');
}

/** Checks that the sender gets responses although `close` ends the stream or a transport. */
async function closeWithRequestInFlight(
  pair: TransportPair,
  close: (stream: ForwardStream) => unknown,
) {
  const { stream, arrived } = await openStream(pair);
  const responses = sendRequest(stream, 'command', 1);
  await eventually(() => arrived.length === 1, 'the request arrives');
  await close(stream);
  await eventually(() => responses.length > 0, 'the response arrives');
  const lateResponses = sendRequest(stream, 'command', 2);
  await eventually(() => lateResponses.length > 0, 'the later request gets a response');
  check(
    typesOf(responses) === 'unknown' && typesOf(lateResponses) === 'notDone',
    'unknown, then notDone',
  );
  arrived[0]!.answer({ type: 'done', index: 1, bytes: Uint8Array.of() });
  return { arrived, responses };
}

async function openStream(pair: TransportPair) {
  await openPair(pair);
  return { arrived: collect(pair.b.forwarded$), stream: pair.a.forward('b', leaderTerm) };
}

/** Sends a request, and returns an array that collects its responses. */
function sendRequest(stream: ForwardStream, kind: Forwarded['kind'], byte: number) {
  const responses: ForwardAnswer[] = [];
  stream.request(sessionlessRequest(kind, Uint8Array.of(byte)), (response) =>
    responses.push(response),
  );
  return responses;
}

function typesOf(responses: readonly ForwardAnswer[]): string {
  return responses.map(({ type }) => type).join();
}

type PairServerId = 'a' | 'b';

function serversOf(pair: TransportPair, ids: readonly PairServerId[]): Record<string, string> {
  return Object.fromEntries(ids.map((id) => [id, pair.options('a').servers[id]!]));
}

/** Returns the peer list to pass to `Transport.reach` for a cluster whose members are `ids`. */
function peerListOf(
  pair: TransportPair,
  ids: readonly PairServerId[],
  changes: Partial<Reach> = {},
): Reach {
  const servers = serversOf(pair, ids);
  return { servers, stores: {}, retired: [], level: 1, founding: '', index: 7, ...changes };
}

function hasRejection(notices: readonly TransportNotice[], pattern: RegExp): boolean {
  return notices.some((notice) => notice.type === 'refused' && pattern.test(notice.reason));
}

/**
 * Performs the join handshake (`meet`) from server `a` to server `b`, and returns its result.
 * Checks that the callback is called once, asynchronously.
 */
async function handshake(pair: TransportPair): Promise<Newcomer | Error> {
  const responses: (Newcomer | Error)[] = [];
  let isInsideMeet = true;
  pair.a.meet!('b', pair.options('b').servers.b!, (error, newcomer) => {
    check(!isInsideMeet, 'meet does not call back synchronously');
    responses.push(error ?? newcomer!);
  });
  isInsideMeet = false;
  await eventually(() => responses.length > 0, 'meet calls back');
  check(responses.length === 1, 'meet calls back once');
  return responses[0]!;
}

/**
 * Tests of the optional methods that membership changes need: `reach` and `meet` (the handshake
 * with a joining server). A transport without these methods passes the tests, but the cluster's
 * members cannot change once that transport is open.
 */
const reachTests: ContractTests<TransportPair> = {
  async 'connects to a server as soon as the log lists it'(pair) {
    if (pair.a.reach === undefined) return;
    await openPair(pair, { a: { servers: serversOf(pair, ['a']) } });
    pair.a.reach(peerListOf(pair, ['a', 'b']));
    await awaitConnection(pair.a, 'a', pair.b, 'b');
    await awaitConnection(pair.b, 'b', pair.a, 'a');
  },

  async 'keeps its connections to the remaining members'(pair) {
    if (pair.a.reach === undefined) return;
    const { a, b } = pair;
    await openPair(pair);
    await awaitConnection(a, 'a', b, 'b');
    const arrived = collect(b.messages$);
    const responses: ForwardAnswer[] = [];
    b.forwarded$.subscribe((request) =>
      request.answer({ type: 'done', index: 1, bytes: request.bytes }),
    );
    const stream = a.forward('b', 1);
    const count = 100;
    for (let term = 1; term <= count; term++) {
      a.send('b', 0, heartbeat('a', term));
      stream.request(sessionlessRequest('command'), (answer) => responses.push(answer));
      a.reach!(peerListOf(pair, ['a', 'b']));
    }
    await eventually(() => responses.length === count, 'all requests get a response');
    stream.close();
    checkAll(responses, ({ type }) => type === 'done', 'all requests are done');
    await eventually(() => arrived.length === count, 'all messages arrive');
  },

  async 'disconnects from a removed server and notifies it'(pair) {
    if (pair.a.reach === undefined) return;
    const { a, b } = pair;
    await openPair(pair);
    await awaitConnection(a, 'a', b, 'b');
    await awaitConnection(b, 'b', a, 'a');
    const notices = collect(b.notices$);
    const responses: ForwardAnswer['type'][] = [];
    const requests = collect(b.forwarded$);
    a.forward('b', 1).request(sessionlessRequest('command'), ({ type }) => responses.push(type));
    await eventually(() => requests.length === 1, 'the request arrives');
    const arrived = collect(a.messages$);
    a.reach!(peerListOf(pair, ['a'], { retired: ['b'] }));
    await eventually(() => {
      b.send('a', 0, heartbeat('b', 1));
      return notices.some(({ type }) => type === 'removed');
    }, 'b is notified of its removal');
    await eventually(() => responses.length > 0, 'the request gets a response');
    check(String(responses) === 'unknown', `the request is unknown, not ${String(responses)}`);
    check(arrived.length === 0, 'nothing arrives from b');
  },

  async 'rejects a known peer whose store differs from the one in the log'(pair) {
    if (pair.a.reach === undefined) return;
    await openPair(pair);
    await awaitConnection(pair.b, 'b', pair.a, 'a');
    const notices = collect(pair.a.notices$);
    pair.a.reach(peerListOf(pair, ['a', 'b'], { stores: { b: 'the store of the log' } }));
    await eventually(() => {
      pair.b.send('a', 0, heartbeat('b', 1));
      return hasRejection(notices, /store/u);
    }, 'b is rejected');
  },

  async 'rejects a server whose feature level is too low for the log'(pair) {
    if (pair.a.reach === undefined) return;
    await openPair(pair);
    const notices = collect(pair.a.notices$);
    pair.a.reach(peerListOf(pair, ['a', 'b'], { level: 1_000 }));
    await eventually(() => {
      pair.b.send('a', 0, heartbeat('b', 1));
      return hasRejection(notices, /upgrade/u);
    }, 'b is rejected');
  },

  async 'accepts and responds to a server whose log is ahead'(pair) {
    if (pair.a.reach === undefined || pair.b.reach === undefined) return;
    await openPair(pair);
    pair.a.reach(peerListOf(pair, ['a'], { index: 7 }));
    pair.b.reach(peerListOf(pair, ['a', 'b'], { index: 8 }));
    await awaitConnection(pair.b, 'b', pair.a, 'a');
    await awaitConnection(pair.a, 'a', pair.b, 'b');
  },
};

const joiningTests: ContractTests<TransportPair> = {
  async 'completes a handshake with a server that has not joined yet'(pair) {
    if (pair.a.meet === undefined) return;
    const joiningOptions = { servers: serversOf(pair, ['b']), isNewcomer: true };
    await openPair(pair, { a: { servers: serversOf(pair, ['a']) }, b: joiningOptions });
    const notices = [collect(pair.a.notices$), collect(pair.b.notices$)];
    const peer = await handshake(pair);
    if (peer instanceof Error) return check(false, `the handshake succeeds: ${peer.message}`);
    check(peer.storeId === pair.options('b').storeId, 'b reports its store id');
    check(peer.featureLevel > 0, 'b reports its feature level');
    check(notices.flat().length === 0, 'neither side emits a notice');
  },

  async 'reports in one line why a handshake failed'(pair) {
    if (pair.a.meet === undefined) return;
    await openPair(pair, { b: { clusterId: 'another' } });
    const otherClusterResult = await handshake(pair);
    const mentionsCluster =
      otherClusterResult instanceof Error && /cluster/u.test(otherClusterResult.message);
    check(mentionsCluster, 'the error names the cluster');
    await closeTransport(pair.b);
    const closedPeerResult = await handshake(pair);
    check(
      closedPeerResult instanceof Error && /answer/u.test(closedPeerResult.message),
      'the error says "answer"',
    );
    check(!`${otherClusterResult}${closedPeerResult}`.includes('\n'), 'a reason is one line');
  },

  async 'exchanges messages with a joining server'(pair) {
    if (pair.a.reach === undefined) return;
    const joiningOptions = { servers: serversOf(pair, ['b']), isNewcomer: true };
    await openPair(pair, { a: { servers: serversOf(pair, ['a']) }, b: joiningOptions });
    pair.a.reach(peerListOf(pair, ['a', 'b']));
    await awaitConnection(pair.a, 'a', pair.b, 'b');
    await awaitConnection(pair.b, 'b', pair.a, 'a');
  },
};

const messageTests: ContractTests<TransportPair> = {
  async 'delivers a message as it was sent'(pair) {
    await openPair(pair);
    const { a, b } = pair;
    await awaitConnection(a, 'a', b, 'b');
    const arrived = collect(b.messages$);
    const sent: Message = { ...heartbeat('a', 7), entries: [entryOf(41), entryOf(42)] };
    a.send('b', 0, sent);
    await eventually(() => arrived.length > 0, 'the message arrives');
    const toJson = (m: Message) =>
      JSON.stringify({ ...m, atMs: 0 }, (_, v) => (v instanceof Uint8Array ? [...v] : v));
    const fieldsOf = (m: Message) =>
      toJson(m)
        .split(/(?=[,{}])/)
        .sort();
    const received = arrived[0]!;
    check(
      String(fieldsOf(received)) === String(fieldsOf(sent)),
      `it arrived as ${toJson(received)}`,
    );
  },

  async 'preserves message order on a lossless link'(pair) {
    await openPair(pair);
    await awaitConnection(pair.a, 'a', pair.b, 'b');
    const arrived = collect(pair.b.messages$);
    const count = 1_000;
    for (let term = 1; term <= count; term++) pair.a.send('b', 0, heartbeat('a', term));
    await eventually(() => arrived.length === count, 'all messages arrive');
    checkAll(arrived, (message, i) => message.term === i + 1, 'messages arrive in order');
  },

  async 'delivers nothing inside the call that sends'(pair) {
    await openPair(pair);
    let isSending = false;
    let arrivalsDuringSend = 0;
    let arrivedAtA = 0;
    const send = (from: Transport, fromId: string, toId: string) => {
      isSending = true;
      from.send(toId, 0, heartbeat(fromId, 1));
      isSending = false;
    };
    pair.b.messages$.subscribe(() => {
      if (isSending) arrivalsDuringSend++;
      send(pair.b, 'b', 'a');
    });
    pair.a.messages$.subscribe(() => {
      if (isSending) arrivalsDuringSend++;
      arrivedAtA++;
    });
    await eventually(() => {
      send(pair.a, 'a', 'b');
      return arrivedAtA > 0;
    }, 'messages arrive both ways');
    check(arrivalsDuringSend === 0, 'nothing arrives inside send');
  },

  async 'silently drops messages to unknown or closed servers, and serves the others'(pair) {
    await openPair(pair);
    const { a, b } = pair;
    for (const to of ['nobody', 'a', '__proto__']) a.send(to, 0, heartbeat('a', 1));
    await awaitConnection(a, 'a', b, 'b');
    await closeTransport(b);
    for (let i = 0; i < 10; i++) a.send('b', 0, heartbeat('a', i + 1));
    await closeTransport(a);
    a.send('b', 0, heartbeat('a', 1));
  },

  async 'does not throw when used before it is open'({ a }) {
    a.send('b', 0, heartbeat('a', 1));
    a.forward('b', 1).close();
  },

  async 'delivers nothing that is for another group'(pair) {
    await openPair(pair);
    const { a, b } = pair;
    await awaitConnection(a, 'a', b, 'b');
    const arrived = collect(b.messages$);
    a.send('b', 1, heartbeat('a', 1_000));
    a.send('b', 0, heartbeat('a', 1_001));
    await eventually(() => arrived.length > 0, 'the message for group 0 arrives');
    check(arrived.length === 1 && arrived[0]!.term === 1_001, 'only that one');
  },
};

const closingTests: ContractTests<TransportPair> = {
  async 'delivers nothing after close has completed'(pair) {
    await openPair(pair);
    const { a, b } = pair;
    await awaitConnection(b, 'b', a, 'a');
    const arrived = collect(a.messages$);
    const notices = collect(a.notices$);
    b.send('a', 0, heartbeat('b', 1));
    await closeTransport(a);
    const [messagesBefore, noticesBefore] = [arrived.length, notices.length];
    for (let i = 0; i < 10; i++) {
      b.send('a', 0, heartbeat('b', 2));
      await sleepOneMs();
    }
    await closeTransport(b);
    check(arrived.length === messagesBefore, 'no message arrives');
    check(notices.length === noticesBefore, 'no notice arrives');
  },

  async 'may be closed twice, and calls each callback once'(pair) {
    await openPair(pair);
    let callbackCount = 0;
    pair.a.close(() => callbackCount++);
    pair.a.close(() => callbackCount++);
    await eventually(() => callbackCount >= 2, 'both callbacks are called');
    await closeTransport(pair.a);
    check(callbackCount === 2, 'each callback is called once');
  },

  async 'may be closed before or during open'(pair) {
    await closeTransport(pair.b);
    let openCallbackCount = 0;
    pair.a.open(pair.options('a'), () => openCallbackCount++);
    await closeTransport(pair.a);
    check(openCallbackCount === 1, 'open has called back');
  },
};

const handshakeTests: ContractTests<TransportPair> = {
  async 'reports the store id of a peer on first contact'(pair) {
    const storeId = pair.options('b').storeId;
    const [noticesOfA, noticesOfB] = [collect(pair.a.notices$), collect(pair.b.notices$)];
    await openPair(pair, { a: { knownStores: { b: storeId } } });
    await awaitConnection(pair.a, 'a', pair.b, 'b');
    await awaitConnection(pair.b, 'b', pair.a, 'a');
    await eventually(() => noticesOfB.some((notice) => notice.type === 'metStore'), 'b meets a');
    const storeNotices = (notices: TransportNotice[]) =>
      notices.filter((n) => n.type === 'metStore');
    const notice = { type: 'metStore', serverId: 'a', storeId: pair.options('a').storeId };
    const expected = JSON.stringify([notice]);
    check(JSON.stringify(storeNotices(noticesOfB)) === expected, 'b is notified of a once');
    check(storeNotices(noticesOfA).length === 0, 'a is not notified, since it already knew b');
  },

  async 'rejects a server of another cluster'(pair) {
    await testRejection(pair, { b: { clusterId: 'another' } }, /cluster/);
  },

  async 'rejects a known server with a different store'(pair) {
    await testRejection(pair, { a: { knownStores: { b: 'the store before' } } }, /store/);
  },
};

/**
 * Tests that the handshake fails when the pair is opened with `overrides`. Although both sides keep
 * sending, no message may arrive, and one side must report the `expected` reason.
 */
async function testRejection(
  pair: TransportPair,
  overrides: Parameters<typeof openPair>[1],
  expected: RegExp,
): Promise<void> {
  const { a, b } = pair;
  const reasons: string[] = [];
  let deliveredCount = 0;
  for (const transport of [a, b]) {
    transport.messages$.subscribe(() => deliveredCount++);
    transport.notices$.subscribe((notice) => {
      if (notice.type === 'refused') reasons.push(notice.reason);
    });
  }
  await openPair(pair, overrides);
  await eventually(() => {
    a.send('b', 0, heartbeat('a', 1));
    b.send('a', 0, heartbeat('b', 1));
    check(deliveredCount === 0, 'nothing gets through');
    return reasons.some((reason) => expected.test(reason));
  }, `a notice that matches ${expected}`);
  check(deliveredCount === 0, 'nothing gets through');
  checkAll(reasons, (reason) => !reason.includes('\n'), 'a reason is one line');
}

function entryOf(index: number) {
  const bytes = Uint8Array.of(index, 0, 255);
  const session = { sessionId: 3, sequence: 2, firstUnacknowledged: 1 };
  const stampMs = 1_700_000_000_000;
  return { index, term: 7, kind: 'command', stampMs, ...session, bytes } as const;
}

/**
 * Registers one test with `runner` for each guarantee of a {@link Transport}. Every test runs on a
 * fresh pair from `make`.
 *
 * @example
 * ```ts
 * import { describe, it } from 'node:test';
 * import { type TransportPair, transportContract } from 'raftchart/testing';
 *
 * // Registers the tests of a transport. `make` returns two ends that are not open yet.
 * export function testTransport(make: () => Promise<TransportPair>) {
 *   describe('my transport', () => transportContract(make, { describe, it }));
 * }
 * ```
 */
export function transportContract(make: () => Promise<TransportPair>, runner: Runner): void {
  const groups = {
    messages: messageTests,
    closing: closingTests,
    handshake: handshakeTests,
    'forwarded requests': responseTests,
    'closing with requests in flight': streamClosingTests,
    'membership changes': reachTests,
    'joining servers': joiningTests,
  };
  registerTests(runner, { make, end: (pair) => pair.close() }, groups);
}
