import { expect, it, vi } from 'vitest';
import { ManualClock } from '../../../properties/testSupport/manualClock.js';
import type { GroupPeers } from '../shards/identity/groupPeers.js';
import { RollbackGroups } from '../testSupport/rollbackGroups.fixture.js';
import { repairGroups, type ShardsCheckOptions } from './shardsCheck.js';

it('repairs no group while a recovered one has an older copy of its shards', () => {
  const cluster = new RollbackGroups(['a', 'b']);
  const a = cluster.group('a');
  const peers: Partial<GroupPeers> = {
    status: (name, done) => done(cluster.group(name).status),
    control: (name, command, done) => done(cluster.group(name).control(command)),
  };
  const options = {
    peers,
    clock: cluster.clock,
    plan: () => a.status.plan,
    randomId: () => cluster.newId(),
  };
  const errors: unknown[] = [];
  const repair = () => {
    repairGroups(options as unknown as ShardsCheckOptions, ['b'], (error) => errors.push(error));
    cluster.run(3_000);
  };
  cluster.move(0, 'b');
  const length = a.logLength;
  cluster.run(300);
  cluster.add(0, 5);
  a.recoverTo(length);
  repair();
  repair();
  expect(cluster.add(0, 0)).toBe(5);
  expect(errors).toEqual([expect.stringContaining('a was recovered with a copy'), undefined]);
});

it.each([
  ['has no identity', undefined, 'older than 0.3.0', 0],
  ['does not confirm it', {}, 'b does not answer; repeat the command', 1],
])('a repair fails if the group %s', (_, identity, error, commandCount) => {
  const plan = { number: 1, groups: { a: [], b: [] }, ranges: [], planner: 'a' };
  const control = vi.fn<GroupPeers['control']>((_name, _command, done) => done(undefined));
  const status: GroupPeers['status'] = (name, done) =>
    done({ owned: [], open: [], fronts: {}, plan, identity: name === 'a' ? {} : identity });
  const [clock, onRepaired] = [new ManualClock(), vi.fn()];
  const options = { peers: { status, control }, clock, plan: () => plan, randomId: () => 'x' };
  repairGroups(options as never, ['b'], onRepaired);
  expect(onRepaired.mock.calls[0]![0]).toContain(error);
  expect(control).toHaveBeenCalledTimes(commandCount);
});
