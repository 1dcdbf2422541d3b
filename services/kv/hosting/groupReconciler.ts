/**
 * A reconciliation loop for the groups of a process. It adds new groups to the plan, keeps the
 * recorded addresses of servers up to date, and balances leaders across processes.
 */
import type { Cancel, Clock } from '../../../actors/time/clock.js';
import type { ServerId } from '../../../machines/entry.js';
import type { ShardsEvent } from '../../shards/nextConfiguration.js';
import { addressesOf, isMember, type ShardConfiguration } from '../../shards/shardConfiguration.js';
import type { ShardOrder } from '../../shards/shardOrder.js';
import type { ShardStatus } from '../../shards/shardStatus.js';
import { groupNumber } from './groupName.js';
import { LeaderSpread, type SpreadGroup } from './leaderSpread.js';

/** What the reconciler needs from a hosted group. */
export interface KeptGroup extends SpreadGroup {
  shardStatus(): ShardStatus;
  /** Submits a shard control command. `done` receives an error if it failed. */
  order(order: ShardOrder, done: (refusal: string | undefined) => void): void;
}

export interface GroupUpkeepOptions {
  /** This process's server id, which is the same in each group. */
  readonly id: ServerId;
  /** The `host:port` at which Redis clients reach this process. */
  readonly front: string;
  readonly groups: readonly KeptGroup[];
  readonly clock: Clock;
  /** The newest plan known to this process. */
  readonly plan: () => ShardConfiguration;
  /** Requests a change of the plan. */
  readonly change: (event: ShardsEvent, done: (refusal: string | undefined) => void) => void;
  readonly tell: (line: string) => void;
}

/** Interval between reconciliation passes, in ms. */
const lookMs = 250;

/** How long new groups wait for a leaderless one, in ms. Joining together moves fewer slots. */
const togetherMs = 10_000;

/** Delay before a failed action is retried, in ms. */
const againMs = 2_000;
/** Number of consecutive failures after which an action is logged. */
const refusalsMax = 3;

export class GroupUpkeep {
  readonly #options: GroupUpkeepOptions;
  readonly #spread: LeaderSpread;
  /**
   * For each action, the earliest time of its next attempt, in monotonic ms; infinite while it
   * runs.
   */
  readonly #busy = new Map<string, number>();
  /** Consecutive failures of each action. A few are normal, for example during an election. */
  readonly #refusals = new Map<string, number>();
  #newSinceMs: number | undefined;
  #cancel: Cancel | undefined;
  #isStopped = false;

  constructor(options: GroupUpkeepOptions) {
    this.#options = options;
    this.#spread = new LeaderSpread(options);
  }

  /** Runs passes until `stop` is called. */
  start(): void {
    if (this.#isStopped) return;
    this.#look();
    this.#cancel = this.#options.clock.schedule(lookMs, () => this.start());
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancel?.();
  }

  #look(): void {
    const { groups, plan: newest } = this.#options;
    const plan = newest();
    if (groups.length > 1) {
      this.#joinNew(plan);
      this.#spread.look();
    }
    if (plan.number === 0) return;
    for (const group of groups) {
      this.#announce(group);
      if (!group.isLeader) continue;
      this.#locate(group, plan);
      this.#forget(group);
    }
  }

  /** The leader of the first hosted group adds the groups that were never in a plan. */
  #joinNew(plan: ShardConfiguration): void {
    const { groups, clock } = this.#options;
    const [first] = groups;
    const isNew = (group: KeptGroup) =>
      group.shardStatus().plan.number === 0 && !isMember(plan, group.name);
    const newcomers = groups.filter(isNew);
    const isPlanner = plan.number > 0 || groupNumber(first!.name) === 1;
    if (newcomers.length === 0 || !first!.isLeader || !isPlanner) {
      this.#newSinceMs = undefined;
      return;
    }
    this.#newSinceMs ??= clock.monotonicMs();
    const ready = newcomers.filter((group) => group.leaderId() !== undefined);
    const isLate = clock.monotonicMs() >= this.#newSinceMs + togetherMs;
    // The first group only enters the plan together with a second one.
    if (ready.every((group) => group === first)) return;
    if (ready.length < newcomers.length && !isLate) return;
    const joining = ready.map((group) => [group.name, votersOf(group)]);
    this.#once('new groups cannot join yet', (done) =>
      this.#options.change({ type: 'join', groups: Object.fromEntries(joining) }, done),
    );
  }

  /**
   * Records this process's Redis address and leadership in the group's log, for other processes.
   */
  #announce(group: KeptGroup): void {
    const { id: server, front } = this.#options;
    const { isLeader } = group;
    const { fronts, leader, plan } = group.shardStatus();
    const isKnown = fronts[server] === front && (!isLeader || leader === server);
    // A group accepts no announcement before it has received a plan.
    if (group.leaderId() === undefined || isKnown || plan.number === 0) return;
    this.#once(`cannot record the Redis address in ${group.name}`, (done) =>
      group.order({ order: 'announce', server, front, isLeader }, done),
    );
  }

  /** Deletes the Redis address of a removed server, so that clients are not redirected to it. */
  #forget(group: KeptGroup): void {
    const { members, membersWanted } = group.status();
    const isMember = (server: ServerId) => members.some(({ id }) => id === server);
    const gone = Object.keys(group.shardStatus().fronts).find((server) => !isMember(server));
    if (gone === undefined || membersWanted.length > 0) return;
    this.#once(`cannot delete the Redis address of ${gone} in ${group.name}`, (done) =>
      group.order({ order: 'announce', server: gone, front: '' }, done),
    );
  }

  /** Updates the group's addresses in the plan after a membership change. */
  #locate(group: KeptGroup, plan: ShardConfiguration): void {
    const { name } = group;
    const [voters, known] = [votersOf(group), addressesOf(plan, name)];
    const isKnown = voters.length === known.length && voters.every((one) => known.includes(one));
    if (isKnown || voters.length === 0 || !isMember(plan, name)) return;
    const groups = { [name]: voters };
    this.#once(`cannot update the addresses of ${name} in the plan`, (done) =>
      this.#options.change({ type: 'locate', groups }, done),
    );
  }

  /** Runs an action unless it is running or backing off. `failureText` identifies it in the log. */
  #once(otherwise: string, run: (done: (refusal: string | undefined) => void) => void): void {
    const { clock, tell } = this.#options;
    if ((this.#busy.get(otherwise) ?? 0) > clock.monotonicMs()) return;
    this.#busy.set(otherwise, Number.POSITIVE_INFINITY);
    run((refusal) => {
      this.#busy.set(otherwise, refusal === undefined ? 0 : clock.monotonicMs() + againMs);
      const times = refusal === undefined ? 0 : (this.#refusals.get(otherwise) ?? 0) + 1;
      this.#refusals.set(otherwise, times);
      if (times === refusalsMax) tell(`${otherwise}: ${refusal}; retrying`);
    });
  }
}

function votersOf(group: KeptGroup): readonly string[] {
  const { members, membersWanted } = group.status();
  if (membersWanted.length > 0) return [];
  return members.filter(({ role }) => role === 'voter').map(({ address }) => address);
}
