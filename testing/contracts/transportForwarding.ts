/**
 * Contract tests for request forwarding. A transport must respond to each request exactly once, and
 * may report `unknown` only for a request that might have been executed.
 */
import type { ForwardAnswer, Forwarded, ForwardStream } from '../../actors/transport/transport.js';
import { check, checkAll } from './contractHelpers.js';
import type { ContractTests } from './runner.js';
import {
  closeTransport,
  collect,
  eventually,
  openPair,
  sessionlessRequest,
  type TransportPair,
} from './transportPair.js';

/** The term of every stream in these tests. */
const leaderTerm = 3;

export const responseTests: ContractTests<TransportPair> = {
  async 'responds to every request exactly once, even if responses come out of order'(pair) {
    const { stream, arrived } = await openStream(pair);
    const count = 100;
    const responses: ForwardAnswer[][] = [];
    for (let i = 0; i < count; i++)
      responses.push(sendRequest(stream, i % 2 === 0 ? 'command' : 'query', i));
    await eventually(() => arrived.length === count, 'all requests arrive');
    checkAll(arrived, ({ bytes }, i) => bytes[0] === i, 'requests arrive in order');
    checkAll(
      arrived,
      ({ kind }, i) => kind === (i % 2 === 0 ? 'command' : 'query'),
      'requests keep their kind',
    );
    for (const request of arrived.toReversed()) {
      request.answer({ type: 'done', index: request.bytes[0]!, bytes: request.bytes });
      request.answer({ type: 'threw', message: 'answered twice' });
    }
    await eventually(
      () => responses.every((received) => received.length > 0),
      'all requests get a response',
    );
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
    await eventually(
      () => received.every((responses) => responses.length > 0),
      'all responses arrive',
    );
    check(JSON.stringify(received.flat()) === JSON.stringify(kinds), 'responses are unchanged');
  },

  async 'never responds synchronously'(pair) {
    const { a } = pair;
    const early = a.forward('b', leaderTerm);
    await openPair(pair);
    for (const stream of [early, a.forward('b', leaderTerm), a.forward('nobody', leaderTerm)]) {
      const responses = sendRequest(stream, 'command', 1);
      check(responses.length === 0, 'no response arrives inside request');
      await eventually(() => responses.length > 0, 'the response arrives');
      check(typesOf(responses) === 'notDone', 'notDone, since the peer has no request handler');
    }
  },
};

/** The outcome of requests when a stream or a transport closes. */
export const streamClosingTests: ContractTests<TransportPair> = {
  async 'reports unknown for requests in flight when a stream closes, and notDone afterwards'(
    pair,
  ) {
    const { stream, arrived } = await openStream(pair);
    const before = sendRequest(stream, 'command', 1);
    await eventually(() => arrived.length === 1, 'the request arrives');
    stream.close();
    stream.close();
    await eventually(() => before.length > 0, 'the response arrives');
    const after = sendRequest(stream, 'command', 2);
    await eventually(() => after.length > 0, 'the later request gets a response');
    check(typesOf(before) === 'unknown' && typesOf(after) === 'notDone', 'unknown, then notDone');
    arrived[0]!.answer({ type: 'done', index: 1, bytes: Uint8Array.of() });
    await closeTransport(pair.b);
    check(before.length === 1, 'a late response is dropped');
    check(arrived.length === 1, 'the later request is not delivered');
  },

  'calls whenGone after the stream closes': (pair) => testWhenGone('stream', pair),

  'calls whenGone after the sender closes': (pair) => testWhenGone('a', pair),

  'calls whenGone after the receiver closes': (pair) => testWhenGone('b', pair),

  'reports unknown for requests in flight when a closes': (pair) => testSideCloses('a', pair),

  'reports unknown for requests in flight when b closes': (pair) => testSideCloses('b', pair),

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

/** The receiver's `whenGone` callback runs once for each request that has no response yet. */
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

/** The sender gets a response even if one side closes its transport. */
async function testSideCloses(side: 'a' | 'b', pair: TransportPair): Promise<void> {
  const { stream, arrived } = await openStream(pair);
  const responses = sendRequest(stream, 'command', 1);
  await eventually(() => arrived.length === 1, 'the request arrives');
  await closeTransport(pair[side]);
  await eventually(() => responses.length > 0, 'the response arrives');
  const later = sendRequest(stream, 'command', 2);
  await eventually(() => later.length > 0, 'the later request gets a response');
  check(typesOf(responses) === 'unknown' && typesOf(later) === 'notDone', 'unknown, then notDone');
  arrived[0]!.answer({ type: 'done', index: 1, bytes: Uint8Array.of() });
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
