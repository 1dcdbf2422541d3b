/** Tests which group holds the plan, and which events the planner rejects. */
import { describe, expect, it } from 'vitest';
import { GroupShards } from './groupShardMetadata.js';
import type { ShardConfiguration } from './shardConfiguration.js';

const holder = { take() {}, drop() {} };
let index = 0;

function group(name: string, isFirst = false) {
  const shards = new GroupShards(holder, { group: name, isFirst, shardCount: 16 });
  const apply = (order: object) =>
    shards.apply(order as never, { index: ++index, at: index }) as any;
  const plan = (event: unknown) => apply({ order: 'plan', event });
  const follow = (configuration: ShardConfiguration) => apply({ order: 'follow', configuration });
  return { shards, carryOut: apply, plan, follow };
}

const joined = { type: 'join', groups: { main: ['a:1'], 'main/2': ['b:1'], 'main/3': ['c:1'] } };

describe('the shard plan', () => {
  it('starts in the first group, whose addresses the first join may set', () => {
    const main = group('main', true);
    const { verdict, configuration } = main.plan(joined);
    expect(verdict).toBe('planned');
    expect(configuration).toMatchObject({ number: 1, planner: 'main', groups: joined.groups });
    expect(configuration.ranges[0]).toEqual({ first: 0, last: 5, group: 'main' });
    expect(main.shards.status.plan).toEqual(configuration);
  });

  it.each<[object | null, string]>([
    [{ type: 'join', groups: { 'main/2': [] } }, 'main/2 has joined already'],
    [{ type: 'leave', groups: ['main/9'] }, 'main/9 is no group here; these are: main, main/2'],
    [{ type: 'leave', groups: ['main', 'main/2', 'main/3'] }, 'no group would be left'],
    [{ type: 'move', first: 0, last: 1, group: 'main' }, '0 to 1 are already assigned to main'],
    [{ type: 'move', first: 3, last: 16, group: 'main' }, 'shards are numbered from 0 to 15'],
    [{ type: 'move', first: '3', last: 3, group: 'main' }, 'move: first is invalid'],
    [{ type: 'locate', groups: { 'main/2': ['b:1'] } }, 'locate: the addresses are unchanged'],
    [{ type: 'lose', groups: ['main'] }, 'group main cannot declare itself lost'],
    [{ type: 'lose', groups: [] }, 'lose: name a group at least'],
    [{ type: 'found', seeking: 1, has: {} }, 'found: not allowed in the current state'],
    [{ type: 'jion', groups: {} }, '"jion" is not a plan event'],
    [JSON.parse('{"type":"join","groups":{"__proto__":[]}}'), 'named __proto__'],
    [{ type: 'rebalance', x: JSON.parse('['.repeat(101) + ']'.repeat(101)) }, 'nested deeper'],
    [{ type: 'lose', groups: ['main/2'], reinstate: 1 }, 'lose: reinstate is invalid'],
    [
      { type: 'cancel', number: 1, owners: [{ first: 0, last: 16, group: 'main' }] },
      'from 0 to 15',
    ],
    [{ type: 'limit', bytesPerSecond: 0 }, 'the limit is unchanged'],
    [null, 'is not a plan event'],
  ])('rejects %j and stays unchanged', (event, reason) => {
    const main = group('main', true);
    main.plan(joined);
    const { status } = main.shards;
    const result = main.plan(event);
    expect(result.verdict).toBe('notPlanned');
    expect(result.reason).toContain(reason);
    expect(result.reason).not.toContain('\n');
    expect(main.shards.status).toBe(status);
  });

  it('passes to the first remaining group when the planner is lost', () => {
    const [main, second, third] = [group('main', true), group('main/2'), group('main/3')];
    expect(second.plan(joined).reason).toBe('this group is not the planner and knows no plan');
    const { configuration } = main.plan(joined);
    for (const follower of [second, third]) follower.follow(configuration);
    const move = { type: 'move', first: 0, last: 0, group: 'main/2' };
    expect(second.plan(move)).toMatchObject({ verdict: 'notPlanned', planner: 'main' });
    const lose = { type: 'lose', groups: ['main'] };
    expect(third.plan(lose)).toMatchObject({ verdict: 'notPlanned', planner: 'main/2' });
    const afterTakeover = second.plan(lose).configuration;
    expect(afterTakeover).toMatchObject({
      number: 2,
      planner: 'main/2',
      takeovers: [1],
      seeking: 2,
    });
    expect(main.follow(afterTakeover).status.plan).toEqual(afterTakeover);
    expect(main.plan(move)).toMatchObject({ verdict: 'notPlanned', planner: 'main/2' });
    expect(main.shards.table.redirectFor(0)).toMatchObject({ why: 'moved' });
  });

  it('is accepted from a new planner only once that has merged the plans it missed', () => {
    const [main, second, third] = [group('main', true), group('main/2'), group('main/3')];
    const known = main.plan(joined).configuration;
    second.follow(known);
    const { configuration: later } = main.plan({ type: 'join', groups: { 'main/4': ['d:1'] } });
    third.follow(later);
    const afterTakeover = second.plan({ type: 'lose', groups: ['main'] }).configuration;
    expect(third.follow(afterTakeover).status.plan).toEqual(later);
    const merged = second.plan({ type: 'learn', configuration: later }).configuration;
    expect(Object.keys(merged.groups)).toEqual(['main/2', 'main/3', 'main/4']);
    expect(third.follow(merged).status.plan).toEqual(merged);
  });

  it('gives a rejoining group a new incarnation, since its log may restart', () => {
    const main = group('main', true);
    main.plan(joined);
    main.plan({ type: 'leave', groups: ['main/2'] });
    main.plan({ type: 'emptied', groups: ['main/2'] });
    main.plan({ type: 'join', groups: { 'main/2': ['b:1'] } });
    const { plan } = main.shards.status;
    expect(plan.emptied).toEqual({ 'main/2': 1 });
    const stage = { order: 'stage', from: 'main/2', move: 1, floor: 1, attempt: 1, place: 0 };
    const bytes = new Uint8Array(1);
    const staged = (life: object) => main.carryOut({ ...stage, ...life, bytes }).verdict;
    expect([staged({ life: 1 }), staged({}), staged({ life: 1 })]).toEqual([
      'staged',
      'over',
      'staged',
    ]);
  });
});

describe('an amendment', () => {
  const amend = (target: ReturnType<typeof group>, amendment: object) =>
    target.carryOut({ order: 'amend', amendment });
  const relocation = {
    type: 'relocate',
    groups: { 'main/2': ['b:2'], 'main/3': ['c:2'] },
    epoch: 'e',
  };

  function planner() {
    const main = group('main', true);
    main.plan(joined);
    main.carryOut({ order: 'identify', id: 'x' });
    return main;
  }

  it('needs a planner that has an identity', () => {
    const second = group('main/2');
    expect(amend(second, relocation).reason).toContain('older than 0.3.0');
    second.carryOut({ order: 'identify', id: 'y' });
    expect(amend(second, relocation).reason).toContain('knows no plan');
    second.follow(planner().shards.status.plan);
    expect(amend(second, relocation)).toMatchObject({ verdict: 'notPlanned', planner: 'main' });
  });

  it('relocates leaving and lost groups, and keeps the addresses that it omits', () => {
    const main = planner();
    main.plan({ type: 'leave', groups: ['main/2'] });
    main.plan({ type: 'lose', groups: ['main/3'] });
    expect(amend(main, relocation).configuration).toMatchObject({
      groups: { main: ['a:1'] },
      leaving: { 'main/2': ['b:2'] },
      lost: { 'main/3': ['c:2'] },
    });
  });

  it('ends only the current reconciliation, and only with the reports of all groups', () => {
    const main = planner();
    amend(main, { type: 'reconcile', plan: 1 });
    const reasons = [1, 2].map(
      (seeking) => amend(main, { type: 'reconciled', seeking, reports: {} }).reason,
    );
    expect(reasons).toEqual([
      'no such reconciliation is in progress',
      'main has not reported its shards',
    ]);
  });
});

it('a dispute starts a recovery only in a group that has an identity and serves the shards', () => {
  const main = group('main', true);
  const dispute = (shard: number) =>
    main.carryOut({ order: 'recover', id: 'r', disputed: { first: shard, last: shard } });
  expect(dispute(0).verdict).toBe('rejected');
  main.carryOut({ order: 'identify', id: 'x' });
  main.carryOut({ order: 'begin', first: 15, last: 15, to: 'main/2' });
  dispute(15);
  expect(main.shards.status.recovery).toBeUndefined();
  dispute(0);
  expect(main.shards.status.recovery).toMatchObject({ id: 'r' });
});

it('a plan has at most 100 groups', () => {
  const groups = Object.fromEntries(Array.from({ length: 100 }, (_, n) => [`main/${n + 2}`, []]));
  expect(group('main', true).plan({ type: 'join', groups }).reason).toContain('at most 100 groups');
});

it('a plan may reach each of its limits', () => {
  const groups = Object.fromEntries(Array.from({ length: 98 }, (_, n) => [`main/${n + 2}`, []]));
  const longest = { ['x'.repeat(255)]: Array.from({ length: 255 }, (_, n) => `a:${n}`) };
  const deepest = JSON.parse('['.repeat(99) + ']'.repeat(99));
  expect(
    group('main', true).plan({ type: 'join', groups: { ...groups, ...longest }, deepest }).verdict,
  ).toBe('planned');
});

it('a group with a plan records the addresses of its servers, and its leader', () => {
  const { shards, carryOut, plan } = group('main', true);
  const announce = (server: string, front: string, isLeader = false) =>
    carryOut({ order: 'announce', server, front, isLeader }).verdict;
  expect(announce('s3', 'c:1')).toBe('notAnnounced');
  plan(joined);
  announce('s1', 'a:1', true);
  announce('s2', 'b:1');
  announce('s2', 'b:1', true);
  announce('s1', '');
  expect([shards.pack().fronts, shards.pack().leader]).toEqual([{ s2: 'b:1' }, 's2']);
});

it('a planner records an id once, and moves nothing while it recovers', () => {
  const { carryOut, plan } = group('main', true);
  plan(joined);
  carryOut({ order: 'identify', id: 'x' });
  const record = () =>
    carryOut({ order: 'amend', amendment: { type: 'identify', ids: { main: 'x' } } });
  expect([record(), record()]).toMatchObject([
    { configuration: { identities: { main: { id: 'x' } } } },
    { verdict: 'notPlanned' },
  ]);
  carryOut({ order: 'recover', id: 'r', disputed: { first: 0, last: 0 } });
  expect(plan({ type: 'leave', groups: ['main/2'] }).reason).toContain('waits for the other');
});

it('a recovered planner gives up a group only after comparing its plan with all others', () => {
  const main = group('main', true);
  const lose = (name: string) => main.plan({ type: 'lose', groups: [name] });
  main.plan(joined);
  main.carryOut({ order: 'recovered', id: 'now' });
  expect(lose('main/9').reason).toContain('no group here');
  const verdicts = ['earlier', 'now'].map((id) => {
    main.carryOut({ order: 'compared', id, group: 'main/2' });
    return lose('main/3').verdict;
  });
  expect(verdicts).toEqual(['notPlanned', 'planned']);
});

it('a recovered planner keeps its plan against an ancestor, and gives it up for a fork', () => {
  const main = group('main', true);
  main.carryOut({ order: 'identify', id: 'x' });
  const { configuration } = main.plan(joined);
  main.plan({ type: 'limit', bytesPerSecond: 5 });
  main.carryOut({ order: 'recovered', id: 'y' });
  expect(main.follow(configuration).status.plan.number).toBe(2);
  const fork = { ...configuration, moveBytesPerSecond: 9 };
  const { plan, ancestors } = main.follow(fork).status;
  expect([plan, ancestors]).toEqual([fork, undefined]);
});
