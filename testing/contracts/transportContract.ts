/** The contract suite for `Transport` implementations, built-in or custom, for any test runner. */
import type { Transport, TransportNotice } from '../../actors/transport/transport.js';
import type { Message } from '../../machines/messages.js';
import { check, checkAll } from './contractHelpers.js';
import { type ContractTests, type Runner, registerTests } from './runner.js';
import { responseTests, streamClosingTests } from './transportForwarding.js';
import { joiningTests, reachTests } from './transportMembership.js';
import {
  awaitConnection,
  closeTransport,
  collect,
  eventually,
  heartbeat,
  openPair,
  sleepOneMs,
  type TransportPair,
} from './transportPair.js';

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
    const fields = (m: Message) =>
      toJson(m)
        .split(/(?=[,{}])/)
        .sort();
    const received = arrived[0]!;
    check(String(fields(received)) === String(fields(sent)), `it arrived as ${toJson(received)}`);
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
    let arrivedInside = 0;
    let arrivedAtA = 0;
    const send = (from: Transport, fromId: string, toId: string) => {
      isSending = true;
      from.send(toId, 0, heartbeat(fromId, 1));
      isSending = false;
    };
    pair.b.messages$.subscribe(() => {
      if (isSending) arrivedInside++;
      send(pair.b, 'b', 'a');
    });
    pair.a.messages$.subscribe(() => {
      if (isSending) arrivedInside++;
      arrivedAtA++;
    });
    await eventually(() => {
      send(pair.a, 'a', 'b');
      return arrivedAtA > 0;
    }, 'messages arrive both ways');
    check(arrivedInside === 0, 'nothing arrives inside send');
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
    let notices = 0;
    a.notices$.subscribe(() => notices++);
    b.send('a', 0, heartbeat('b', 1));
    await closeTransport(a);
    const [messagesBefore, noticesBefore] = [arrived.length, notices];
    for (let i = 0; i < 10; i++) {
      b.send('a', 0, heartbeat('b', 2));
      await sleepOneMs();
    }
    await closeTransport(b);
    check(arrived.length === messagesBefore, 'no message arrives');
    check(notices === noticesBefore, 'no notice arrives');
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
    let opened = 0;
    pair.a.open(pair.options('a'), () => opened++);
    await closeTransport(pair.a);
    check(opened === 1, 'open has called back');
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
    const stores = (notices: TransportNotice[]) => notices.filter((n) => n.type === 'metStore');
    const expected = [{ type: 'metStore', serverId: 'a', storeId: pair.options('a').storeId }];
    check(
      JSON.stringify(stores(noticesOfB)) === JSON.stringify(expected),
      'b is notified of a once',
    );
    check(stores(noticesOfA).length === 0, 'a is not notified, since it already knew b');
  },

  async 'rejects a server of another cluster'(pair) {
    await testRejection(pair, { b: { clusterId: 'another' } }, /cluster/);
  },

  async 'rejects a known server with a different store'(pair) {
    await testRejection(pair, { a: { knownStores: { b: 'the store before' } } }, /store/);
  },
};

/** Both sides keep sending. No message may arrive, and one side must report the reason. */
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
 */
export function transportContract(make: () => Promise<TransportPair>, runner: Runner): void {
  registerTests(
    runner,
    { make, end: (pair) => pair.close() },
    {
      messages: messageTests,
      closing: closingTests,
      handshake: handshakeTests,
      'forwarded requests': responseTests,
      'closing with requests in flight': streamClosingTests,
      'membership changes': reachTests,
      'joining servers': joiningTests,
    },
  );
}
