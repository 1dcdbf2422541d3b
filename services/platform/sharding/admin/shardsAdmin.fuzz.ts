/**
 * Runs the commands that report, preview and change the plan, on a random cluster with unfinished
 * moves, silent groups and a process that lags. Reports must match the cluster slot by slot. A
 * change is refused exactly if a documented rule forbids it, and otherwise does what it previews.
 */

import {
  attempt,
  checkFields,
  checkSame,
} from '../../../../properties/evidence/searches/components/checks.js';
import { type Dice } from '../../../../testSupport/runs/dice.js';
import { check } from '../../../../testSupport/runs/programChecks.js';
import { planErrorCodeOf } from '../shards/planErrors.js';
import { addressesOf, type ShardConfiguration, unplanned } from '../shards/shardConfiguration.js';
import {
  addressOf,
  groupNames,
  ModelCluster,
  slotCount,
  slotsOf,
} from '../testSupport/modelCluster.fixture.js';
import { drawRange, rangesOf, shardsIn } from '../testSupport/shardLists.fixture.js';
import { type GroupDirectory } from './groupDirectory.js';
import { type MovesPreview } from './movePreview.js';
import { type PlanRequest } from './planRequests.js';
import { ShardsAdmin } from './shardsAdmin.js';
import { type ShardsReport } from './shardsReport.js';

type Reply<T> = [error: string | undefined, result?: T];

export function drawPlanRequest(dice: Dice, members: readonly string[]): PlanRequest {
  const [groups, joining] = [
    dice.subset(1, Math.min(2, members.length), members),
    dice.pick(groupNames.slice(1)),
  ];
  return dice.pick<PlanRequest>([
    { type: 'join', groups: { [joining]: [addressOf(joining)] } },
    { type: 'join', groups: { 'main/4': [addressOf('main/4')] } },
    { type: 'leave', groups },
    { type: 'lose', groups },
    { type: 'move', ...drawRange(dice, slotCount), group: groups[0]! },
    { type: 'limit', bytesPerSecond: dice.between(0, 2) },
    { type: 'rebalance' },
    { type: 'cancel' },
  ]);
}

export function playPlanCommands(dice: Dice): void {
  const run = new CommandRun(dice);
  run[dice.pick(['report', 'directory', 'malformed'])]();
  run.change();
}

class CommandRun {
  readonly #dice: Dice;
  readonly #cluster: ModelCluster;
  readonly #commands: ShardsAdmin['commands'];
  readonly #owners: string[];
  readonly #silent: string[];

  constructor(dice: Dice) {
    const cluster = new ModelCluster(dice, dice.pick([1, 2, 3, 3, 3]));
    const { members, plan: firstPlan } = cluster;
    [this.#dice, this.#cluster, this.#owners] = [dice, cluster, cluster.plannedOwners];
    this.#commands = new ShardsAdmin(cluster.access).commands;
    for (const event of dice.list(0, 2 * firstPlan.number, () => drawPlanRequest(dice, members)))
      if (event.type === 'leave' || event.type === 'move' || event.type === 'limit')
        attempt(() => cluster.change(event));
    if (firstPlan.number > 0 && dice.oneIn(4))
      cluster.change({ type: 'locate', groups: { main: [] } });
    for (const [slot, to] of cluster.plannedOwners.entries()) {
      const [from, open] = [this.#owners[slot]!, [{ first: slot, last: slot, to, move: 1, at: 0 }]];
      if (dice.oneIn(3)) this.#owners[slot] = to;
      else if (from !== to && dice.oneIn(2)) cluster.update(from, { open });
    }
    cluster.setOwners(this.#owners);
    this.#silent = members.filter(() => dice.oneIn(4));
    for (const name of members) {
      const group = cluster.groups[name]!;
      if (dice.oneIn(2)) cluster.update(name, { fronts: { s1: 'recorded.invalid:1' } });
      if (dice.oneIn(5)) group.flaw = { query: 'sizes', isUnknown: !dice.oneIn(3) };
      if (!this.#silent.includes(name)) continue;
      group.health = dice.pick(['up', 'mute', 'leaderless']);
      group.flaw = { query: dice.pick(['status', 'count']), isUnknown: false };
    }
    if (!this.#silent.includes('main'))
      cluster.knownPlan = dice.pick([undefined, firstPlan, unplanned]);
  }

  report(): void {
    const [cluster, owners] = [this.#cluster, this.#owners];
    const [{ members, plannedOwners }, lockAgeMs] = [cluster, this.#dice.pick([-9_000, 1_000])];
    const transactions = [{ from: 'main', transaction: 1, shards: [0], at: -lockAgeMs }];
    for (const name of members)
      cluster.update(name, { transactions, blocked: [{ to: 'main', reason: 'full' }] });
    const { groups } = cluster.run<Reply<ShardsReport>>(this.#commands.shards)[1]!;
    checkSame(
      'the reported groups',
      groups.map(({ name }) => name),
      members,
    );
    for (const group of groups) {
      const [{ name }, slots] = [group, slotsOf(owners, group.name)];
      checkSame(
        'whether a group is reported as silent',
        group.error !== null,
        this.#silent.includes(name),
      );
      checkSame('whether a group leaves', group.isLeaving, name in (cluster.plan.leaving ?? {}));
      if (group.error !== null) continue;
      const rangesPlanned = rangesOf(slotsOf(plannedOwners, name));
      checkFields(name, group, {
        ranges: rangesOf(slots),
        rangesPlanned,
        keys: slots.length,
        servers: [addressOf(name)],
      });
      checkSame('the reported locks', group.waiting.length, Number(lockAgeMs > 0));
      for (const to of members) {
        const due = slots.filter((slot) => to !== name && plannedOwners[slot] === to).length;
        const now = cluster.groups[name]!.status.open.filter((move) => move.to === to).length;
        const expected = { to, slots: due, now, paused: to === 'main' ? 'full' : undefined };
        checkSame(
          'the slots that leave',
          group.leaving.find((it) => it.to === to),
          due ? expected : undefined,
        );
      }
    }
  }

  directory(): void {
    const cluster = this.#cluster;
    const { groups } = cluster.run<Reply<GroupDirectory>>(this.#commands.groups)[1]!;
    checkSame(
      'the listed groups',
      groups.map(({ name }) => name),
      cluster.access.plan().number ? cluster.members : [],
    );
    for (const { name, servers } of groups) {
      const [{ health, status, address }, isSilent] = [
        cluster.groups[name]!,
        this.#silent.includes(name),
      ];
      if (isSilent && addressesOf(cluster.plan, name).length === 0) continue;
      const front = (!isSilent && status.fronts.s1) || addressOf(name, 'front');
      checkSame(
        'a listed server',
        servers[0],
        health === 'mute' ? { id: null, address, front: null } : { id: 's1', address, front },
      );
    }
  }

  malformed(): void {
    const [dice, cluster, address] = [this.#dice, this.#cluster, addressOf('main/4')];
    const request = drawPlanRequest(dice, cluster.members);
    const groups = dice.pick([
      { 'other/2': [address] },
      { 'main/4': [] },
      { 'main/4': [address, 'x'] },
    ]);
    const field = dice.pick(Object.keys(request));
    const damaged = [
      null,
      { type: 'join', groups },
      { ...request, [field]: null },
      { ...request, type: 'emptied' },
    ];
    const text = JSON.stringify(dice.pick(damaged)).slice(dice.pick([0, 0, 0, 1]));
    const [error] = cluster.run<Reply<unknown>>((done) =>
      this.#commands[dice.pick(['plan', 'preview'])](text, done),
    );
    check(
      error !== undefined && cluster.clock.scheduled === 0,
      'a malformed request is run:',
      text,
    );
  }

  change(): void {
    const [dice, cluster] = [this.#dice, this.#cluster];
    const [before, request] = [cluster.plan, drawPlanRequest(dice, cluster.members)];
    const isForbidden =
      (request.type === 'join' && this.#spoilJoin(request)) || this.#isForbidden(request);
    const [text, failure] = [
      JSON.stringify(request),
      dice.oneIn(6) ? dice.pick(['unknown', 'notDone']) : undefined,
    ];
    for (const group of Object.values(cluster.groups)) group.failure = failure;
    const [, preview] = cluster.run<Reply<MovesPreview>>((done) =>
      this.#commands.preview(text, done),
    );
    checkSame('the commands of a dry run', cluster.commands, []);
    const [error, plan] = cluster.run<Reply<ShardConfiguration>>((done) =>
      this.#commands.plan(text, done),
    );
    if (isForbidden)
      return check(
        !!error && cluster.commands.length === 0,
        'a forbidden change is sent:',
        request,
      );
    if (failure !== undefined) {
      checkSame('the error of a lost change', planErrorCodeOf(error!), 'plannerUnreachable');
      return checkSame(
        'doubt about a change',
        error!.includes('may or may not'),
        failure === 'unknown',
      );
    }
    check(cluster.commands.length > 0, 'a valid change is not sent:', request, error);
    checkSame('the error of a change', error, cluster.refusal);
    if (error !== undefined) {
      const remaining = cluster.members.filter(
        (name) => request.type === 'lose' && !request.groups.includes(name),
      );
      checkSame('the survivors of a refused loss', remaining, []);
      check(request.type !== 'join' || preview !== undefined, 'a repeated join has no preview');
      return checkSame('the plan after a refusal', cluster.plan.ranges, before.ranges);
    }
    checkSame('the returned plan', plan, cluster.plan);
    if (request.type === 'cancel')
      checkSame('the plan after a cancel', cluster.plannedOwners, this.#owners);
    if (request.type === 'join' && !this.#silent.includes('main'))
      checkSame('the addresses of the first group', addressesOf(plan!, 'main'), [
        addressOf('main'),
      ]);
    checkSame('the previewed limit', preview!.bytesPerSecond, plan!.moveBytesPerSecond);
    if (this.#silent.length < 2) this.#checkPreview(preview!);
  }

  #checkPreview({ moves }: MovesPreview): void {
    const [cluster, owners] = [this.#cluster, [...this.#owners]];
    for (const move of moves) {
      const [{ from, to }, slots] = [move, shardsIn(move.ranges)];
      check(from !== to && slots.every((slot) => owners[slot] === from), 'a wrong preview:', move);
      const keys = cluster.groups[from]!.flaw ? null : slots.length;
      checkFields('a previewed move', move, {
        keys,
        bytes: keys && 10 * keys,
        isLost: !cluster.members.includes(from),
      });
      for (const slot of slots) owners[slot] = to;
    }
    checkSame('the owners after the previewed moves', owners, cluster.plannedOwners);
  }

  /** May make the joining group unfit. Returns whether it is. */
  #spoilJoin({ groups }: Extract<PlanRequest, { type: 'join' }>): boolean {
    const [dice, cluster, name] = [this.#dice, this.#cluster, Object.keys(groups)[0]!];
    const group = cluster.groups[name]!;
    if (name in (cluster.plan.leaving ?? {}))
      return this.#silent.includes(name) || this.#owners.includes(name);
    if (dice.oneIn(2)) return false;
    if (cluster.members.includes(name)) {
      const [address, founding] = [addressOf(name, 'alias'), dice.pick([name, 'other'])];
      Object.assign(groups, { [name]: [address] });
      cluster.groupAt.set(address, { ...group, founding });
      return founding !== name || this.#silent.includes(name);
    }
    const other = dice.pick<Partial<ShardConfiguration>>([
      { epoch: 'x' },
      { identities: { main: { id: 'x', life: 0 } } },
      { identities: {}, takeovers: [99, 99, 99, 99] },
    ]);
    dice.pick([
      () => (group.health = dice.pick(['mute', 'leaderless'])),
      () => (group.flaw = { query: dice.pick(['status', 'count']), isUnknown: true }),
      () => cluster.update(name, { owned: rangesOf([0]) }),
      () => cluster.update(name, { plan: { ...cluster.plan, number: 1, ...other } }),
    ])();
    return true;
  }

  #isForbidden(request: PlanRequest): boolean {
    const [{ plan, members, groups }, silent] = [this.#cluster, this.#silent];
    const isSilent = (name: string | undefined) => silent.includes(name!);
    const responding = members.filter((name) => !isSilent(name)).map((name) => groups[name]!);
    const { planner = 'main' } = plan;
    if (request.type === 'lose') {
      const successor = [planner, ...members].find((name) => !request.groups.includes(name));
      return !request.groups.every(isSilent) || isSilent(successor ?? planner);
    }
    if (isSilent(planner)) return true;
    switch (request.type) {
      case 'leave': {
        const successor = [planner, ...Object.keys(plan.groups)].find(
          (name) => !request.groups.includes(name),
        );
        return [...request.groups, successor].some(isSilent);
      }
      case 'move': {
        const moving = shardsIn(responding.flatMap(({ status }) => status.open));
        return isSilent(request.group) || shardsIn([request]).some((slot) => moving.includes(slot));
      }
      case 'limit':
        return request.bytesPerSecond > 0 && responding.some(({ flaw }) => flaw?.isUnknown);
      default:
        return silent.length > { rebalance: 0, cancel: 1, join: Infinity }[request.type];
    }
  }
}
