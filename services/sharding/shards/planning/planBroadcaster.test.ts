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
