import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { flushSenders, hasBusySenders } from '../../../actors/client/busySenders.js';
import { RaftError } from '../../../actors/raftError.js';
import { systemClock } from '../../../actors/time/clock.js';
import { eventually } from '../../../testSupport/eventually.js';
import { slow } from '../../../testSupport/sampling.js';
import { ActorSender, type EventBatch } from './actorSender.js';
import { SendQueue } from './sendQueue.js';

const target = { address: 'm/k', connection: {}, clock: systemClock() };

function setUp(check: (batch: EventBatch) => void = () => {}) {
  const [batches, rejected]: [string[], string[]] = [[], []];
  const queue = new ActorSender({
    ...target,
    async execute(batch) {
      check(batch);
      batches.push(batch.events.map((event: any) => event.type).join(''));
      return {};
    },
    onRejected: ({ type }) => void rejected.push(type),
  });
  const idle = () => eventually(() => expect(queue.isIdle).toBe(true));
  return { queue, batches, rejected, idle };
}

it('a closed queue finishes the event in flight, and rejects the others', async () => {
  const { queue, batches, rejected } = setUp();
  for (const type of 'abc') queue.send({ type });
  await new Promise<void>((resolve) => queue.close(new Error('ended'), resolve));
  expect(() => queue.send({ type: 'd' })).toThrow('ended');
  expect([batches, rejected]).toEqual([['a'], ['b', 'c']]);
});

it('a large event is sent alone, in its turn', async () => {
  const { queue, batches, idle } = setUp();
  for (const type of 'abcde')
    queue.send({ type, text: type === 'd' && 'x'.repeat(300_000) } as never);
  await idle();
  expect(batches).toEqual(['a', 'bc', 'd', 'e']);
});

it('a single event that the cluster does not support is rejected', async () => {
  const { queue, rejected } = setUp(() => {
    throw new Error('there is no such duty: send');
  });
  queue.send({ type: 'a' });
  await new Promise(setImmediate);
  expect(rejected).toEqual(['a']);
});

it('a rejected start is reported', async () => {
  const { queue, rejected, idle } = setUp(() => {
    throw new Error('bad input');
  });
  queue.start({});
  await idle();
  expect(rejected).toEqual(['xstate.init']);
});

it.each([
  [2, 9],
  [9, 2],
])('a request has up to %i items, a length of %i, and one trace', async (countMax, lengthMax) => {
  const send = vi.fn().mockResolvedValue(undefined);
  const queue = new SendQueue({ countMax, lengthMax, send, onIdle: () => {} });
  for (const trace of 'aaab') queue.push({ length: 1, trace });
  await queue.drain();
  expect(send.mock.calls.map(([items]) => items.length)).toEqual([2, 1, 1]);
});

it('the input is sent until it has arrived, and no event after the end', async () => {
  const onRejected = vi.fn();
  const execute = vi
    .fn()
    .mockRejectedValueOnce(new Error('lost'))
    .mockResolvedValueOnce({ outcomes: [{ error: 'no', reason: 'threw' }] })
    .mockResolvedValueOnce({ outcomes: [{ handled: true }], snapshot: { status: 'done' } });
  const sender = new ActorSender({ ...target, execute, onRejected });
  const events = ['a', 'b', 'c'].map((type) => ({ type }));
  sender.start(7);
  for (const event of events) sender.send(event);
  events[2]!.type = 'changed';
  await new Promise(setImmediate);
  expect(execute.mock.calls.map(([batch]) => batch)).toEqual([
    { events: [], start: { input: 7 } },
    {
      events: [{ type: 'a' }, { type: 'b' }, { type: 'c' }],
      start: { input: 7 },
      isDivisible: true,
    },
    { events: [{ type: 'b' }, { type: 'c' }], isDivisible: true },
  ]);
  expect(onRejected.mock.calls.slice(1)).toMatchObject([
    [{ type: 'a' }, { reason: 'threw' }],
    [{ type: 'c' }, { reason: 'ended' }],
  ]);
  expect(onRejected.mock.calls[1]![0]).toBe(events[0]);
});

it('only a batch of several events is divisible', async () => {
  const flags: unknown[] = [];
  const { queue } = setUp(({ isDivisible }) => void flags.push(isDivisible));
  for (const type of 'abc') queue.send({ type });
  await new Promise(setImmediate);
  expect(flags).toEqual([undefined, true]);
});

describe('in an outage', () => {
  const overload = new RaftError('RAFT_OVERLOADED', 'notDone', 'busy');
  const [applied, refused] = [{ handled: true }, { error: 'full', reason: 'overloaded' }];
  const never = new Promise(() => {});

  /** Sends an event for each letter. The first goes alone, and the last response lasts. */
  function play(types: string, ...responses: readonly object[]) {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] });
    onTestFinished(() => void vi.useRealTimers());
    const [connection, batches, rejected] = [{}, [] as string[], [] as string[]];
    const sender = new ActorSender({
      ...target,
      connection,
      async execute({ events }) {
        const response = responses[batches.length] ?? responses.at(-1)!;
        batches.push(events.map((event: any) => event.type).join(''));
        if (response instanceof Error) throw response;
        return response;
      },
      onRejected: ({ type }, { code, reason = code, outcome }: any) =>
        void rejected.push(`${type} ${reason} ${outcome}`),
    });
    for (const type of types) sender.send({ type });
    return { sender, connection, batches, rejected };
  }

  it.each([
    ['overload', [overload, overload, {}], ['a', 'a', 'a', 'bcd'], []],
    ['no leader', [new RaftError('RAFT_TIMEOUT', 'notDone', ''), {}], ['a', 'a', 'bcd'], []],
    [
      'doubt',
      [new RaftError('RAFT_TIMEOUT', 'unknown', ''), {}],
      ['a', 'bcd'],
      ['a RAFT_TIMEOUT unknown'],
    ],
    [
      'a stop',
      [new RaftError('RAFT_STOPPED', 'notDone', ''), {}],
      ['a', 'bcd'],
      ['a RAFT_STOPPED notDone'],
    ],
    ['a batch that ends early', [{}, { outcomes: [applied, refused] }, {}], ['a', 'bcd', 'cd'], []],
    [
      'an overtaken event',
      [{}, { outcomes: [refused, applied, refused] }, {}],
      ['a', 'bcd', 'd'],
      ['b overloaded notDone'],
    ],
  ])('only what is safe is repeated after %s', async (_, responses, sent, errors) => {
    const { connection, batches, rejected } = play('abcd', ...responses);
    await vi.runAllTimersAsync();
    expect([batches, rejected, hasBusySenders(connection)]).toEqual([sent, errors, false]);
  });

  it('the retries end after nine minutes, and each later event still gets an attempt', async () => {
    const { batches, rejected } = play('ab', overload);
    vi.advanceTimersByTime(8 * 60_000);
    await vi.advanceTimersByTimeAsync(2_000);
    expect(rejected).toEqual([]);
    vi.advanceTimersByTime(60_000);
    await vi.runAllTimersAsync();
    expect(rejected).toEqual(['a RAFT_OVERLOADED notDone', 'b RAFT_OVERLOADED notDone']);
    expect(batches.slice(-2)).toEqual(['a', 'b']);
  });

  it.each([
    ['in flight', never, 'unknown'],
    ['refused', overload, 'notDone'],
  ])(
    'a stop reports an event that is %s once, and those behind it',
    async (_, response, outcome) => {
      const { connection, rejected } = play('ab', response);
      const flush = flushSenders([connection], target.clock);
      await vi.runAllTimersAsync();
      await flush;
      expect(rejected).toEqual([`a RAFT_STOPPED ${outcome}`, 'b RAFT_STOPPED notDone']);
      expect(flushSenders([connection], target.clock)).toBeUndefined();
    },
  );

  it('a full queue refuses new events, and has room again afterwards', slow, async () => {
    const { sender, batches, rejected } = play('', overload, {});
    const event = { type: 'a', text: 'x'.repeat(2 ** 23) };
    for (let n = 0; n < 16; n++) sender.send(event);
    expect(() => sender.send(event)).toThrow('is full');
    await vi.runAllTimersAsync();
    sender.send(event);
    expect([batches.length, rejected]).toEqual([18, []]);
  });
});
