/** Pub/sub from the bytes of a connection to the feed and back, with two processes and one log. */
import { describe, expect, it } from 'vitest';
import { ManualClock } from '../../../testSupport/manualClock.js';
import { slow } from '../../../testSupport/sampling.js';
import {
  type GroupStateMachine,
  groupStateMachine,
} from '../../platform/host/group/groupStateMachine.js';
import type { CommandPort, OnOutcome } from '../../platform/redis/commandPort.js';
import type { Reply } from '../../platform/redis/protocol/reply.js';
import { workMeter } from '../../platform/redis/protocol/workMeter.js';
import { PubSub } from '../redis/pubSub/pubSub.js';
import type { StoreEvent } from '../store/commands/storeEvent.js';
import { shardableKvStateMachine } from '../store/kvStore.js';
import {
  decodePollResult,
  encodePoll,
  endOfEntry,
  type FeedItem,
  gapReply,
} from '../store/messagePoll.js';
import { type TestClient, testFrontEnd } from '../testSupport/testClient.fixture.js';
import { EntryLimiter } from './entryLimiter.js';
import { messageFeedHooks } from './messageFeed.js';

function setUp(featureLevel = 4) {
  const clock = new ManualClock();
  const store = shardableKvStateMachine();
  const server = { lastApplied: 0, isLeader: false, read: () => {} };
  const limiter = new EntryLimiter({ store });
  const machine = groupStateMachine(
    store as unknown as GroupStateMachine,
    [messageFeedHooks({ store, clock, server: () => server })],
    undefined,
    limiter,
  );
  const execute = (command: Uint8Array, done: OnOutcome) =>
    clock.defer(() => {
      const index = ++server.lastApplied;
      const limited = featureLevel < 5 ? undefined : limiter.withLimits(command);
      const entry = { index, term: 1, at: clock.wallMs(), random: () => 0 };
      const value = machine.apply(limited ?? command, { ...entry, featureLevel: limited ? 5 : 4 });
      done({ type: 'done', index, value });
    });
  let processCount = 0;
  function startProcess() {
    const link = { isUp: true };
    const overLink = (run: () => void, done: OnOutcome) =>
      link.isUp ? run() : clock.defer(() => done({ type: 'notDone', reason: 'cut off' }));
    const port: CommandPort = { execute, query: execute, status: () => ({}), wallMs: () => 0 };
    const { frontEnd, connect, notices } = testFrontEnd(port, {
      limits: { subscriberBytesMax: 10_000 },
    });
    const seed = ++processCount / 10;
    const pubSub = new PubSub({
      clock,
      random: () => seed,
      report: (line) => notices.push(line),
      groupLogs: {
        names: () => ['main'],
        execute: (_, command, done) => overLink(() => execute(command, done), done),
        watch: (_, query, done) =>
          overLink(
            () => machine.watch!(query, (value) => done({ type: 'done', index: 0, value })),
            done,
          ),
      },
    });
    Object.assign(frontEnd.service, { pubSub });
    return { connect, notices, link };
  }
  /** Returns what a client has received after 100 ms, with spaces for the line ends and lengths. */
  const read = (client: TestClient, before = '') => {
    clock.advance(100);
    return (before + client.tick()).replaceAll(/\r\n(?:\$\d+\r\n)?/gu, ' ').trim();
  };
  const send = (client: TestClient, ...words: readonly string[]) =>
    read(client, client.send(...words));
  const [near, far] = [startProcess(), startProcess()];
  return { clock, machine, server, read, send, near, far, publisher: near.connect() };
}

describe('a subscriber', () => {
  it('gets the messages of its channels and patterns from another process', () => {
    const { send, read, far, publisher } = setUp();
    const client = far.connect();
    expect(send(client, 'SUBSCRIBE', 'a', 'b')).toBe('*3 subscribe a :1 *3 subscribe b :2');
    expect(send(client, 'PSUBSCRIBE', 'a*')).toBe('*3 psubscribe a* :3');
    expect(send(client, 'SSUBSCRIBE', 'a')).toBe('*3 ssubscribe a :1');
    expect(send(publisher, 'PUBLISH', 'a', '\xff')).toBe(':2');
    expect(send(publisher, 'SPUBLISH', 'a', 'x')).toBe(':1');
    expect(read(client)).toBe('*3 message a \xff *4 pmessage a* a \xff *3 smessage a x');
    expect(send(publisher, 'PUBSUB', 'NUMSUB', 'a', 'c')).toBe('*4 a :1 c :0');
    expect(send(publisher, 'PUBSUB', 'CHANNELS', 'b*')).toBe('*1 b');
    expect(send(publisher, 'PUBSUB', 'NUMPAT')).toBe(':1');
    expect(send(client, 'UNSUBSCRIBE')).toBe('*3 unsubscribe a :2 *3 unsubscribe b :1');
    expect(send(publisher, 'PUBLISH', 'b', 'x')).toBe(':0');
  });

  // An entry of level 4 keeps the count that it had when it was written.
  it.each([
    [5, 0],
    [4, 1],
  ])('gets no message that differs from its pattern in case, at level %i', (level, extraCount) => {
    const { send, read, far, publisher } = setUp(level);
    const client = far.connect();
    send(client, 'PSUBSCRIBE', 'app:*');
    send(client, 'SUBSCRIBE', 'APP:known');
    expect(send(publisher, 'PUBLISH', 'APP:secret', 'x')).toBe(`:${extraCount}`);
    expect(send(publisher, 'PUBLISH', 'APP:known', 'y')).toBe(`:${1 + extraCount}`);
    expect(read(client)).toBe('*3 message APP:known y');
  });

  it('gets its messages in order while slow patterns are matched in slices', slow, () => {
    const { clock, server, send, read, far, publisher } = setUp(5);
    const [client, busy] = [far.connect(), far.connect()];
    const channel = 'a'.repeat(4_000);
    send(busy, 'PSUBSCRIBE', ...Array.from({ length: 4 }, (_, i) => `*${'?'.repeat(999)}b${i}*`));
    send(client, 'PSUBSCRIBE', 'a*');
    let stepsMax = 0;
    for (const command of [
      ['PUBLISH', channel, '1'],
      ['PUBLISH', 'a', '2'],
    ]) {
      publisher.send(...command);
      for (let tick = 0; tick < 12; tick++) {
        const [stepsBefore, { lastApplied }] = [workMeter.steps, server];
        clock.turn();
        publisher.tick();
        // This fixture applies an entry without slicing it.
        if (server.lastApplied === lastApplied)
          stepsMax = Math.max(stepsMax, workMeter.steps - stepsBefore);
      }
    }
    expect(stepsMax).toBeGreaterThan(100_000);
    expect(stepsMax).toBeLessThan(1_200_000);
    expect(read(client)).toBe(`*4 pmessage a* ${channel} 1 *4 pmessage a* a 2`);
  });

  it('may send only a few commands in RESP2, and any in RESP3', () => {
    const { send, near } = setUp();
    const client = near.connect();
    send(client, 'SUBSCRIBE', 'a');
    expect(send(client, 'GET', 'k')).toContain("ERR Can't execute 'get'");
    expect(send(client, 'PING', 'x')).toBe('*2 pong x');
    expect(send(client, 'RESET')).toBe('+RESET');
    send(client, 'HELLO', '3');
    expect(send(client, 'SUBSCRIBE', 'a')).toBe('>3 subscribe a :1');
    expect(send(client, 'PUBLISH', 'a', 'x')).toBe(':1 >3 message a x');
  });

  it('gets the messages of transactions and scripts, unless the script is rolled back', () => {
    const { send, read, far, publisher } = setUp();
    const client = far.connect();
    const publish = "redis.call('PUBLISH', 'a', ARGV[1])";
    send(client, 'SUBSCRIBE', 'a');
    send(publisher, 'MULTI');
    send(publisher, 'PUBLISH', 'a', '1');
    send(publisher, 'EVAL', `${publish} string.rep('x', 2^30)`, '0', 'lost');
    send(publisher, 'EVAL', `return ${publish}`, '0', '2');
    expect(send(publisher, 'EXEC')).toMatch(/^\*3 :1 -ERR .* :1$/u);
    expect(read(client)).toBe('*3 message a 1 *3 message a 2');
  });

  it('is closed when it reads too slowly, and then no longer counts', () => {
    const { send, read, far, publisher } = setUp();
    const client = far.connect();
    send(client, 'SUBSCRIBE', 'a');
    client.isStalled = true;
    for (let i = 0; i < 5; i++) read(client, send(publisher, 'PUBLISH', 'a', 'x'.repeat(4_000)));
    expect(client.isKilled).toBe(true);
    expect(send(publisher, 'PUBLISH', 'a', 'x')).toBe(':0');
  });
});

describe('a pending poll', () => {
  it('reports a gap as soon as a snapshot has replaced the entries that it waits for', () => {
    const { clock, machine, server } = setUp();
    const replies: Reply[] = [];
    machine.watch!(encodePoll({ id: 'p', after: endOfEntry(0) }), (reply) => replies.push(reply));
    machine.restore([...machine.snapshot()]);
    server.lastApplied = 9;
    clock.advance(0);
    expect(replies).toEqual([gapReply]);
  });

  it('gets the rest of an entry from a server that had not applied that entry', () => {
    const clock = new ManualClock();
    let emit!: (event: StoreEvent) => void;
    const hooks = messageFeedHooks({
      clock,
      store: { whenEmitted: (listener) => void (emit = listener) },
      server: () => ({ lastApplied: 0, isLeader: false, read: () => {} }),
    });
    const items: FeedItem[] = [];
    hooks.startWatch!(encodePoll({ id: 'p', after: { index: 1, ordinal: 0 } }), (reply) =>
      items.push(...decodePollResult(reply).items),
    );
    hooks.beforeApply!({ index: 1, term: 1, at: 0, random: () => 0 }, new Uint8Array());
    for (const topic of ['first', 'second'])
      emit({ type: 'published', topic, message: Uint8Array.of(), recipients: ['p'] });
    clock.advance(0);
    expect(items).toMatchObject([{ topic: 'second' }]);
  });
});

describe('a process that is cut off', () => {
  function cutOff() {
    const context = setUp();
    const client = context.far.connect();
    context.send(client, 'SUBSCRIBE', 'a');
    context.far.link.isUp = false;
    // This answers the poll that is in flight.
    context.read(client, context.send(context.publisher, 'PUBLISH', 'a', '0'));
    return { ...context, client };
  }

  it('stops counting, and catches up when it returns', () => {
    const { clock, send, read, far, publisher, client } = cutOff();
    clock.advance(5_000);
    expect(send(publisher, 'PUBLISH', 'a', '1')).toBe(':0');
    far.link.isUp = true;
    expect(read(client)).toBe('*3 message a 1');
    expect(send(publisher, 'PUBLISH', 'a', '2')).toBe(':1');
  });

  it.each(['its registration has expired', 'the server has restored a snapshot'])(
    'closes its subscribers, and accepts new ones, if %s',
    (cause) => {
      const { clock, machine, send, read, far, publisher, client } = cutOff();
      if (cause.endsWith('expired')) clock.advance(31_000);
      send(publisher, 'PUBLISH', 'a', '1');
      if (cause.endsWith('snapshot')) machine.restore([...machine.snapshot()]);
      far.link.isUp = true;
      expect([read(client), client.isKilled]).toEqual(['', true]);
      const next = far.connect();
      send(next, 'SUBSCRIBE', 'a');
      expect(send(publisher, 'PUBLISH', 'a', '2')).toBe(':1');
      expect(read(next)).toBe('*3 message a 2');
    },
  );
});
