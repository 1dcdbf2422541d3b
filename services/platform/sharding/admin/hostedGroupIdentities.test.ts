/** Tests when a server counts as moved, and when its group counts as a possible copy. */
import { describe, expect, it, vi } from 'vitest';
import { ManualClock } from '../../../../testSupport/manualClock.js';
import { type GroupIdentity, isDisplaced, withSite } from '../shards/identity/groupIdentity.js';
import { HostedIdentities, siteOf } from './hostedGroupIdentities.js';

it.each([
  ['10.0.0.1:7101', undefined, '10.0.0.1:7101'],
  ['10.0.0.1:7101', '0.0.0.0:7101', '10.0.0.1:7101'],
  ['10.0.0.1:7101', '10.0.0.9:7101', '10.0.0.9:7101'],
  ['[fd00::1]:7101', '[fd00::9]:7102', 'fd00::9:7102'],
  ['raft-0.north:7101', '10.0.0.9:7101', 'raft-0.north:7101'],
  ['s1', undefined, 's1'],
  ['localhost:7101', '127.0.0.1:8101', 'localhost:8101'],
])('a server that is advertised at %s and listens on %s has the site %s', (named, listen, site) => {
  expect(siteOf(named, listen)).toBe(site);
});

describe('a group whose servers report their sites', () => {
  const report = (identity: GroupIdentity, text: string) => {
    const [server = '', site = ''] = text.split('@');
    return withSite(identity, { server, site, isExpected: true });
  };
  const after = (...reports: string[]) => ({
    identity: ['s1@a', 's2@b', ...reports].reduce(report, {}),
  });

  it('is not displaced if one server moves and another confirms it', () => {
    expect(isDisplaced(after('s1@x'))).toBe(true);
    expect(after('s1@x', 's2@b').identity).toEqual({ sites: { s1: 'x', s2: 'b' }, displaced: {} });
  });

  it('stays displaced if all servers move, even when a new one joins', () => {
    expect(isDisplaced(after('s1@x', 's2@y', 's1@x', 's3@z', 's3@z'))).toBe(true);
  });

  it('is not displaced once its only moved server is back', () => {
    expect(after('s1@x', 's1@a').identity).toEqual({ sites: { s1: 'a', s2: 'b' }, displaced: {} });
  });
});

/** Runs a process with the planner `a`, whose server has moved. */
function runMoved(planFields: object, isLeader = true, serverId = 's1', ms = 5_000) {
  const plan = {
    number: 1,
    groups: { a: ['old:1'] },
    ranges: [],
    planner: 'a',
    identities: { a: { id: 'x', life: 0 } },
    ...planFields,
  };
  const status = { plan, identity: { id: 'x', sites: { s1: 'old:1' } } };
  const group = {
    name: 'a',
    serverId,
    isLeader,
    startup: { servers: { s1: 'new:1' } },
    status: () => ({
      members: [
        { id: 's1', address: 'old:1' },
        { id: 's2', address: 'old:2' },
      ],
    }),
    shardStatus: () => status,
  };
  const [clock, relocate, log, control] = [new ManualClock(), vi.fn(), vi.fn(), vi.fn()];
  const identities = new HostedIdentities({
    groups: [group],
    clock,
    plan: () => plan,
    peers: { control },
    relocate,
    log,
  } as never);
  identities.start();
  clock.advance(ms);
  return { identities, group, relocate, log, control, clock };
}

describe('a process at new addresses', () => {
  it('reports its site, and relocates the cluster if it hosts every group', () => {
    const { relocate, control } = runMoved({});
    expect(control.mock.calls[0]![1]).toMatchObject({ site: 'new:1', isExpected: false });
    expect(relocate).toHaveBeenCalledOnce();
  });

  it.each([
    ['another group runs elsewhere', { groups: { a: ['old:1'], b: ['b:1'] } }, true],
    ['it does not lead the planner', {}, false],
  ])('stays displaced if %s', (_, plan, isLeader) => {
    const { identities, group, relocate, log } = runMoved(plan, isLeader);
    expect(identities.displacedGroup()).toBe(group);
    expect(relocate).not.toHaveBeenCalled();
    expect(log.mock.calls).toEqual([[expect.stringContaining('may be a copy')]]);
  });
});

it('a server that is not a member reports no site, and does not displace its group', () => {
  const { identities, control } = runMoved({}, false, 's9');
  expect(identities.displacedGroup()).toBeUndefined();
  expect(control).not.toHaveBeenCalled();
});

it('a process whose only group is an impostor keeps it listed, and logs a warning', () => {
  const { identities, group, log } = runMoved({ identities: { a: { id: 'y', life: 0 } } }, false);
  expect([identities.isGenuine(group as never), identities.genuineGroups]).toEqual([
    false,
    [group],
  ]);
  expect(log).toHaveBeenCalledWith(expect.stringContaining("is not the cluster's"));
});

it('a new site is expected if another member still has its planned address', () => {
  const { control } = runMoved({ groups: { a: ['old:1', 'old:2'] } });
  expect(control.mock.calls[0]![1]).toMatchObject({ site: 'new:1', isExpected: true });
});

describe('a process whose groups have no ids yet', () => {
  const plan = { number: 1, groups: { a: ['a:1'], b: ['b:1'] }, ranges: [], planner: 'a' };
  const unplanned = { plan: { number: 0, groups: {} } };
  const groupAt = (name: string, address: string, status: object = {}) => ({
    name,
    serverId: 's1',
    isLeader: true,
    startup: { servers: {} },
    identify: vi.fn(),
    status: () => ({ members: [{ id: 's1', address }] }),
    shardStatus: () => ({ plan, ...status }),
  });

  function start(groups: object[], plannerStatus?: object) {
    const [clock, control] = [
      new ManualClock(),
      vi.fn((_group, _command, done: () => void) => done()),
    ];
    const peers = {
      control,
      status: (_: string, done: (status: unknown) => void) => done(plannerStatus),
    };
    const identities = new HostedIdentities({
      groups,
      clock,
      plan: () => plan,
      peers,
      randomId: () => 'x',
    } as never);
    identities.start();
    return { identities, clock, control };
  }

  it.each([
    [{}, 2],
    [{ recovery: {} }, 0],
    [{ identity: { id: 'y' } }, 0],
    [unplanned, 0],
  ])(
    'tries to identify a group with %j in %i of two passes, and never after it stops',
    (status, count) => {
      const group = groupAt('a', 'a:1', status);
      const { identities, clock } = start([group]);
      clock.advance(100);
      identities.stop();
      identities.start();
      expect([group.identify.mock.calls.length, clock.timers]).toEqual([count, 0]);
    },
  );

  it.each([
    [{ identity: {} }, 2],
    [{}, 0],
    [{ identity: {}, recovery: {} }, 0],
  ])('sends an id to a planner with %j in %i of two passes', (plannerStatus, count) => {
    const { clock, control } = start(
      [groupAt('b', 'b:1', { identity: { id: 'y', sites: { s1: 'b:1' } } })],
      plannerStatus,
    );
    clock.advance(100);
    const command = { order: 'amend', amendment: { type: 'identify', ids: { b: 'y' } } };
    expect(control.mock.calls).toEqual(
      Array.from({ length: count }, () => ['a', command, expect.any(Function)]),
    );
  });

  it.each([
    ['b:1', unplanned, 'ab'],
    ['c:1', {}, 'ab'],
    ['c:1', unplanned, 'a'],
  ])('with b at %s and %j, uses the groups %s', (address, status, names) => {
    const { identities } = start([groupAt('a', 'a:1'), groupAt('b', address, status)]);
    expect(identities.genuineGroups.map(({ name }) => name).join('')).toBe(names);
  });
});

it('an idle process notices a changed identity in its next pass', () => {
  const plan = { number: 1, groups: { a: ['a:1'] }, identities: { a: { id: 'x', life: 0 } } };
  const status = { plan, identity: { id: 'x', sites: { s1: 'a:1' } as object } };
  const readStatus = vi.fn(() => ({ members: [{ id: 's1', address: 'a:1' }] }));
  const groups = [
    {
      name: 'a',
      serverId: 's1',
      startup: { servers: {} },
      status: readStatus,
      shardStatus: () => ({ ...status }),
    },
  ];
  const [clock, control] = [new ManualClock(), vi.fn()];
  const identities = new HostedIdentities({
    groups,
    clock,
    plan: () => plan,
    peers: { control },
  } as never);
  identities.start();
  readStatus.mockClear();
  clock.advance(900);
  expect(readStatus).not.toHaveBeenCalled();
  clock.advance(100);
  expect(readStatus).toHaveBeenCalled();
  status.identity = { id: 'x', sites: {} };
  clock.advance(100);
  expect(control).toHaveBeenCalledOnce();
});

it.each([
  [899, 0],
  [900, 1],
])('a process that has been displaced for %i ms relocates %i times', (ms, count) => {
  expect(runMoved({}, true, 's1', ms).relocate).toHaveBeenCalledTimes(count);
});

it('a process is no longer displaced in the pass after its server was removed', () => {
  const { identities, group, clock } = runMoved({}, false, 's1', 0);
  group.status = () => ({ members: [] });
  expect(identities.displacedGroup()).toBe(group);
  clock.advance(100);
  expect(identities.displacedGroup()).toBeUndefined();
});

it('a group is no impostor if the plan does not list it, whatever id its name once had', () => {
  const { identities, group } = runMoved({ groups: {}, identities: { a: { id: 'y', life: 0 } } });
  expect(identities.isGenuine(group as never)).toBe(true);
});
