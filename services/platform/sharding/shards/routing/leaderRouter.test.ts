import { expect, it, vi } from 'vitest';
import { RaftError } from '../../../../../actors/raftError.js';
import { ManualClock } from '../../../../../testSupport/manualClock.js';
import { unplanned } from '../shardConfiguration.js';
import { leaderRouter } from './leaderRouter.js';

const timeout = new RaftError('RAFT_TIMEOUT', 'unknown', 'no response');

it.each([
  [new Error('no connection'), [false]],
  [timeout, [false, timeout]],
])('a command whose connection throws %s does not count as applied', (error, result) => {
  const [clock, done] = [new ManualClock(), vi.fn()];
  const execute = vi.fn(() => {
    throw error;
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
  expect([execute.mock.calls, done.mock.calls]).toEqual([[['b', 'command']], [result]]);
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

it('a command for a given group follows no redirect, but the router learns the new owner', () => {
  const done = vi.fn();
  const send = leaderRouter({
    group: 'a',
    machine: { shardsOf: () => [7] },
    neighbours: {
      execute: () => {
        throw new Error('MOVED 7 c');
      },
    },
    clock: new ManualClock(),
    status: () => ({ owned: [], open: [], plan: unplanned, fronts: {} }),
    redirectTargetOf: () => 'b',
  });
  send('command', done, 'b');
  expect([done.mock.calls, send.groupOf(7)]).toEqual([[[false]], 'c']);
});
