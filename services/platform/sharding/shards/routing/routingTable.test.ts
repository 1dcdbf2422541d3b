import { expect, it } from 'vitest';
import { unplanned } from '../shardConfiguration.js';
import { type LocalGroup, RoutingTable } from './routingTable.js';

/** A group whose local server, s1, believes that it owns slot 7. */
function owner(name: string, leader: string, migratesTo?: string): LocalGroup {
  const slots = { first: 7, last: 7 };
  const open = migratesTo === undefined ? [] : [{ ...slots, to: migratesTo, move: 1, at: 0 }];
  const status = { owned: [slots], open, plan: unplanned, fronts: {} };
  return { name, serverId: 's1', shardStatus: () => status, leaderId: () => leader };
}

const groupOf = (...hosted: LocalGroup[]) =>
  new RoutingTable({ hosted, defaultGroup: () => 'none' }).groupOf(7);

it('routes to the source group until the destination is known to own the slot', () => {
  expect(groupOf(owner('west', 's1', 'east'))).toBe('west');
  expect(groupOf(owner('west', 's1', 'east'), owner('east', 's2'))).toBe('east');
});

it('trusts a leader over a follower, which may not have seen a migration', () => {
  expect(groupOf(owner('west', 's2'), owner('east', 's1'))).toBe('east');
});

it('reports the shards whose owner has changed since a version, and no others', () => {
  const routes = new RoutingTable({ shardCount: 4, defaultGroup: () => 'east' });
  for (const shard of [0, 1, 3]) routes.groupOf(shard);
  const { version } = routes;
  routes.learnRedirect({ why: 'busy', shard: 0, to: 'west' });
  routes.learnRedirect({ why: 'moved', shard: 1, to: 'east' });
  routes.learnRedirect({ why: 'moved', shard: 3, to: 'west' });
  expect([0, 1, 2, 3].filter((shard) => routes.hasChangedSince(version, [shard]))).toEqual([3]);
  expect(routes.hasChangedSince(routes.version, [3])).toBe(false);
});

it('lists the ranges of each group, and follows the plan of a hosted group', () => {
  const hosted = [owner('west', 's1')];
  const routes = new RoutingTable({ hosted, shardCount: 9, defaultGroup: () => 'east' });
  routes.learnOwner(8, 'north');
  const east = [{ first: 0, last: 6 }];
  expect(Object.fromEntries(routes.rangesByGroup())).toEqual({
    east,
    west: [{ first: 7, last: 7 }],
    north: [{ first: 8, last: 8 }],
  });
  const plan = {
    number: 1,
    groups: { south: [] },
    ranges: [{ first: 0, last: 8, group: 'south' }],
  };
  const status = { owned: [], open: [], plan, fronts: {} };
  hosted[0]!.shardStatus = () => status;
  expect([routes.plan, ...routes.rangesByGroup()]).toEqual([
    plan,
    ['south', [{ first: 0, last: 8 }]],
  ]);
});

it('prefers a redirect to a hosted group until the hosted groups or their statuses change', () => {
  const hosted = [owner('west', 's2')];
  const routes = new RoutingTable({ hosted, shardCount: 8, defaultGroup: () => 'none' });
  expect(routes.groupOf(7)).toBe('west');
  routes.learnRedirect({ why: 'moved', shard: 7, to: 'east' });
  expect(routes.groupOf(7)).toBe('east');
  hosted[0] = owner('west', 's2', 'north');
  expect([routes.moveOf(7)?.to, routes.groupOf(7)]).toEqual(['north', 'west']);
  hosted.pop();
  expect(routes.groupOf(7)).toBe('east');
});

it.each([
  [1, 2],
  [2, 1],
])('uses the newer of the hosted plans %i and %i', (...numbers) => {
  const hosted = numbers.map((number) => {
    const status = { owned: [], open: [], plan: { ...unplanned, number }, fronts: {} };
    return { ...owner('west', 's1'), shardStatus: () => status };
  });
  expect(new RoutingTable({ hosted, defaultGroup: () => '' }).plan.number).toBe(2);
});

it('learns from statuses, and leaves a shard to its source until it has arrived', () => {
  const routes = new RoutingTable({ shardCount: 4, defaultGroup: () => '-' });
  const owners = () => [0, 1, 2, 3, 4].map((shard) => routes.groupOf(shard)).join('');
  expect([owners(), routes.version]).toEqual(['-----', 0]);
  routes.learnStatus('b', { owned: [{ first: 1, last: 1 }], open: [] } as never);
  const open = [{ first: 1, last: 2, to: 'b' }];
  routes.learnStatus('a', { owned: [{ first: 0, last: 2 }], open } as never);
  expect(owners()).toBe('aba--');
});

it('follows a new planner, although a removed group has a plan that it has missed', () => {
  const holder = (name: string, planner: string, takeovers: number[]): LocalGroup => {
    const ranges = [{ first: 0, last: 8, group: planner }];
    const plan = { number: 4, groups: { [planner]: [] }, ranges, planner, takeovers };
    return { ...owner(name, 's1'), shardStatus: () => ({ owned: [], open: [], plan, fronts: {} }) };
  };
  const [removed, member] = [holder('removed', 'lost', []), holder('west', 'east', [3])];
  expect([groupOf(removed, member), groupOf(member, removed)]).toEqual(['east', 'east']);
});

it('ignores the shards and moves of a hosted group that has not learned of its loss', () => {
  const ranges = [{ first: 0, last: 8, group: 'east' }];
  const plan = { number: 2, groups: { east: [], north: [] }, lost: { west: [] }, ranges };
  const status = { owned: [], open: [], plan, fronts: {} };
  const north = { ...owner('north', 's1'), shardStatus: () => status };
  for (const west of [owner('west', 's2'), owner('west', 's2', 'north')]) {
    const routes = new RoutingTable({ hosted: [west, north], defaultGroup: () => 'none' });
    expect([routes.groupOf(7), routes.isMoving(7)]).toEqual(['east', false]);
  }
});
