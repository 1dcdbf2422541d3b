/**
 * Contract tests for the optional methods that membership changes need: `reach` and `meet` (the
 * handshake with a joining server). A transport without them passes these tests, but its members
 * are limited to the servers that it was opened with.
 */
import type {
  ForwardAnswer,
  Newcomer,
  Reach,
  TransportNotice,
} from '../../actors/transport/transport.js';
import { check, checkAll } from './contractHelpers.js';
import type { ContractTests } from './runner.js';
import {
  awaitConnection,
  collect,
  eventually,
  heartbeat,
  openPair,
  sessionlessRequest,
  type TransportPair,
} from './transportPair.js';

type Id = 'a' | 'b';

/** Returns the addresses of the servers `ids`. */
function serversOf(pair: TransportPair, ids: readonly Id[]): Record<string, string> {
  return Object.fromEntries(ids.map((id) => [id, pair.options('a').servers[id]!]));
}

/** Returns the argument of `reach` for a log whose members are `ids`. */
function reachOf(pair: TransportPair, ids: readonly Id[], changes: Partial<Reach> = {}): Reach {
  const servers = serversOf(pair, ids);
  return { servers, stores: {}, retired: [], level: 1, founding: '', index: 7, ...changes };
}

function hasRejection(notices: readonly TransportNotice[], pattern: RegExp): boolean {
  return notices.some((notice) => notice.type === 'refused' && pattern.test(notice.reason));
}

/** Calls `meet`, checks that it calls back once and asynchronously, and returns the result. */
async function handshake(pair: TransportPair): Promise<Newcomer | Error> {
  const responses: (Newcomer | Error)[] = [];
  let isInside = true;
  pair.a.meet!('b', pair.options('b').servers.b!, (error, newcomer) => {
    check(!isInside, 'meet does not call back synchronously');
    responses.push(error ?? newcomer!);
  });
  isInside = false;
  await eventually(() => responses.length > 0, 'meet calls back');
  check(responses.length === 1, 'meet calls back once');
  return responses[0]!;
}

export const reachTests: ContractTests<TransportPair> = {
  async 'connects to a server as soon as the log lists it'(pair) {
    if (pair.a.reach === undefined) return;
    await openPair(pair, { a: { servers: serversOf(pair, ['a']) } });
    pair.a.reach(reachOf(pair, ['a', 'b']));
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
      a.reach!(reachOf(pair, ['a', 'b']));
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
    let requestCount = 0;
    b.forwarded$.subscribe(() => requestCount++);
    a.forward('b', 1).request(sessionlessRequest('command'), ({ type }) => responses.push(type));
    await eventually(() => requestCount === 1, 'the request arrives');
    let arrived = 0;
    a.messages$.subscribe(() => arrived++);
    a.reach!(reachOf(pair, ['a'], { retired: ['b'] }));
    await eventually(() => {
      b.send('a', 0, heartbeat('b', 1));
      return notices.some(({ type }) => type === 'removed');
    }, 'b is notified of its removal');
    await eventually(() => responses.length > 0, 'the request gets a response');
    check(String(responses) === 'unknown', `the request is unknown, not ${String(responses)}`);
    check(arrived === 0, 'nothing arrives from b');
  },

  async 'rejects a known peer whose store differs from the one in the log'(pair) {
    if (pair.a.reach === undefined) return;
    await openPair(pair);
    await awaitConnection(pair.b, 'b', pair.a, 'a');
    const notices = collect(pair.a.notices$);
    pair.a.reach(reachOf(pair, ['a', 'b'], { stores: { b: 'the store of the log' } }));
    await eventually(() => {
      pair.b.send('a', 0, heartbeat('b', 1));
      return hasRejection(notices, /store/u);
    }, 'b is rejected');
  },

  async 'rejects a server whose feature level is too low for the log'(pair) {
    if (pair.a.reach === undefined) return;
    await openPair(pair);
    const notices = collect(pair.a.notices$);
    pair.a.reach(reachOf(pair, ['a', 'b'], { level: 1_000 }));
    await eventually(() => {
      pair.b.send('a', 0, heartbeat('b', 1));
      return hasRejection(notices, /upgrade/u);
    }, 'b is rejected');
  },

  async 'accepts and responds to a server whose log is ahead'(pair) {
    if (pair.a.reach === undefined || pair.b.reach === undefined) return;
    await openPair(pair);
    pair.a.reach(reachOf(pair, ['a'], { index: 7 }));
    pair.b.reach(reachOf(pair, ['a', 'b'], { index: 8 }));
    await awaitConnection(pair.b, 'b', pair.a, 'a');
    await awaitConnection(pair.a, 'a', pair.b, 'b');
  },
};

export const joiningTests: ContractTests<TransportPair> = {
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
    const foreign = await handshake(pair);
    check(
      foreign instanceof Error && /cluster/u.test(foreign.message),
      'the error names the cluster',
    );
    await new Promise<void>((resolve) => pair.b.close(resolve));
    const absent = await handshake(pair);
    check(absent instanceof Error && /answer/u.test(absent.message), 'the error says "answer"');
    check(!`${foreign}${absent}`.includes('\n'), 'a reason is one line');
  },

  async 'exchanges messages with a joining server'(pair) {
    if (pair.a.reach === undefined) return;
    const joiningOptions = { servers: serversOf(pair, ['b']), isNewcomer: true };
    await openPair(pair, { a: { servers: serversOf(pair, ['a']) }, b: joiningOptions });
    pair.a.reach(reachOf(pair, ['a', 'b']));
    await awaitConnection(pair.a, 'a', pair.b, 'b');
    await awaitConnection(pair.b, 'b', pair.a, 'a');
  },
};
