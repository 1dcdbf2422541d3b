/**
 * Plants random damage in a cluster. `shards check` must report exactly the lasting damage.
 * `shards repair` and `shards locate` must refuse without an effect whenever they could lose data
 * or join a group with a copy or a namesake, and must otherwise reach every group.
 */

import { checkSame } from '../../../../properties/evidence/searches/components/checks.js';
import { type Dice } from '../../../../testSupport/runs/dice.js';
import { check } from '../../../../testSupport/runs/programChecks.js';
import { addressesOf } from '../shards/shardConfiguration.js';
import {
  addressOf,
  ModelCluster,
  type ModelGroup,
  slotsOf,
} from '../testSupport/modelCluster.fixture.js';
import { rangesOf, shardsIn } from '../testSupport/shardLists.fixture.js';
import { type PlanCallback } from './relocation.js';
import { runRepairRequest } from './repairRequests.js';
import { type CheckReport, checkShards } from './shardsCheck.js';

export function playRepairCommands(dice: Dice): void {
  for (const play of [checkDamage, repair, locate]) play(dice, new ModelCluster(dice, 3));
}

function request(cluster: ModelCluster, content: object): Parameters<PlanCallback> {
  return cluster.run<Parameters<PlanCallback>>((done) =>
    runRepairRequest(cluster.access, JSON.stringify(content), done, () => done('passed on')),
  );
}

function checkDamage(dice: Dice, cluster: ModelCluster): void {
  const [a, b, c] = dice.subset(3, 3, cluster.members) as [string, string, string];
  const [owners, { plan }] = [cluster.plannedOwners, cluster];
  const [slot, at] = [dice.pick(slotsOf(owners, a)), dice.pick([0, -10_000])];
  const [absent, absence] = [
    dice.pick([b, c]),
    dice.pick([undefined, undefined, undefined, 'unreachable', 'wrongGroup', 'recovering']),
  ];
  const [isWaiting, expected] = [absence !== undefined && absent === b, [] as string[]];
  const damage = dice.pick(['noOwner', 'twoOwners', 'stuckMove', 'stuckTransaction', 'orphan']);
  const lock = { from: b, transaction: 1, shards: [slot], at };
  if (damage === 'noOwner') {
    cluster.setOwners(owners.with(slot, ''));
    if (!absence) expected.push(`noOwner ${a} ${slot}: repair ${a} --accept-loss`);
  } else if (damage === 'twoOwners') {
    cluster.update(b, { owned: rangesOf([...slotsOf(owners, b), slot]) });
    if (!isWaiting) expected.push(`twoOwners ${a},${b} ${slot}: repair ${b} --accept-loss`);
  }
  const remedy = absence && makeAbsent(dice, cluster, absent, absence);
  if (damage === 'stuckMove') {
    cluster.update(a, { open: [{ first: slot, last: slot, to: b, move: 1, at }] });
    if (isWaiting || at < 0)
      expected.push(`stuckMove ${a},${b} ${slot}: ${isWaiting ? remedy : `repair ${a}`}`);
  } else if (damage === 'orphan' || damage === 'stuckTransaction') {
    const holders = damage === 'orphan' || isWaiting ? [a] : [a, b];
    for (const name of holders) {
      cluster.update(name, { transactions: [lock] });
      if (holders.length === 1 || at < 0)
        expected.push(
          `stuckTransaction ${b},${name} ${slot}: ${isWaiting ? remedy : `repair ${b}`}`,
        );
    }
  }
  if (dice.oneIn(4)) {
    expected.length = 0;
    cluster.clock.schedule(500, () => {
      cluster.setOwners(owners);
      for (const name of [a, b]) {
        const { open, transactions = [] } = cluster.groups[name]!.status;
        cluster.update(name, {
          open: open.map((it) => ({ ...it, move: 2 })),
          transactions: transactions.map((it) => ({ ...it, transaction: 2 })),
        });
      }
    });
  }
  if (absence) expected.push(`${absence} ${absent} : ${remedy}`);
  if (dice.oneIn(10)) {
    for (const name of [a, b]) cluster.hosted.set(name, copyOf(cluster.groups[name]!));
    expected.splice(0, 9, `displaced ${a} : locate ${c}=HOST:PORT`);
  }
  const [{ problems }] = cluster.run<[CheckReport]>((done) => checkShards(cluster.access, done));
  const found = problems.map(({ type, groups, slots, repair }) =>
    `${type} ${groups.join()} ${shardsIn(slots).join()}: ${repair}`.replace(
      'raftchart shards ',
      '',
    ),
  );
  checkSame('the problems that a check reports', found.sort(), expected.sort());
  check(cluster.plan === plan && cluster.commands.length === 0, 'a check changes the cluster');
}

/** Keeps a group from serving, and returns the command that helps. */
function makeAbsent(dice: Dice, cluster: ModelCluster, name: string, absence: string): string {
  const group = cluster.groups[name]!;
  if (absence === 'recovering') {
    cluster.update(name, { recovery: { id: '', plan: 1, taken: {} } });
    return `repair ${name}`;
  }
  const isCopy = absence === 'wrongGroup' && dice.oneIn(2);
  const change = isCopy ? { plan: { ...cluster.plan, epoch: 'other' } } : { identity: { id: 'x' } };
  if (absence === 'wrongGroup')
    cluster.groupAt.set(group.address, { ...group, status: { ...group.status, ...change } });
  group.health = dice.pick(['mute', 'leaderless']);
  return isCopy ? `locate ${name}=${group.address}` : `remove ${name} --accept-loss`;
}

function repair(dice: Dice, cluster: ModelCluster): void {
  const [groups, name] = [dice.subset(1, 2, cluster.members), dice.pick(cluster.members)];
  const [group, isNamed] = [cluster.groups[name]!, groups.includes(name)];
  const isForbidden = dice.pick<() => unknown>([
    () => groups.splice(0),
    () => groups.push('main/4'),
    () => (group.health = dice.pick(['mute', 'leaderless'])),
    () => void (group.failure = 'unknown'),
    () => {
      cluster.update(name, { identity: undefined });
      return isNamed || name === 'main';
    },
    () => {
      const recovery = {
        id: '',
        plan: dice.between(0, 1),
        asOfMs: dice.pick([undefined, 1, 1]),
        taken: {},
      };
      const owner = dice.pick(cluster.members);
      cluster.update(name, { recovery, owned: cluster.groups[owner]!.status.owned });
      return recovery.asOfMs && recovery.plan > 0 && owner !== name && groups.includes(owner);
    },
  ])();
  const [error] = request(cluster, { type: 'repair', groups });
  checkSame(
    'the repaired groups',
    cluster.commands.map((it) => it.group).sort(),
    isForbidden ? [] : groups.sort(),
  );
  checkSame('the failure of a repair', !!error, !!isForbidden || (isNamed && !!group.failure));
}

function copyOf(group: ModelGroup, id = group.name): ModelGroup {
  const address = addressOf(group.name, 'new');
  return {
    ...group,
    address,
    status: { ...group.status, identity: { id, displaced: { s1: address } } },
  };
}

function locate(dice: Dice, cluster: ModelCluster): void {
  const hosted = dice.pick([['main'], ['main/2'], ['main', 'main/2']] as string[][]);
  if (dice.oneIn(4))
    cluster.knownPlan = {
      ...cluster.plan,
      groups: { main: [addressOf('main')], 'main/2': [addressOf('main/2')] },
    };
  cluster.change({ type: 'limit', bytesPerSecond: 1 });
  const [given, fates] = [{} as Record<string, string[]>, new Set<string>()];
  const [before, reached] = [cluster.plan, [] as ModelGroup[]];
  for (const name of cluster.members) {
    const isHosted = hosted.includes(name);
    const isRare = !isHosted && dice.oneIn(3);
    const fate = dice.pick(
      isRare
        ? ['namesake', 'down', 'unlisted', 'left out', 'left out']
        : ['stayed', 'stayed', 'moved', 'moved', 'copied'],
    );
    const original = cluster.groups[name]!;
    const group = fate === 'stayed' ? original : copyOf(original, fate === 'namesake' ? 'x' : name);
    fates.add(fate);
    if (fate !== 'down') cluster.groupAt.set(group.address, group);
    if (fate !== 'stayed' && fate !== 'copied') original.health = 'mute';
    if (isHosted) cluster.hosted.set(name, group);
    else if (fate === 'stayed' && dice.oneIn(2)) fates.add('omitted');
    else given[name] = fate === 'left out' ? [] : [group.address];
    if (fate === 'unlisted') group.address = original.address;
    if (fate !== 'left out') reached.push(group);
    if (dice.oneIn(12)) group.failure = 'notDone';
  }
  if (dice.oneIn(12)) given['main/4'] = [dice.pick([addressOf('main/4'), 'x', 'a b'])];
  const isForbidden =
    ['namesake', 'down', 'unlisted'].some((fate) => fates.has(fate)) ||
    (fates.has('copied') && fates.has('stayed')) ||
    (fates.has('omitted') && cluster.access.displacedGroup() !== undefined) ||
    (cluster.knownPlan !== undefined && !('main/3' in given)) ||
    given.main?.length === 0 ||
    'main/4' in given;
  const type = dice.pick(['locate', 'locate', 'locate', 'join']);
  const [error, plan] = request(cluster, { type, groups: given });
  const [only = '', ...others] = Object.keys(given);
  const hasMoved =
    only in (cluster.knownPlan ?? before).groups &&
    given[only]!.length > 0 &&
    cluster.groups[only]!.health !== 'up';
  checkSame(
    'whether a join is left to the planner',
    error === 'passed on',
    type === 'join' && (!hasMoved || others.length > 0),
  );
  const isChange = ['moved', 'copied', 'left out'].some((fate) => fates.has(fate));
  if (isForbidden || !isChange)
    checkSame('the commands of a refused or needless relocation', cluster.commands, []);
  if (error === 'passed on') return;
  const fails = isForbidden || (isChange && reached.some(({ failure }) => failure));
  check(fails === !!error, 'a relocation is misjudged:', [...fates], given, error);
  if (fails) return;
  checkSame('the epoch', plan!.epoch, isChange ? 'random' : undefined);
  for (const { status } of reached) checkSame('the plan of a relocated group', status.plan, plan);
  for (const name of cluster.members)
    checkSame(
      'the new addresses',
      addressesOf(plan!, name),
      reached.filter((it) => it.name === name).map((it) => it.address),
    );
}
