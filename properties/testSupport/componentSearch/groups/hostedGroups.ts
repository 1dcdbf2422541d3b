/**
 * Runs the background loops of a process on random groups, with requests that fail at first. New
 * groups must join, ids and addresses be recorded, leaders spread, and exactly the removed groups
 * stop. A namesake or a copy must leave no trace in the plan, and the loops must come to rest.
 */

import { GroupReconciler } from '../../../../services/sharding/admin/groupReconciler.js';
import { GroupRemoval, removalGraceMs } from '../../../../services/sharding/admin/groupRemoval.js';
import { HostedIdentities } from '../../../../services/sharding/admin/hostedGroupIdentities.js';
import { type ShardOrder } from '../../../../services/sharding/shards/controlCommands.js';
import { GroupShards } from '../../../../services/sharding/shards/groupShardMetadata.js';
import {
  addressesOf,
  plannedIdOf,
  unplanned,
} from '../../../../services/sharding/shards/shardConfiguration.js';
import { check } from '../../actorSearch/clientWorld.js';
import { ManualClock } from '../../manualClock.js';
import { type Dice } from '../../runs/dice.js';
import { addressOf, groupNames, ModelCluster, slotCount } from './modelCluster.js';
import { checkFields, checkSame, recordOf } from './support.js';

const servers = ['s1', 's2', 's3'];

export function playHostedGroups(dice: Dice): void {
  removeGroups(dice);
  reconcileGroups(dice);
}

function removeGroups(dice: Dice): void {
  const cluster = new ModelCluster(dice, 4);
  const [{ clock }, names] = [cluster, dice.subset(1, 3, groupNames.slice(1))];
  const groups = names.map((name) => {
    const fate = dice.pick(['active', 'leaving', 'drained', 'drained', 'lost', 'reused']);
    const leader = dice.pick(['s1', undefined]);
    if (fate !== 'active')
      cluster.change({ type: fate === 'lost' ? 'lose' : 'leave', groups: [name] });
    if (fate === 'drained' || fate === 'reused')
      cluster.change({ type: 'emptied', groups: [name] });
    if (fate === 'reused' || (!leader && dice.oneIn(2))) cluster.update(name, { plan: unplanned });
    const log = { lastIndex: fate === 'reused' && !leader ? 1 : 9, lastApplied: 1 };
    const isRemoved = fate === 'drained' || fate === 'lost';
    return {
      name,
      isRemoved,
      leaderId: () => leader,
      status: () => log,
      shardStatus: () => cluster.groups[name]!.status,
    };
  });
  const [stopped, health] = [new Set<string>(), dice.pick(['up', 'up', 'up', 'mute'])];
  cluster.groups.main!.health = health;
  cluster.setOwners(dice.pick([cluster.plannedOwners, groupNames]));
  const onRemoved = (removed: readonly { name: string }[]): void => {
    check(clock.monotonicMs() >= removalGraceMs, 'a group stops before its removal can be undone');
    for (const { name } of removed) stopped.add(name);
  };
  const removal = new GroupRemoval({
    ...cluster.access,
    ownGroup: names[0]!,
    groups: () => groups,
    onRemoved,
  });
  removal.start();
  clock.advance(dice.between(4_600, 5_000));
  removal.stop();
  clock.advance(5_000);
  const due = groups.filter(
    (it, n) => it.isRemoved && (n > 0 || groups.every(({ isRemoved }) => isRemoved)),
  );
  checkSame('the stopped groups', [...stopped], health === 'up' ? due.map(({ name }) => name) : []);
  checkSame('the timers after a stop', clock.timers, 0);
}

/** Returns a group as the server `s1` sees it. `flaws` says why a follower cannot lead. */
function hostedGroup(
  name: string,
  leader: string | undefined,
  flaws: Record<string, object | undefined>,
  send: Send,
) {
  const holder = { take() {}, drop() {} };
  const shards = new GroupShards(holder, {
    group: name,
    isFirst: name === 'main',
    shardCount: slotCount,
  });
  const followerOf = (id: string) => ({
    state: 'replicating',
    silentMs: 0,
    lagEntries: 0,
    chartSets: ['x'],
    ...flaws[id],
  });
  const group = {
    name,
    leader,
    serverId: 's1',
    startup: { servers: {} as Record<string, string> },
    voters: servers.map((id) => ({ id, address: addressOf(name, id), role: 'voter' })),
    get isLeader() {
      return group.leader === 's1';
    },
    emit: (_event: object): void => {},
    events$: { subscribe: (listener: never): void => void (group.emit = listener) },
    leaderId: (): string | undefined => group.leader,
    status: (): object => ({
      members: group.voters,
      membersWanted: [],
      followers: recordOf(servers.slice(1), followerOf),
      versions: followerOf('s1'),
    }),
    members: (done: (report: object) => void): void => done({ members: group.voters, wanted: [] }),
    pollVersions: (done: (versions: object) => void) =>
      done(new Map(servers.map((id) => [id, followerOf(id)]))),
    shardStatus: () => shards.status,
    apply: (order: ShardOrder) => shards.apply(order, { index: 1, at: 0 }),
    submitControl: (order: ShardOrder, done: (error?: string) => void) => send(name, order, done),
    identify: (id: string): void => void group.apply({ order: 'identify', id }),
    transfer(to: string): void {
      check(group.isLeader && !flaws[to], 'a server that cannot lead gets a group:', flaws[to]);
      group.leader = to;
    },
  };
  return group;
}

type Send = (group: string, order: ShardOrder, done: (error?: any) => void) => void;

function reconcileGroups(dice: Dice): void {
  const clock = new ManualClock();
  const unfit = [
    { state: 'probing' },
    { silentMs: 1_000 },
    { lagEntries: 1_000 },
    { wantsToLead: false },
    { chartSets: [] },
  ];
  const flaws = recordOf(servers.slice(1), () => (dice.oneIn(3) ? dice.pick(unfit) : undefined));
  let [lastRequestMs, failureCount] = [0, dice.between(0, 2)];
  const send: Send = (name, order, done) => {
    lastRequestMs = clock.monotonicMs();
    clock.schedule(dice.pick([1, 300]), () => {
      if (failureCount-- > 0) return done('no leader');
      check(
        order.order !== 'plan' || led.length === groups.length || lastRequestMs >= 10_000,
        'groups join without waiting for the others',
      );
      const result = groups.find((it) => it.name === name)!.apply(order);
      check(!('reason' in result), 'a loop sends a needless or early request:', order, result);
      for (const it of led)
        if (it.name in plan().groups) it.apply({ order: 'follow', configuration: plan() });
      done();
    });
  };
  const leaderOf = (n: number) =>
    n > 1 && dice.oneIn(6) ? undefined : dice.pick(n === 1 ? ['s1'] : ['s1', 's1', 's1', 's2']);
  const groups = dice.list(2, 4, (n) => hostedGroup(groupNames[n]!, leaderOf(n), flaws, send));
  const [led, plan] = [groups.filter(({ leader }) => leader), () => groups[0]!.shardStatus().plan];
  const options = { groups: groups as any[], clock, plan, log() {} };
  const identities = new HostedIdentities({
    ...options,
    peers: {
      control: send,
      status: (_, done) => done(groups[0]!.shardStatus()),
      endTransaction() {},
    },
    randomId: () => `${dice.between(1, 1e6)}`,
    relocate: (done) =>
      send(
        'main',
        { order: 'amend', amendment: { type: 'relocate', groups: {}, epoch: 'new' } },
        done,
      ),
  });
  const reconciler = new GroupReconciler({
    ...options,
    id: 's1',
    redisAddress: 'front',
    isListening: () => true,
    isDisplaced: () => identities.displacedGroup() !== undefined,
    changePlan: (event, done) => send('main', { order: 'plan', event }, done),
  });
  const settle = (ms: number): void => {
    clock.advance(ms + 2_000);
    check(lastRequestMs < clock.monotonicMs() - 2_000, 'the loops do not come to rest');
  };
  for (const loop of [identities, reconciler]) loop.start();
  settle(groups[0]!.isLeader && led.length === groups.length ? 7_000 : 17_000);
  checkSame(
    'the groups that have joined',
    Object.keys(plan().groups),
    led.map(({ name }) => name),
  );
  for (const { name, isLeader, shardStatus } of led) {
    const { identity, fronts, leader } = shardStatus();
    checkSame('the announcements', [fronts, leader === 's1'], [{ s1: 'front' }, isLeader]);
    checkFields('an identity', identity, {
      id: plannedIdOf(plan(), name) ?? '',
      sites: { s1: addressOf(name, 's1') },
    });
  }

  const [group, isMoved] = [groups[1]!, dice.oneIn(2)];
  const before = addressesOf(plan(), group.name);
  if (isMoved) group.startup.servers.s1 = addressOf(group.name, 'new');
  clock.advance(1_000);
  group.apply({ order: 'announce', server: group.voters.pop()!.id, front: 'gone' });
  settle(3_000);
  const isCopy = isMoved && !groups[0]!.isLeader;
  checkSame(
    'a relocation',
    [plan().epoch === 'new', identities.displacedGroup() === group],
    [isMoved && !isCopy, isCopy],
  );
  checkSame(
    'the planned addresses',
    addressesOf(plan(), group.name),
    before.slice(0, isCopy ? 3 : 2),
  );
  checkSame('the announced addresses', group.shardStatus().fronts, { s1: 'front' });

  const [leaders, reason] = [
    groups.map(({ leader }) => leader),
    dice.pick([
      'transfer',
      'timeout',
      flaws.s3 && unfit.indexOf(flaws.s3) < 3 ? 'return' : 'timeout',
    ]),
  ];
  if (reason === 'return') flaws.s3 = undefined;
  else for (const type of ['electionStarted', 'electionWon']) group.emit({ type, reason });
  settle(4_000);
  const countOf = (id: string) => groups.filter(({ leader }) => leader === id).length;
  if (reason === 'transfer' || led.length < groups.length)
    checkSame(
      'the leaders',
      groups.map(({ leader }) => leader),
      leaders,
    );
  else
    check(
      countOf('s1') > 0 && servers.every((id) => flaws[id] || countOf('s1') - countOf(id) < 2),
      'leaders are uneven',
    );

  groups[1] = hostedGroup(group.name, undefined, flaws, send);
  settle(100);
  checkSame(
    'the groups in use',
    identities.genuineGroups.map(({ name }) => name),
    groups.toSpliced(1, 1).map(({ name }) => name),
  );
  for (const loop of [identities, reconciler]) loop.stop();
  checkSame('the timers after a stop', clock.timers, 0);
}
