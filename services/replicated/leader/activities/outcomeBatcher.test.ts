import { expect, it, vi } from 'vitest';
import { ManualClock } from '../../../../testSupport/manualClock.js';
import { commandLimits } from '../../model/state/instanceCommand.js';
import { scriptedLeader } from '../../testSupport/stores.fixture.js';
import { OutcomeBatcher } from './outcomeBatcher.js';

it('no entry has more outcomes than the servers accept, and none is empty', () => {
  const [clock, propose, { eventsMax }] = [new ManualClock(), vi.fn(), commandLimits];
  const batcher = new OutcomeBatcher({ clock, propose });
  for (let number = 0; number < eventsMax + 2; number++)
    batcher.propose({ kind: 'settle', number, token: 1 }, () => {});
  clock.settle();
  expect(propose.mock.calls.map(([{ outcomes }]) => outcomes.length)).toEqual([eventsMax, 2]);
});

it('a long outcome ends its batch, and each caller hears of its own entry', () => {
  const [{ leaderContext, clock, end }, settled] = [scriptedLeader(), [] as number[]];
  const batcher = new OutcomeBatcher(leaderContext);
  for (const [number, length] of [0, 256 * 1_024, 0].entries())
    batcher.propose({ kind: 'settle', number, token: 1, output: 'x'.repeat(length) }, () =>
      settled.push(number),
    );
  clock.settle();
  expect([end().kind, settled]).toEqual(['settleAll', [0, 1]]);
  expect([end(false).kind, settled]).toEqual(['settle', [0, 1, 2]]);
});

it('a batch of exactly 256 KiB is proposed at once', () => {
  const { leaderContext, pending } = scriptedLeader();
  const outcome = { kind: 'settle', number: 1, token: 1, output: '' } as const;
  const output = 'x'.repeat(256 * 1_024 - JSON.stringify(outcome).length);
  new OutcomeBatcher(leaderContext).propose({ ...outcome, output }, () => {});
  expect(pending.length).toBe(1);
});
