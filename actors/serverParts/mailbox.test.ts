import { describe, expect, it, vi } from 'vitest';
import type { ServerEvent } from '../../machines/state/context.js';
import { proposal } from '../../machines/state/entry.js';
import { ManualClock } from '../../testSupport/manualClock.js';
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

describe('the mailbox of a state machine that always has work ahead', () => {
  const event = { type: 'tickDue', atMs: 0 } as const;

  function start() {
    const [clock, order] = [new ManualClock(), [] as string[]];
    const [checkOverdue, onLeadershipGained, beforeAppend] = [vi.fn(), vi.fn(), vi.fn()];
    const onStep = vi.fn(({ type }: ServerEvent) => void order.push(type));
    const time = { clock, timers: { checkOverdue }, clusterTime: { onLeadershipGained } };
    const lookAhead = () => ({ hasWork: () => true, beforeAppend });
    const mailbox = new Mailbox({ time, onStep, lookAhead } as never);
    const stepper = {
      snapshot: { context: { log: { lastIndex: 0 } } },
      step: () => void (stepper.snapshot = { context: { log: { lastIndex: 1 } } }),
    };
    mailbox.begin(stepper as never);
    return { mailbox, clock, order, onStep, checkOverdue, onLeadershipGained, beforeAppend };
  }

  it.each(['post', 'postFirst'] as const)(
    '`%s` steps at once, and checks the heartbeat',
    (method) => {
      const { mailbox, order, checkOverdue, onLeadershipGained } = start();
      mailbox[method](event);
      expect([order, checkOverdue.mock.calls]).toEqual([['tickDue'], [[0]]]);
      expect(onLeadershipGained).not.toHaveBeenCalled();
    },
  );

  it('ends a step before it handles the event that the step has posted', () => {
    const { mailbox, order, onStep } = start();
    onStep.mockImplementationOnce(() => {
      mailbox.post(event);
      order.push('end');
    });
    mailbox.post(event);
    expect(order).toEqual(['end', 'tickDue']);
  });

  it('flushes once, a tick after an overdue heartbeat, with the time that the steps saw', () => {
    const { mailbox, clock, order, onStep, checkOverdue, beforeAppend } = start();
    clock.stall(5);
    beforeAppend.mockImplementation(() => clock.stall(1));
    checkOverdue.mockReturnValueOnce(true);
    mailbox.propose(proposal('tick'));
    mailbox.flushSoon();
    mailbox.flushSoon();
    clock.turn();
    expect(order).toEqual([]);
    clock.turn();
    expect(beforeAppend.mock.calls).toEqual([[[proposal('tick')], 5]]);
    expect(onStep.mock.lastCall![0]).toMatchObject({ wallMs: 5 });
  });

  it('starts nothing without an event or a proposal', () => {
    const { mailbox, clock } = start();
    mailbox.holdEvents(() => {});
    mailbox.flushNow();
    expect(clock.deferred).toBe(0);
  });

  it('drops what waits if that work closes it', () => {
    const { mailbox, clock, order, beforeAppend } = start();
    beforeAppend.mockImplementation(() => mailbox.close());
    mailbox.propose(proposal('tick'));
    mailbox.postSoon(event);
    clock.turn();
    expect([order, mailbox.has('tickDue')]).toEqual([[], false]);
  });
});
