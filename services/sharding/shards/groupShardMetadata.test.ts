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
