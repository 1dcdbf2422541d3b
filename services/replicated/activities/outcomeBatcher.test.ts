import { expect, it, vi } from 'vitest';
import { ManualClock } from '../../../properties/testSupport/manualClock.js';
import { commandLimits } from '../state/instanceCommand.js';
import { OutcomeBatcher } from './outcomeBatcher.js';

it('no entry has more outcomes than the servers accept, and none is empty', () => {
  const [clock, propose, { eventsMax }] = [new ManualClock(), vi.fn(), commandLimits];
  const batcher = new OutcomeBatcher({ clock, propose });
  for (let number = 0; number < eventsMax + 2; number++)
    batcher.propose({ kind: 'settle', number, token: 1 }, () => {});
  clock.settle();
  expect(propose.mock.calls.map(([{ outcomes }]) => outcomes.length)).toEqual([eventsMax, 2]);
});
