import { expect, it, vi } from 'vitest';
import { ManualClock } from '../../../../../testSupport/manualClock.js';
import { unplanned } from '../shardConfiguration.js';
import { OwnerLoader } from './ownerLoader.js';

it('loads the owners once, and again after a redirect to a remote group', () => {
  const [clock, queryStatus, onLoaded] = [new ManualClock(), vi.fn(), vi.fn()];
  const status = { owned: [], open: [], plan: unplanned, fronts: {} };
  const hosted = [{ name: 'a', serverId: 's1', shardStatus: () => status, leaderId: () => 's1' }];
  const owners = new OwnerLoader({ hosted, groups: () => ['b', 'c'], queryStatus, clock });
  const { routingTable } = owners;
  owners.whenLoaded(onLoaded);
  for (const [, respond] of queryStatus.mock.calls.splice(0)) respond(status);
  owners.whenLoaded(onLoaded);
  routingTable.learnRedirect({ why: 'moved', shard: 0, to: 'a' });
  expect([onLoaded.mock.calls, queryStatus.mock.calls]).toEqual([[[true], [true]], []]);
  routingTable.learnRedirect({ why: 'moved', shard: 1, to: 'b' });
  queryStatus.mock.calls[0]![1]({ ...status, owned: [{ first: 1, last: 2 }] });
  expect([routingTable.groupOf(2), clock.timers]).toEqual(['b', 0]);
});
