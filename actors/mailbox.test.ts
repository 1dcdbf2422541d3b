import { describe, expect, it, vi } from 'vitest';
import type { ServerEvent } from '../machines/context.js';
import { proposal } from '../machines/entry.js';
import { ManualClock } from '../properties/testSupport/manualClock.js';
import { Mailbox } from './mailbox.js';

it.each([
  ['tickDue', ['steps', 'ClientRequest', 'tickDue']],
  ['heartbeatOverdue', ['ClientRequest', 'heartbeatOverdue', 'steps']],
] as const)('%s behind a proposal with steps gives the order %j', (type, expected) => {
  const clock = new ManualClock();
  const order: unknown[] = [];
  const timers = { checkOverdue: () => false };
  const mailbox = new Mailbox({
    time: { clock, timers, clusterTime: { onLeadershipGained() {} } } as never,
    reads: undefined as never,
    onStep: (event) => void order.push(event.type),
    lookAhead: () => ({
      hasWork: () => !order.includes('steps'),
      beforeAppend: () => void order.push('steps'),
    }),
    onError: (error) => void order.push(error),
  });
  const stepper = {
    snapshot: { context: { log: { lastIndex: 0 } } },
    step(event: ServerEvent) {
      if (event.type === 'ClientRequest') stepper.snapshot = { context: { log: { lastIndex: 1 } } };
      return [];
    },
  };
  mailbox.begin(stepper as never);
  mailbox.propose(proposal('tick'));
  mailbox.post({ type, atMs: 0 });
  clock.turn();
  expect(order).toEqual(expected);
});

describe('a mailbox', () => {
  const tickDue = { type: 'tickDue', atMs: 0 } as const;
  const all = ['ClientRequest', 'tickDue'];

  it.each<[string, (mailbox: Mailbox) => void, string[], string[]]>([
    [
      'posts one of two equal events soon',
      (it) => [1, 2].forEach(() => it.postSoon(tickDue)),
      [],
      all,
    ],
    ['posts now', (it) => it.postNow(tickDue), all, all],
    ['flushes now', (it) => it.flushNow(), ['ClientRequest'], ['ClientRequest']],
    [
      'holds an event until the outer work ends',
      (it) =>
        it.holdEvents(() => {
          it.holdEvents(() => {});
          it.postFirst(tickDue);
        }),
      [],
      all,
    ],
    [
      'drops events once it is closed',
      (it) => {
        it.close();
        it.post(tickDue);
      },
      [],
      [],
    ],
  ])('with a proposal that has steps %s', (_, act, atOnce, afterTick) => {
    const [clock, order] = [new ManualClock(), [] as unknown[]];
    const mailbox = new Mailbox({
      time: {
        clock,
        timers: { checkOverdue: () => false },
        clusterTime: { onLeadershipGained() {} },
      } as never,
      reads: undefined as never,
      onStep: (event) => void order.push(event.type),
      lookAhead: () => ({ hasWork: (count) => count > 0, beforeAppend() {} }),
      onError: (error) => void order.push(error),
    });
    const stepper = {
      snapshot: { context: { log: { lastIndex: 0 } } },
      step: () => void (stepper.snapshot = { context: { log: { lastIndex: 1 } } }),
    };
    mailbox.begin(stepper as never);
    mailbox.propose(proposal('tick'));
    act(mailbox);
    expect(order).toEqual(atOnce);
    clock.turn();
    expect([order, mailbox.has('tickDue')]).toEqual([afterTick, false]);
  });
});

it('a step that drops a proposal is an error, and its effects are not performed', () => {
  const [onStep, onError] = [vi.fn(), vi.fn()];
  const time = { clock: new ManualClock(), clusterTime: { onLeadershipGained() {} } };
  const mailbox = new Mailbox({
    time,
    lookAhead: () => ({ hasWork: () => false }),
    onStep,
    onError,
  } as never);
  mailbox.begin({ snapshot: { context: { log: { lastIndex: 0 } } }, step: () => [] } as never);
  mailbox.propose(proposal('tick'));
  mailbox.drain();
  expect([onStep.mock.calls, onError.mock.calls]).toMatchObject([
    [],
    [[{ law: 'Promised Position' }]],
  ]);
  expect(() => mailbox.holdEvents(() => mailbox.postNow({ type: 'tickDue', atMs: 0 }))).toThrow(
    'One Step at a Time',
  );
});
