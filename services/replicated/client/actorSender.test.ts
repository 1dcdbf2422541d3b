import { expect, it, vi } from 'vitest';
import { eventually } from '../../../properties/evidence/testSupport/eventually.js';
import { ActorSender, type EventBatch } from './actorSender.js';
import { SendQueue } from './sendQueue.js';

function setUp(check: (batch: EventBatch) => void = () => {}) {
  const [batches, rejected]: [string[], string[]] = [[], []];
  const queue = new ActorSender({
    address: 'm/k',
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

it('a cluster without batches gets the events one by one', async () => {
  const { queue, batches, rejected, idle } = setUp(({ events }) => {
    if (events.length > 1) throw new Error('there is no such duty: send');
  });
  for (const type of 'abc') queue.send({ type });
  await idle();
  expect([batches, rejected]).toEqual([['a', 'b', 'c'], []]);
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
  const send = vi.fn().mockResolvedValue([]);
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
  const sender = new ActorSender({ address: 'm/k', execute, onRejected });
  const events = ['a', 'b', 'c'].map((type) => ({ type }));
  sender.start(7);
  for (const event of events) sender.send(event);
  events[2]!.type = 'changed';
  await new Promise(setImmediate);
  expect(execute.mock.calls.flat()).toEqual([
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
