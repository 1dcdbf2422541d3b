import { expect, it, vi } from 'vitest';
import { ManualClock } from '../../../../properties/evidence/testSupport/manualClock.js';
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

it.each([
  ['b', 'bcbc'],
  ['', ''],
])('a command for the owner %j follows redirects, and forgets a silent group', (owner, route) => {
  const [clock, targets, done] = [new ManualClock(), [] as string[], vi.fn()];
  const execute = (to: string) => {
    targets.push(to);
    throw new Error(to === 'b' ? 'MOVED 7 c' : 'no connection');
  };
  const send = leaderRouter({
    group: 'a',
    machine: { shardsOf: () => [7] },
    neighbours: { execute },
    clock,
    status: () => ({ owned: [], open: [], plan: unplanned, fronts: {} }),
    redirectTargetOf: (shard) => (shard === 7 ? owner : 'x'),
  });
  for (let n = 0; n < 2; n++) {
    send('command', done);
    clock.advance(2_000);
  }
  expect([targets, done.mock.calls]).toEqual([route.split(''), [[false], [false]]]);
});
