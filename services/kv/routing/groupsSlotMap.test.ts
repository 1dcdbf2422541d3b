import { describe, expect, it } from 'vitest';
import { ManualClock } from '../../../testSupport/manualClock.js';
import type { GroupAccess } from '../../platform/host/connections/hostedGroup.js';
import { encodeCommand, reservedOpcodes } from '../../platform/redis/protocol/commandEncoding.js';
import { encodeHealth } from '../../platform/redis/protocol/groupHealth.js';
import { latin1, latin1Bytes } from '../../platform/redis/protocol/latin1.js';
import { slotCodec } from '../../platform/redis/protocol/slotCodec.js';
import type { ClientLocation, SlotGroup } from '../../platform/redis/slotMap.js';
import { RoutingTable } from '../../platform/sharding/shards/routing/routingTable.js';
import type { ShardStatus } from '../../platform/sharding/shards/shardStatus.js';
import { operation } from '../store/kvCommand.js';
import { MovingGroups } from '../testSupport/movingGroups.fixture.js';
import { GroupsSlotMap } from './groupsSlotMap.js';

const fronts = { s1: '10.0.0.1:7001', s2: '10.0.0.2:7001' };

/** Two groups. `secondFronts` has the Redis addresses of the second group's servers. */
function cluster(secondFronts: Readonly<Record<string, string>>) {
  const groups = new MovingGroups(['main', 'main/2'], () => 1);
  Object.assign(groups.group('main'), { fronts, leader: 's1' });
  Object.assign(groups.group('main/2'), { fronts: secondFronts, leader: 's2' });
  const ranges = [
    { first: 0, last: 8_000, group: 'main/2' },
    { first: 8_001, last: 16_383, group: 'main' },
  ];
  groups.plan = { ...groups.plan, number: 2, ranges };
  groups.move('main', 'main/2', { first: 0, last: 8_000 });
  const fetchGroups = (slots: ReturnType<typeof groups.process>['slots']) => {
    let result: readonly SlotGroup[] | undefined;
    slots.groups((slotGroups) => {
      result = slotGroups;
    });
    groups.clock.advance(2_000);
    return result;
  };
  return { groups, fetchGroups };
}

it('gives the same map and the same process ids on every process', () => {
  const { groups, fetchGroups } = cluster(fronts);
  const [all, first, second] = [['main', 'main/2'], ['main'], ['main/2', 'main']].map(
    (hosted) => groups.process(hosted, 's2').slots,
  );
  const slotGroups = fetchGroups(all!);
  expect(fetchGroups(first!)).toEqual(slotGroups);
  expect(fetchGroups(second!)).toEqual(slotGroups);
  const [main, secondGroup] = slotGroups!;
  expect(main!.slots).toEqual([{ first: 8_001, last: 16_383 }]);
  expect(secondGroup!.slots).toEqual([{ first: 0, last: 8_000 }]);
  expect(main!.processes.map(({ address }) => address)).toEqual([fronts.s1, fronts.s2]);
  expect(secondGroup!.processes).toEqual(main!.processes.toReversed());
  expect([all!.id, first!.id]).toEqual([main!.processes[1]!.id, main!.processes[1]!.id]);
  expect(all!.id).toMatch(/^[0-9a-f]{40}$/u);
});

it('names this process for a group with no known address', () => {
  const { groups, fetchGroups } = cluster({});
  const { slots } = groups.process(['main']);
  groups.group('main/2').isUp = false;
  const [main, secondGroup] = fetchGroups(slots)!;
  expect([main!.isServed, secondGroup!.isServed]).toEqual([true, false]);
  expect(secondGroup!.slots).toEqual([{ first: 0, last: 8_000 }]);
  expect(secondGroup!.processes).toEqual([{ id: slots.id, address: fronts.s1 }]);
});

it('redirects clients to the leader of a remote group', () => {
  const { groups } = cluster({ s1: '10.0.0.3:7001', s2: '10.0.0.4:7001' });
  const { slots } = groups.process(['main']);
  const get = (key: string) => encodeCommand(operation.get, 0, latin1Bytes(key));
  const redirection = (key: string) => {
    const reply = slots.redirectFor(get(key));
    return reply && latin1(reply);
  };
  groups.clock.advance(10);
  // This process forwards the command until it knows the leader's address.
  expect(redirection('b')).toBeUndefined();
  groups.clock.advance(10);
  expect(redirection('b')).toBe('-MOVED 3300 10.0.0.4:7001');
  expect(redirection('a')).toBeUndefined();
});

/** The slot map at s1. The only group is hosted here, and s2 leads it. */
function viewOfS1(redisAddresses: readonly string[], raftHosts = ['10.0.0.1', '10.0.0.2']) {
  const clock = new ManualClock();
  const all = { first: 0, last: 16_383 };
  const groups = { main: raftHosts.map((host) => `${host}:7101`) };
  const status: ShardStatus = {
    owned: [all],
    open: [],
    plan: { number: 1, groups, ranges: [{ ...all, group: 'main' }] },
    fronts: Object.fromEntries(redisAddresses.map((address, index) => [`s${index + 1}`, address])),
    leader: 's2',
  };
  const health = { silentServers: [] as string[], isAnswering: true };
  const port: GroupAccess = {
    execute() {},
    query(query, done) {
      const isHealth = query[0] === reservedOpcodes.health;
      const value = isHealth ? encodeHealth(health) : slotCodec.answer(status);
      if (health.isAnswering) done({ type: 'done', index: 1, value });
    },
  };
  const hosted = [
    { name: 'main', serverId: 's1', port, shardStatus: () => status, leaderId: () => 's2' },
  ];
  const routingTable = new RoutingTable({ hosted, shardCount: 16_384, defaultGroup: () => 'main' });
  const slots = new GroupsSlotMap({ hosted, routingTable, access: () => port, clock });
  return {
    health,
    processes(client: ClientLocation = 'local') {
      let listed: readonly string[] = [];
      clock.advance(3_000);
      slots.groups(([group]) => {
        listed = group!.processes.map(
          ({ address, isFailed }) => `${address}${isFailed ? '!' : ''}`,
        );
      }, client);
      clock.advance(1_000);
      return listed;
    },
    /** The redirect for a key, or whether keyspace commands cover the key instead. */
    route(client: ClientLocation) {
      const reply = slots.redirectFor(encodeCommand(operation.get, 0, latin1Bytes('b')), client);
      const isCoveredHere = slots.ownSlots(client)!.length > 0;
      expect(isCoveredHere).toBe(reply === undefined);
      return reply === undefined ? 'here' : latin1(reply);
    },
  };
}

describe('a client', () => {
  const loopback = ['127.0.0.1:7001', '127.0.0.1:7002'];
  const oneMachine = ['127.0.0.1', 'localhost'];

  it.each([
    ['local', oneMachine, loopback.toReversed(), '-MOVED 3300 127.0.0.1:7002'],
    ['local', undefined, ['undefined'], 'here'],
    ['remote', oneMachine, ['undefined'], 'here'],
    ['mapped', undefined, loopback.toReversed(), '-MOVED 3300 127.0.0.1:7002'],
  ] as const)('that is %s, with Raft on %s, is given %s', (client, raftHosts, listed, route) => {
    const view = viewOfS1(loopback, raftHosts && [...raftHosts]);
    expect([view.processes(client), view.route(client)]).toEqual([listed, route]);
  });

  it('is not redirected to the address of the process that it talks to', () => {
    const view = viewOfS1(['balancer:7001', 'balancer:7001']);
    expect([view.processes('remote'), view.route('remote')]).toEqual([['balancer:7001'], 'here']);
  });

  it('is redirected to an IPv6 address without brackets', () => {
    const view = viewOfS1(['[fd00::1]:7001', '[fd00::2]:7001']);
    expect(view.route('remote')).toBe('-MOVED 3300 fd00::2:7001');
  });

  it('learns which processes have failed, and which have returned', () => {
    const view = viewOfS1(['a:1', 'b:1', 'c:1']);
    view.health.silentServers = ['s3'];
    expect(view.processes()).toEqual(['b:1', 'a:1', 'c:1!']);
    view.health.isAnswering = false;
    expect(view.processes()).toEqual(['a:1', 'b:1!', 'c:1!']);
    Object.assign(view.health, { silentServers: [], isAnswering: true });
    expect(view.processes()).toEqual(['b:1', 'a:1', 'c:1']);
  });
});
