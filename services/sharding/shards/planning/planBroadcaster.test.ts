import { expect, it, vi } from 'vitest';
import { ManualClock } from '../../../../properties/testSupport/manualClock.js';
import { PlanBroadcaster } from './planBroadcaster.js';

/** Returns the first command that the planner `a` proposes after the other groups' reports. */
function firstProposal(planFields: object, reports: Record<string, object>): unknown {
  const plan = {
    number: 2,
    groups: { a: [], c: [] },
    leaving: { b: [] },
    planner: 'a',
    ...planFields,
  };
  const status = { owned: [], open: [], plan, identity: {} };
  const [clock, propose] = [new ManualClock(), vi.fn()];
  const sendPlan = (group: string, done: (status: object) => void) =>
    clock.schedule(1, () => done({ ...status, ...reports[group] }));
  const broadcaster = new PlanBroadcaster({
    leaderContext: { clock, propose },
    group: 'a',
    codec: { order: (command: unknown) => command },
    exchange: { sendPlan },
    status: () => status,
    onBroadcast() {},
  } as never);
  clock.advance(1_000);
  broadcaster.stop();
  return propose.mock.calls[0]?.[0];
}

it('an empty group does not count as drained while it is recovering', () => {
  expect(firstProposal({}, {})).toMatchObject({ event: { type: 'emptied', groups: ['b'] } });
  expect(firstProposal({}, { b: { recovery: {} } })).toBeUndefined();
});

it('a reconciliation waits for a group without an identity to end its moves to members', () => {
  const withMoveTo = (to: string) =>
    firstProposal(
      { seeking: 2 },
      { b: { recovery: { isSettled: true } }, c: { identity: undefined, open: [{ to }] } },
    );
  expect(withMoveTo('b')).toBeUndefined();
  expect(withMoveTo('lost')).toMatchObject({ amendment: { type: 'reconciled' } });
});

it('resends each plan to a silent group, which delays moves for at most a second', () => {
  const [clock, sendPlan, onBroadcast] = [new ManualClock(), vi.fn(), vi.fn()];
  const status = { plan: { number: 1, groups: { a: [], b: [] }, planner: 'a' } };
  const broadcaster = new PlanBroadcaster({
    leaderContext: { clock },
    group: 'a',
    exchange: { sendPlan },
    status: () => status,
    onBroadcast,
  } as never);
  const progress = () => [
    broadcaster.isBroadcastComplete,
    onBroadcast.mock.calls.length,
    sendPlan.mock.calls.length,
  ];
  sendPlan.mock.calls[0]![1](undefined);
  broadcaster.reconcile();
  clock.advance(200);
  expect(progress()).toEqual([true, 1, 2]);
  status.plan = { ...status.plan, number: 2 };
  broadcaster.reconcile();
  sendPlan.mock.calls[1]![1](status);
  clock.advance(999);
  expect(progress()).toEqual([false, 1, 3]);
  clock.advance(1);
  expect(progress()).toEqual([true, 2, 3]);
  sendPlan.mock.calls[2]![1](undefined);
  broadcaster.stop();
  sendPlan.mock.calls[2]![1](undefined);
  expect(clock.timers).toBe(0);
});
