/**
 * Programs of the search `shards` in which groups lose the ends of their logs again and again, and
 * are recovered, while shards move and transactions run. At the end one group may be given up.
 */

import { backoffMs } from '../../../../actors/time/retry.js';
import { responseTimeoutMs } from '../../../../services/platform/sharding/admin/fetchGroupStates.js';
import {
  ownerOf,
  rangeContaining,
} from '../../../../services/platform/sharding/shardable/shardRanges.js';
import { isRecovering } from '../../../../services/platform/sharding/shards/identity/groupIdentity.js';
import { ownershipProblems } from '../../../../services/platform/sharding/shards/identity/ownershipProblems.js';
import { shouldAdopt } from '../../../../services/platform/sharding/shards/identity/provisionalPlan.js';
import { repairObstacle } from '../../../../services/platform/sharding/shards/identity/reconcileOwners.js';
import {
  allShards,
  type RollbackGroup,
  RollbackGroups,
} from '../../../../services/platform/sharding/testSupport/rollbackGroups.fixture.js';
import { Dice } from '../../../../testSupport/runs/dice.js';

export const rollbackLawName = 'Intact Groups Lose Nothing';

const outageMs = 12_000;
/** The time for a request that fails, one that succeeds, and a commit, in ms. */
const returnMs = 600;
const settleMsMax = 25_000;

/** Plays the run of a seed. Returns a description of its failure, if it has one. */
export function playRollbacks(seed: number): string | undefined {
  try {
    new Rollbacks(new Dice(seed)).play();
    return undefined;
  } catch (error) {
    return `${rollbackLawName}: ${(error as Error).message}`;
  }
}

class Rollbacks {
  readonly #dice: Dice;
  readonly #cluster: RollbackGroups;
  /** The length of each log once its group had joined. No rollback goes further. */
  readonly #joinedLengths: ReadonlyMap<RollbackGroup, number>;
  /** For each shard, the sum that must survive because only intact groups have had it since. */
  readonly #safeSums = allShards.map(() => 0);

  constructor(dice: Dice) {
    let delaysMs = [1];
    this.#dice = dice;
    this.#cluster = new RollbackGroups(['a', 'b', 'c'], () => dice.pick(delaysMs));
    this.#cluster.run(1_000);
    this.#writeAll();
    this.#joinedLengths = new Map(this.#cluster.groups.map((group) => [group, group.logLength]));
    delaysMs = [1, 1, 2, 5, 10, 20, 90];
  }

  play(): void {
    const [dice, cluster] = [this.#dice, this.#cluster];
    if (dice.oneIn(3)) this.#outlast(dice.pick(cluster.groups));
    for (let count = dice.between(8, 30); count > 0; count--) {
      this.#disturb(dice.pick(cluster.groups));
      cluster.run(dice.pick([0, 5, 10, 20, 40, 80, 250, 700]));
      this.#writeAll();
    }
    for (const group of cluster.groups) if (!group.isUp) group.restart();
    const lost = dice.oneIn(3) ? dice.pick(cluster.groups) : undefined;
    if (lost !== undefined) this.#forgive(lost);
    lost?.stop();
    // `shards remove --accept-loss` first waits for the group to respond.
    if (lost !== undefined) cluster.run(responseTimeoutMs);
    const first = cluster.groups.find(({ isUp }) => isUp)!;
    for (
      let ms = 0;
      ms < settleMsMax && (ms < 1_000 || this.#unfinishedWork() !== undefined);
      ms += 500
    ) {
      if (lost !== undefined && first.status.plan.lost === undefined)
        first.control({ order: 'plan', event: { type: 'lose', groups: [lost.name] } });
      cluster.run(500);
    }
    const problem = this.#unfinishedWork();
    if (problem !== undefined) throw new Error(problem);
    this.#writeAll();
    if (lost !== undefined) this.#bringBack(lost);
  }

  /**
   * A lost group that returns stops serving as soon as it has reached any other group. If it holds
   * a plan that the planner has missed, the planner must first reach it and merge that plan.
   */
  #bringBack(lost: RollbackGroup): void {
    const cluster = this.#cluster;
    const { plan } = cluster.groups.find(({ isUp }) => isUp)!.status;
    const hasMissedPlan = !shouldAdopt(lost.name, lost.status, plan);
    const limitMs = hasMissedPlan ? backoffMs('planBroadcast', Infinity) + 2 * returnMs : returnMs;
    const down = this.#dice.pick(cluster.groups);
    if (!hasMissedPlan) down.stop();
    lost.hasMonitor = this.#dice.oneIn(2);
    lost.restart();
    cluster.run(limitMs, true);
    if (allShards.some((shard) => typeof lost.apply({ shard, by: 0 }) === 'number'))
      throw new Error(`the lost group ${lost.name} still serves ${limitMs} ms after its return`);
    cluster.run(returnMs, true);
    lost.stop();
    this.#writeAll();
  }

  /** Transactions meet a long outage. All stay atomic, and only those that need the group wait. */
  #outlast(down: RollbackGroup): void {
    const [dice, cluster] = [this.#dice, this.#cluster];
    const shardOf = (group: RollbackGroup) => allShards.find((each) => group.serves(each))!;
    // Each transaction adds a bit of its own.
    const transactions = dice.list(2, 3, (n) => {
      const skipped = dice.between(0, 3);
      return cluster.groups
        .filter((_, k) => k !== skipped)
        .map((group) => ({ group: group.name, commands: [{ shard: shardOf(group), by: 2 << n }] }));
    });
    for (const parts of transactions)
      cluster.group(parts[0]!.group).transact({ order: 'begin', parts });
    cluster.run(dice.between(0, 600));
    down.stop();
    cluster.run(outageMs);
    for (const { name, isUp, status } of cluster.groups) {
      if (isUp && status.transactions?.some(({ groups }) => groups?.includes(down.name) === false))
        throw new Error(`${name} keeps the locks of a transaction that does not need ${down.name}`);
    }
    down.restart();
    cluster.run(outageMs);
    for (const parts of transactions) {
      const bits = parts.map(
        ({ commands: [command] }) => cluster.add(command!.shard, 0)! & command!.by,
      );
      if (new Set(bits).size > 1) throw new Error(`${JSON.stringify(parts)} was applied in part`);
    }
  }

  #disturb(group: RollbackGroup): void {
    const [dice, cluster] = [this.#dice, this.#cluster];
    const kind = dice.between(1, 14);
    if (kind <= 6) cluster.move(dice.pick(allShards), group.name);
    else if (kind <= 9) this.#beginTransaction(group);
    else if (kind <= 12) this.#rollBack(group);
    else if (kind === 13) group[dice.pick(['stop', 'restart'])]();
    else if (repairObstacle([group.name], this.#survey(cluster.groups)) === undefined)
      group.control({ order: 'recover', id: cluster.newId() });
  }

  /** Recovers a group from a server that lags, and that may have uncommitted plans. */
  #rollBack(group: RollbackGroup): void {
    const dice = this.#dice;
    this.#forgive(group);
    // A group in the middle of a repair does not count as intact.
    for (const other of this.#cluster.groups)
      if (isRecovering(other.status)) this.#forgive(other, false);
    group.restoreTo(
      Math.max(group.logLength - dice.between(0, 30), this.#joinedLengths.get(group)!),
    );
    group.stop();
    for (const shard of dice.subset(0, dice.pick([0, 3]), allShards)) {
      const { name } = dice.pick(this.#cluster.groups);
      group.control({
        order: 'plan',
        event: { type: 'move', first: shard, last: shard, group: name },
      });
    }
    group.recoverTo(group.logLength);
  }

  #survey(groups: readonly RollbackGroup[]) {
    return new Map(groups.map(({ name, status }) => [name, status]));
  }

  #forgive({ status }: RollbackGroup, mayOwnAny = isRecovering(status)): void {
    for (const shard of allShards)
      if (mayOwnAny || rangeContaining(status.owned, shard) !== undefined)
        this.#safeSums[shard] = 0;
  }

  /** Begins a transaction with one shard of this and each later group. Recovery coordinates it. */
  #beginTransaction(first: RollbackGroup): void {
    const parts = this.#cluster.groups.flatMap((group) => {
      const shard = allShards.find((each) => group.serves(each));
      if (shard === undefined || group.name < first.name) return [];
      return { group: group.name, commands: [{ shard, by: 1 }] };
    });
    if (parts.length < 2) return;
    const from = parts[0]!.group;
    const begun = this.#cluster.group(from).transact({ order: 'begin', parts });
    if (begun.verdict !== 'begun' || parts.length < 3) return;
    const [{ transaction, life, floor }, { group, commands }] = [begun, parts[1]!];
    this.#cluster
      .group(group)
      .transact({ order: 'hold', from, transaction, life, floor, commands });
  }

  #writeAll(): void {
    for (const shard of allShards) {
      const [sum, safeSum] = [this.#cluster.add(shard, 1), this.#safeSums[shard]!];
      if (sum === undefined) continue;
      if (sum <= safeSum) throw new Error(`shard ${shard} fell from ${safeSum} to ${sum - 1}`);
      this.#safeSums[shard] = sum;
    }
  }

  #unfinishedWork(): string | undefined {
    const cluster = this.#cluster;
    const running = cluster.groups.filter(({ isUp }) => isUp);
    const { plan } = running[0]!.status;
    const busy = running.find(
      ({ status }) => status.open[0] ?? status.transactions ?? status.recovery,
    );
    if (busy !== undefined) return `${busy.name} is stuck at ${JSON.stringify(busy.status)}`;
    const shard = allShards.find(
      (each) => cluster.serversOf(each).join() !== ownerOf(plan.ranges, each),
    );
    if (shard !== undefined) return `shard ${shard} is not served as the plan says`;
    const survey = this.#survey(running);
    const [problem] = ownershipProblems(plan, [survey, survey], cluster.clock.wallMs());
    return problem && `the check reports ${JSON.stringify(problem)}`;
  }
}
