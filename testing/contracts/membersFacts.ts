/**
 * Contract tests for the optional methods that membership changes need: `reach` and `meet` (the
 * handshake with a joining server). A transport without them passes these tests, but its members
 * are limited to the servers that it was opened with.
 */
import type {
  ForwardAnswer,
  Newcomer,
  Reach,
  Transport,
  TransportNotice,
} from '../../actors/transport/transport.js';
import type { Message } from '../../machines/messages.js';
import { check } from './check.js';
import type { Facts } from './runner.js';
import {
  asked,
  converse,
  eventually,
  heartbeat,
  openPair,
  type TransportPair,
} from './transportPair.js';

type Id = 'a' | 'b';

/** Returns the addresses of the servers `ids`. */
function serversOf(pair: TransportPair, ids: readonly Id[]): Record<string, string> {
  return Object.fromEntries(ids.map((id) => [id, pair.options('a').servers[id]!]));
}

/** Returns the argument of `reach` for a log whose members are `ids`. */
function logOf(pair: TransportPair, ids: readonly Id[], changes: Partial<Reach> = {}): Reach {
  const servers = serversOf(pair, ids);
  return { servers, stores: {}, retired: [], level: 1, founding: '', index: 7, ...changes };
}

function noticesOf(transport: Transport): TransportNotice[] {
  const notices: TransportNotice[] = [];
  transport.notices$.subscribe((notice) => notices.push(notice));
  return notices;
}

function isRefusal(notices: readonly TransportNotice[], like: RegExp): boolean {
  return notices.some((notice) => notice.type === 'refused' && like.test(notice.reason));
}

/** Calls `meet`, checks that it calls back once and asynchronously, and returns the result. */
async function meeting(pair: TransportPair): Promise<Newcomer | Error> {
  const answers: (Newcomer | Error)[] = [];
  let isInside = true;
  pair.a.meet!('b', pair.options('b').servers.b!, (error, newcomer) => {
    check(!isInside, 'meet does not call back synchronously');
    answers.push(error ?? newcomer!);
  });
  isInside = false;
  await eventually(() => answers.length > 0, 'meet calls back');
  check(answers.length === 1, 'meet calls back once');
  return answers[0]!;
}

export const reachFacts: Facts<TransportPair> = {
  async 'connects to a server as soon as the log lists it'(pair) {
    if (pair.a.reach === undefined) return;
    await openPair(pair, { a: { servers: serversOf(pair, ['a']) } });
    pair.a.reach(logOf(pair, ['a', 'b']));
    await converse(pair.a, 'a', pair.b, 'b');
    await converse(pair.b, 'b', pair.a, 'a');
  },

  async 'keeps its connections to the remaining members'(pair) {
    if (pair.a.reach === undefined) return;
    const { a, b } = pair;
    await openPair(pair);
    await converse(a, 'a', b, 'b');
    const arrived: Message[] = [];
    b.messages$.subscribe((message) => arrived.push(message));
    const answers: ForwardAnswer[] = [];
    b.forwarded$.subscribe((request) =>
      request.answer({ type: 'done', index: 1, bytes: request.bytes }),
    );
    const stream = a.forward('b', 1);
    const count = 100;
    for (let term = 1; term <= count; term++) {
      a.send('b', 0, heartbeat('a', term));
      stream.request(asked('command'), (answer) => answers.push(answer));
      a.reach!(logOf(pair, ['a', 'b']));
    }
    await eventually(() => answers.length === count, 'all requests get a response');
    stream.close();
    check(
      answers.every(({ type }) => type === 'done'),
      'all requests are done',
    );
    await eventually(() => arrived.length === count, 'all messages arrive');
  },

  async 'disconnects from a removed server and notifies it'(pair) {
    if (pair.a.reach === undefined) return;
    const { a, b } = pair;
    await openPair(pair);
    await converse(a, 'a', b, 'b');
    await converse(b, 'b', a, 'a');
    const notices = noticesOf(b);
    const answers: ForwardAnswer['type'][] = [];
    let asking = 0;
    b.forwarded$.subscribe(() => asking++);
    a.forward('b', 1).request(asked('command'), ({ type }) => answers.push(type));
    await eventually(() => asking === 1, 'the request arrives');
    let arrived = 0;
    a.messages$.subscribe(() => arrived++);
    a.reach!(logOf(pair, ['a'], { retired: ['b'] }));
    await eventually(() => {
      b.send('a', 0, heartbeat('b', 1));
      return notices.some(({ type }) => type === 'removed');
    }, 'b is notified of its removal');
    await eventually(() => answers.length > 0, 'the request gets a response');
    check(String(answers) === 'unknown', `the request is unknown, not ${String(answers)}`);
    check(arrived === 0, 'nothing arrives from b');
  },

  async 'rejects a known peer whose store differs from the one in the log'(pair) {
    if (pair.a.reach === undefined) return;
    await openPair(pair);
    await converse(pair.b, 'b', pair.a, 'a');
    const notices = noticesOf(pair.a);
    pair.a.reach(logOf(pair, ['a', 'b'], { stores: { b: 'the store of the log' } }));
    await eventually(() => {
      pair.b.send('a', 0, heartbeat('b', 1));
      return isRefusal(notices, /store/u);
    }, 'b is rejected');
  },

  async 'rejects a server whose feature level is too low for the log'(pair) {
    if (pair.a.reach === undefined) return;
    await openPair(pair);
    const notices = noticesOf(pair.a);
    pair.a.reach(logOf(pair, ['a', 'b'], { level: 1_000 }));
    await eventually(() => {
      pair.b.send('a', 0, heartbeat('b', 1));
      return isRefusal(notices, /upgrade/u);
    }, 'b is rejected');
  },

  async 'accepts and responds to a server whose log is ahead'(pair) {
    if (pair.a.reach === undefined || pair.b.reach === undefined) return;
    await openPair(pair);
    pair.a.reach(logOf(pair, ['a'], { index: 7 }));
    pair.b.reach(logOf(pair, ['a', 'b'], { index: 8 }));
    await converse(pair.b, 'b', pair.a, 'a');
    await converse(pair.a, 'a', pair.b, 'b');
  },
};

export const newcomerFacts: Facts<TransportPair> = {
  async 'completes a handshake with a server that has not joined yet'(pair) {
    if (pair.a.meet === undefined) return;
    const alone = { servers: serversOf(pair, ['b']), isNewcomer: true };
    await openPair(pair, { a: { servers: serversOf(pair, ['a']) }, b: alone });
    const notices = [noticesOf(pair.a), noticesOf(pair.b)];
    const met = await meeting(pair);
    if (met instanceof Error) return check(false, `the handshake succeeds: ${met.message}`);
    check(met.storeId === pair.options('b').storeId, 'b reports its store id');
    check(met.featureLevel > 0, 'b reports its feature level');
    check(notices.flat().length === 0, 'neither side emits a notice');
  },

  async 'reports in one line why a handshake failed'(pair) {
    if (pair.a.meet === undefined) return;
    await openPair(pair, { b: { clusterId: 'another' } });
    const foreign = await meeting(pair);
    check(
      foreign instanceof Error && /cluster/u.test(foreign.message),
      'the error names the cluster',
    );
    await new Promise<void>((resolve) => pair.b.close(resolve));
    const absent = await meeting(pair);
    check(absent instanceof Error && /answer/u.test(absent.message), 'the error says "answer"');
    check(!`${foreign}${absent}`.includes('\n'), 'a reason is one line');
  },

  async 'exchanges messages with a joining server'(pair) {
    if (pair.a.reach === undefined) return;
    const alone = { servers: serversOf(pair, ['b']), isNewcomer: true };
    await openPair(pair, { a: { servers: serversOf(pair, ['a']) }, b: alone });
    pair.a.reach(logOf(pair, ['a', 'b']));
    await converse(pair.a, 'a', pair.b, 'b');
    await converse(pair.b, 'b', pair.a, 'a');
  },
};
