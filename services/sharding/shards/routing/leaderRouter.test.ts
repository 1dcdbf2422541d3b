import { expect, it, vi } from 'vitest';
import { ManualClock } from '../../../../properties/testSupport/manualClock.js';
import { unplanned } from '../shardConfiguration.js';
import { leaderRouter } from './leaderRouter.js';

it('a command whose connection throws does not count as applied', () => {
  const [clock, done] = [new ManualClock(), vi.fn()];
  const execute = vi.fn(() => {
    throw new Error('no connection');
  });
  leaderRouter({
    group: 'a',
    machine: { shardsOf: () => [] },
    neighbours: { execute },
    clock,
    status: () => ({ owned: [], open: [], plan: unplanned, fronts: {} }),
    redirectTargetOf: () => 'b',
  })('command', done);
  clock.advance(2_000);
  expect([execute.mock.calls, done.mock.calls]).toEqual([[['b', 'command']], [[false]]]);
});
