import { expect, it, vi } from 'vitest';
import { unplanned } from '../shards/shardConfiguration.js';
import { runRepairRequest } from './repairRequests.js';

it.each([
  [{ type: 'repair', groups: [] }, 'repair: name a group at least'],
  [{ type: 'locate', groups: { b: ['nowhere'] } }, 'b: name its servers, as host:port'],
  [{ type: 'locate', groups: { b: ['b:1'] } }, 'this process knows no other group'],
])('a process without a plan refuses %j', (request, error) => {
  const done = vi.fn();
  runRepairRequest({ plan: () => unplanned } as never, JSON.stringify(request), done, done);
  expect(done.mock.calls).toEqual([[error]]);
});
