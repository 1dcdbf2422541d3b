import { describe, expect, it, vi } from 'vitest';
import { ManualClock } from '../../../../testSupport/manualClock.js';
import { Coordinator, commandsToSend, type SendCommand } from './coordinator.js';

const parts = ['a', 'b', 'c', 'd'].map((group) => ({ group, commands: [1] }));
const transaction = { transaction: 1, parts };

it.each([
  ['ended', ['b']],
  ['unknown', ['b', 'c']],
] as const)('after a late "%s" from c, the commit is sent again to %j', (verdict, groups) => {
  const [clock, send] = [new ManualClock(), vi.fn<SendCommand<number, number>>()];
  const coordinator = new Coordinator({
    transaction,
    lowWatermark: () => 1,
    send,
    clock,
    isRecovery: false,
    onFinished() {},
  });
  const nextRequests = () => {
    clock.advance(100);
    return send.mock.calls.splice(0);
  };
  nextRequests()[0]![2]({ verdict: 'held' });
  nextRequests()[0]![2]({ verdict: 'held' });
  nextRequests()[0]![2]({ verdict: 'decided', isDone: true });
  const [toB, toC] = nextRequests().map(([, , respond]) => respond);
  toB!({ verdict: 'unknown', reason: '' });
  toC!({ verdict, reason: '' });
  expect(nextRequests()).toMatchObject(
    groups.map((group) => [group, { order: 'end', isDone: true }, expect.anything()]),
  );
  coordinator.stop();
});

it.each(['resting', 'ended'] as const)('a coordinator sends nothing in the state %s', (value) => {
  const context = { toPrepare: [], toResolve: ['b'], mustAbort: false, isCommitted: true };
  expect(commandsToSend({ value, context }, transaction, 1)).toEqual([]);
});

describe('a coordinator', () => {
  const [held, busy] = [{ verdict: 'held' }, { verdict: 'busy' }];
  const [decided, ended] = [
    { verdict: 'decided', isDone: true, answers: [] },
    { verdict: 'ended' },
  ];

  function start(options: object = {}) {
    const [clock, send] = [new ManualClock(), vi.fn()];
    const listeners = { onBlocked: vi.fn(), onCommitted: vi.fn(), onFinished: vi.fn() };
    clock.advance(9_000);
    const ports = { lowWatermark: () => 1, send, clock, ...listeners };
    const coordinator = new Coordinator({ transaction, isRecovery: false, ...ports, ...options });
    clock.settle();
    /** Responds to the oldest requests, and returns the commands that are in flight afterwards. */
    const respond = (...responses: object[]) => {
      for (const response of responses) {
        send.mock.calls.shift()![2](response);
        clock.settle();
      }
      return send.mock.calls.map(([, command]) => command);
    };
    return { coordinator, clock, send, respond, ...listeners };
  }

  it.each([
    [2_000, { order: 'hold' }],
    [2_001, { order: 'decide', isReady: false }],
  ])('that has waited %i ms for a lock sends %j', (ms, command) => {
    const { clock, respond } = start();
    clock.advance(ms - 1);
    respond(busy);
    clock.advance(1);
    expect(respond()).toMatchObject([command]);
  });

  it.each([
    [false, undefined],
    [true, { d: [] }],
  ])('that has taken over (%s) stores the results %j', (isRecovery, answers) => {
    const commands = start({ isRecovery }).respond(held, held, decided, ended, ended);
    expect(commands).toEqual([{ order: 'close', transaction: 1, isDone: true, answers }]);
  });

  it('that was overtaken learns the outcome from the first participant', () => {
    const { respond, onFinished } = start();
    respond({ verdict: 'over' }, { verdict: 'closed', isDone: true });
    expect(onFinished.mock.calls).toMatchObject([[{ isCommitted: true }]]);
  });

  it('backs off once for all failures of a round', () => {
    const { respond, onBlocked } = start();
    respond(held, held, decided, busy, busy);
    expect(onBlocked).toHaveBeenCalledOnce();
  });

  it('finishes once, even if a response arrives afterwards', () => {
    const { send, respond, onFinished } = start();
    respond(held, held, decided, { verdict: 'over' });
    send.mock.calls.reverse();
    respond({ verdict: 'closed' }, ended);
    expect(onFinished).toHaveBeenCalledOnce();
  });

  it('ignores a decision after it has stopped', () => {
    const { coordinator, respond, onCommitted } = start();
    respond(held, held);
    coordinator.stop();
    expect([respond(decided), onCommitted.mock.calls]).toEqual([[], []]);
  });
});
