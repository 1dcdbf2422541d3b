import { expect, it, vi } from 'vitest';
import { ManualClock } from '../../../properties/testSupport/manualClock.js';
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
