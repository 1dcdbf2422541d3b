import { expect, it, vi } from 'vitest';
import { ManualClock } from '../../../../testSupport/manualClock.js';
import { unplanned } from '../shards/shardConfiguration.js';
import { runRepairRequest } from './repairRequests.js';

it.each([
  [{ type: 'repair', groups: ['b'] }, 'b is no group here; these are: none'],
  [{ type: 'repair', groups: [] }, 'repair: name a group at least'],
  [{ type: 'locate', groups: { b: ['nowhere'] } }, 'b: name its servers, as host:port'],
  [{ type: 'locate', groups: { b: ['b:1'] } }, 'this process knows no other group'],
])('a process without a plan refuses %j', (request, error) => {
  const done = vi.fn();
  runRepairRequest({ plan: () => unplanned } as never, JSON.stringify(request), done, done);
  expect(done.mock.calls).toEqual([[error]]);
});

it.each([
  ['relocates it if it is silent', undefined, [['b', ['b:2']]], 0],
  ['is an ordinary join if it answers', {}, [], 1],
])('a join of a member at a new address %s', (_, status, opened, joinCount) => {
  const [openAt, join] = [vi.fn(() => ({ query() {} })), vi.fn()];
  const access = {
    plan: () => ({ ...unplanned, number: 1, groups: { b: ['b:1'] } }),
    peers: { status: (_name: string, done: (status: unknown) => void) => done(status) },
    clock: new ManualClock(),
    codec: {},
    hosted() {},
    displacedGroup() {},
    openAt,
  };
  runRepairRequest(access as never, '{"type":"join","groups":{"b":["b:2"]}}', () => {}, join);
  expect(openAt.mock.calls).toEqual(opened);
  expect(join).toHaveBeenCalledTimes(joinCount);
});

it.each([
  '{',
  '{"type":"rebalance"}',
  '{"type":"join","groups":{"c":["c:1"]}}',
  '{"type":"join","groups":{"b":[]}}',
])('%s is left to the planner', (text) => {
  const [done, otherwise] = [vi.fn(), vi.fn()];
  runRepairRequest({ plan: () => ({ groups: { b: [] } }) } as never, text, done, otherwise);
  expect([done.mock.calls, otherwise.mock.calls]).toEqual([[], [[]]]);
});
