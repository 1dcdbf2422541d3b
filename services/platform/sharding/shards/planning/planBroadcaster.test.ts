import { describe, expect, it, vi } from 'vitest';
import { ManualClock } from '../../../../../testSupport/manualClock.js';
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

describe('the planner', () => {
  function start(planFields: object) {
    const [clock, propose, sendPlan, onBroadcast] = [new ManualClock(), vi.fn(), vi.fn(), vi.fn()];
    const plan = { number: 2, groups: { a: [] }, planner: 'a', ...planFields };
    const status = { owned: [], open: [], plan };
    const broadcaster = new PlanBroadcaster({
      leaderContext: { clock, propose },
      group: 'a',
      codec: { order: ({ event }: { event?: { type: string } }) => event?.type },
      exchange: { sendPlan },
      status: () => status,
      onBroadcast,
    } as never);
    const changePlan = () => {
      status.plan = { ...plan, number: 3 };
      broadcaster.reconcile();
    };
    const respond = (report?: object) => sendPlan.mock.lastCall![1](report);
    const proposalsAfter = (ms: number) => {
      clock.advance(ms);
      return propose.mock.calls.splice(0).join();
    };
    return { broadcaster, status, onBroadcast, changePlan, respond, proposalsAfter };
  }

  it('that survives alone proposes the end of the recovery, with a backoff for each plan', () => {
    const { status, changePlan, respond, proposalsAfter } = start({ seeking: 2, lost: { b: [] } });
    for (let round = 0; round < 2; round++) {
      expect(proposalsAfter(0)).toBe('found');
      respond(status);
      expect([399, 1, 599, 1].map(proposalsAfter)).toEqual(['', 'found', '', 'found']);
      changePlan();
    }
  });

  it('needs two empty reports under the same plan to count a group as drained', () => {
    const { status, changePlan, respond, proposalsAfter } = start({ leaving: { b: [] } });
    respond(status);
    changePlan();
    for (const proposals of ['', 'emptied']) {
      respond(status);
      expect(proposalsAfter(0)).toBe(proposals);
    }
  });

  it('notes only the first failure of a group and its return, and awaits it for a new plan', () => {
    const stage = start({ groups: { a: [], b: [] } });
    const counts = [undefined, undefined, stage.status].map((report) => {
      stage.proposalsAfter(1_000);
      stage.onBroadcast.mockClear();
      stage.respond(report);
      return stage.onBroadcast.mock.calls.length;
    });
    stage.changePlan();
    expect([counts, stage.broadcaster.isBroadcastComplete]).toEqual([[1, 0, 1], false]);
  });
});

it('keeps no timer that has fired or was cancelled', () => {
  const cancel = vi.fn();
  const schedule = vi.fn((ms: number, _run: () => void) => () => cancel(ms));
  const status = () => ({ plan: { number: 1, groups: { a: [] }, planner: 'a' } });
  const leaderContext = { clock: { schedule } };
  const broadcaster = new PlanBroadcaster({ leaderContext, group: 'a', status } as never);
  schedule.mock.calls[0]![1]();
  broadcaster.stop();
  broadcaster.stop();
  expect(cancel.mock.calls).toEqual([[1_000]]);
});
