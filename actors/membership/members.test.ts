import { expect, it, vi } from 'vitest';
import { configuration } from '../../machines/state/configuration.js';
import { members } from '../../testSupport/charts/script.js';
import { ServerHarness } from '../../testSupport/charts/serverHarness.js';
import { ManualClock } from '../../testSupport/manualClock.js';
import { MembershipManager } from './members.js';

/** Returns the manager of S1, by default a serving leader with the commit index 2. */
function start(s1 = new ServerHarness().asServing()) {
  const transport = { reach: vi.fn(), meet: vi.fn() };
  const listeners = { onMembersChanged: vi.fn(), onCommitted: vi.fn() };
  const manager = new MembershipManager({
    id: 'S1',
    cluster: 'c',
    servers: { S2: 'given:2' },
    transport: transport as never,
    clock: new ManualClock(),
    fingerprint: () => 'f',
    context: () => s1.context,
    post: (event) => s1.step(event),
    ...listeners,
  });
  return { s1, manager, ...transport, ...listeners };
}

/** Returns a configuration that a change has written at `index`. */
function changed(index: number, ids: readonly string[], retired: readonly string[] = []) {
  const voters = members(ids).map((member) => ({ ...member, address: `logged:${member.id[1]}` }));
  return configuration(index, voters, [], { level: 3, retired });
}

it.each([
  ['a newcomer', { ...changed(1, ['S2', 'S3']), level: 1 }, {}],
  [
    'an initial member',
    { ...changed(1, ['S1', 'S2', 'S3']), level: 1 },
    { S1: 'logged:1', S3: 'logged:3' },
  ],
  ['a member after a change', changed(5, ['S1', 'S2', 'S3']), { S1: 'logged:1' }],
])('%s opens its transport with only the logged addresses that it needs', (_, config, logged) => {
  expect(start().manager.initialPeers(config).servers).toEqual({ S2: 'given:2', ...logged });
});

it('updates the peers once for an append, a commit or a leader, and reports the commit', () => {
  const { s1, manager, reach, onMembersChanged } = start();
  const context = { ...s1.context, configuration: changed(3, ['S1', 'S2']) };
  const countsAfter = (commitIndex: number, leaderId: string) => {
    for (let n = 0; n < 2; n++) manager.onStep({ ...context, commitIndex, leaderId });
    return [reach.mock.calls.length, onMembersChanged.mock.calls.length];
  };
  expect(countsAfter(2, 'S1')).toEqual([1, 0]);
  expect(countsAfter(3, 'S1')).toEqual([2, 1]);
  expect(countsAfter(3, 'S2')).toEqual([3, 1]);
});

it.each([
  ['given:2', [['S1']]],
  ['logged:2', [['S1', 'S2'], ['S1']]],
])('a removed leader stays a peer at its latest address, %s', (address, history) => {
  const { s1, manager, reach } = start();
  for (const [i, ids] of history.entries())
    manager.onStep({ ...s1.context, leaderId: 'S2', configuration: changed(i + 1, ids) });
  expect(reach.mock.lastCall![0].servers).toEqual({ S1: 'logged:1', S2: address });
});

it('reports each configuration once, unless it was committed before the start', () => {
  const { manager, onCommitted } = start();
  manager.onRecovered(4);
  for (const index of [3, 4, 5, 5, 6]) manager.onApplied(changed(index, ['S1']));
  expect(onCommitted.mock.calls.map(([{ index }]) => index)).toEqual([5, 6]);
});

it('a server is removed once that is committed, but a leader hands over first', () => {
  const { s1, manager } = start();
  const leader = { ...s1.context, configuration: changed(2, ['S2'], ['S1']) };
  const follower = { ...leader, leadership: undefined };
  const contexts = [leader, follower, { ...follower, commitIndex: 1 }];
  expect(contexts.map((context) => manager.isRemoved(context))).toEqual([false, true, false]);
  expect(contexts.map((context) => manager.isHandingOver(context))).toEqual([true, false, false]);
});

it('a change records the store ids that handshakes have shown', () => {
  const { s1, manager } = start();
  manager.recordStoreId('S2', 'folder');
  manager.startChange({ remove: ['S3'] }, () => {});
  expect(s1.context.configuration.members).toMatchObject([{ storeId: '' }, { storeId: 'folder' }]);
});

it.each([
  [{ add: { S4: 'given:2' } }, /address of S2; give S4 another one, or replace S2$/u],
  [{ move: { S3: 'given:2' } }, /address of S2; give S3 another one$/u],
])('refuses %j without a handshake', (change, reason) => {
  const [{ manager, meet }, done] = [start(), vi.fn()];
  manager.startChange(change, done);
  expect([done.mock.calls, meet.mock.calls]).toEqual([[[expect.stringMatching(reason)]], []]);
});

it('a leader asks for a retry until its no-op is committed', () => {
  const done = vi.fn();
  start(new ServerHarness().asLeader()).manager.startChange({ remove: ['S3'] }, done);
  expect(done.mock.calls).toEqual([[expect.stringContaining('just elected'), undefined, true]]);
});
