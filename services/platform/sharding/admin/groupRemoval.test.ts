import { expect, it } from 'vitest';
import { ManualClock } from '../../../../testSupport/manualClock.js';
import { kvAdminCodec } from '../../../kv/service/kvAdminCodec.js';
import { integer } from '../../redis/protocol/reply.js';
import { slotCodec } from '../../redis/protocol/slotCodec.js';
import { type ShardConfiguration, unplanned } from '../shards/shardConfiguration.js';
import { GroupRemoval, type RemovableGroup } from './groupRemoval.js';
import type { GroupClient } from './storeAccess.js';

const base = { ranges: [], planner: 'main', groups: { main: ['a:1'] } };
const active: ShardConfiguration = { ...base, number: 2, groups: { main: [], 'main/2': [] } };
const leaving: ShardConfiguration = { ...base, number: 3, leaving: { 'main/2': [] } };
const drained: ShardConfiguration = { ...base, number: 4, emptied: { 'main/2': 1 } };
const rejoined: ShardConfiguration = { ...drained, number: 5, groups: active.groups };
const lost: ShardConfiguration = { ...base, number: 4, lost: { 'main/2': [] } };

function hosted(name: string, plan: ShardConfiguration, lastIndex = 9, hasLeader = true) {
  return {
    name,
    shardStatus: () => ({ owned: [], open: [], plan, fronts: {} }),
    leaderId: () => (hasLeader ? 's1' : undefined),
    status: () => ({ lastIndex, lastApplied: hasLeader ? lastIndex : 0 }),
  } satisfies RemovableGroup;
}

/** Starts a process. Its first group has the newest plan. */
function startRemoval(
  groups: readonly RemovableGroup[],
  plannerPlan: ShardConfiguration | undefined,
) {
  const clock = new ManualClock();
  const names: string[] = [];
  const clientFor = (name: string): GroupClient & { close(): void } => ({
    execute: () => {},
    query(query, done) {
      if (plannerPlan === undefined || name !== plannerPlan.planner) return;
      const status = slotCodec.answer({ owned: [], open: [], plan: plannerPlan, fronts: {} });
      done({ type: 'done', index: 1, value: slotCodec.isStatusQuery(query) ? status : integer(0) });
    },
    members: (done) => done(undefined),
    close: () => {},
  });
  const removal = new GroupRemoval({
    plan: () => groups[0]!.shardStatus().plan,
    ownGroup: groups[0]!.name,
    connectionTo: clientFor,
    openAt: clientFor,
    codec: kvAdminCodec,
    clock,
    groups: () => groups.filter(({ name }) => !names.includes(name)),
    onRemoved: (removed) => removed.forEach(({ name }) => void names.push(name)),
  });
  removal.start();
  return { clock, names, removal };
}

/** Returns the groups that a process stops within 10 s. */
function stopped(...setup: Parameters<typeof startRemoval>) {
  const { clock, names } = startRemoval(...setup);
  for (let step = 0; step < 100; step++) clock.advance(100);
  return names;
}

const main = hosted('main', drained);

it.each<[string, readonly RemovableGroup[], ShardConfiguration]>([
  ['was drained', [hosted('main/2', leaving)], drained],
  ['was given up', [hosted('main/2', lost)], lost],
  ['was removed while this server was down', [hosted('main/2', active, 9, false)], drained],
  ['cannot apply its log any more', [main, hosted('main/2', unplanned, 9, false)], drained],
])('stops a group that %s', (_, groups, plan) => {
  expect(stopped(groups, plan)).toEqual(['main/2']);
});

it.each<[string, readonly RemovableGroup[], ShardConfiguration | undefined]>([
  ['is still leaving', [hosted('main/2', leaving)], leaving],
  ['has joined again', [hosted('main/2', drained)], rejoined],
  ['cannot ask the planner', [hosted('main/2', drained)], undefined],
  ['is new and waits for its peers', [main, hosted('main/2', unplanned, 1, false)], drained],
  ['is new and waits to join', [main, hosted('main/2', unplanned)], drained],
  ['owns the folders of another one', [hosted('main/2', drained), main], drained],
])('keeps a group that %s', (_, groups, plan) => {
  expect(stopped(groups, plan)).toEqual([]);
});

it('the grace of a removed group starts again if it has joined in between', () => {
  const groups = [hosted('main/2', drained)];
  const { clock, names } = startRemoval(groups, drained);
  for (const [plan, ms] of [
    [drained, 2_000],
    [rejoined, 500],
    [drained, 2_499],
  ] as const) {
    Object.assign(groups[0]!, hosted('main/2', plan));
    clock.advance(ms);
  }
  expect(names).toEqual([]);
  clock.advance(1);
  expect(names).toEqual(['main/2']);
});

it('keeps a group that joins again while the last survey waits for a silent group', () => {
  const withSilent = (plan: ShardConfiguration) => ({
    ...plan,
    groups: { ...plan.groups, 'main/3': [] },
  });
  const stoppedAfter = (plan: ShardConfiguration) => {
    const groups = [hosted('main/2', withSilent(drained))];
    const { clock, names } = startRemoval(groups, withSilent(drained));
    for (let step = 0; step < 44; step++) clock.advance(100);
    Object.assign(groups[0]!, hosted('main/2', withSilent(plan)));
    clock.advance(100);
    return names;
  };
  expect(stoppedAfter(drained)).toEqual(['main/2']);
  expect(stoppedAfter(rejoined)).toEqual([]);
});

it('a stopped process checks no more', () => {
  const { clock, removal } = startRemoval([hosted('main/2', drained)], drained);
  removal.stop();
  removal.start();
  expect(clock.timers).toBe(0);
});

it('a process that stops during a survey removes no group', () => {
  const withSilentGroup = { ...drained, groups: { main: [], 'main/3': [] } };
  const counts = [false, true].map((isStopped) => {
    const { clock, names, removal } = startRemoval(
      [hosted('main/2', withSilentGroup)],
      withSilentGroup,
    );
    clock.advance(4_499);
    if (isStopped) removal.stop();
    clock.advance(1);
    return names.length;
  });
  expect(counts).toEqual([1, 0]);
});

it('stops a group that was given up while it owned shards', () => {
  const group = hosted('main/2', lost);
  const shardStatus = () => ({ ...group.shardStatus(), owned: [{ first: 0, last: 0 }] });
  expect(stopped([{ ...group, shardStatus }], lost)).toEqual(['main/2']);
});
