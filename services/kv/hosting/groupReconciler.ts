/**
 * What a process does by itself for the groups of which it has servers, so that nobody has to: new
 * groups join the plan, it learns where servers are, and leaders are spread over the processes.
 */
import type { Cancel, Clock } from '../../../actors/time/clock.js';
import type { ServerId } from '../../../machines/entry.js';
import type { ShardsEvent } from '../../shards/nextConfiguration.js';
import { addressesOf, isMember, type ShardConfiguration } from '../../shards/shardConfiguration.js';
import type { ShardOrder } from '../../shards/shardOrder.js';
import type { ShardStatus } from '../../shards/shardStatus.js';
import { groupNumber } from './groupName.js';
import { LeaderSpread, type SpreadGroup } from './leaderSpread.js';

/** One of the groups, as far as this goes. */
export interface KeptGroup extends SpreadGroup {
  shardStatus(): ShardStatus;
  /** Answers why it was not carried out, if so. */
  order(order: ShardOrder, done: (refusal: string | undefined) => void): void;
}

export interface GroupUpkeepOptions {
  /** The own server's id, in each group. */
  readonly id: ServerId;
  /** Where Redis clients find this process, `host:port`. */
  readonly front: string;
  readonly groups: readonly KeptGroup[];
  readonly clock: Clock;
  /** The newest plan that is known here. */
  readonly plan: () => ShardConfiguration;
  /** Has the plan changed. */
  readonly change: (event: ShardsEvent, done: (refusal: string | undefined) => void) => void;
  readonly tell: (line: string) => void;
}

/** So often it looks whether there is something to do, ms. */
const lookMs = 250;

/** For a group without a leader the other new ones wait so long, ms: one join moves less. */
const togetherMs = 10_000;

/** What was refused is tried again in so long, ms, */
const againMs = 2_000;
/** and told after so many times. */
const refusalsMax = 3;

export class GroupUpkeep {
  readonly #options: GroupUpkeepOptions;
  readonly #spread: LeaderSpread;
  /** What is under way, or was refused just now, and when it may be begun again, monotonic ms. */
  readonly #busy = new Map<string, number>();
  /** How often in a row something was refused: elections and the like pass. */
  readonly #refusals = new Map<string, number>();
  #newSinceMs: number | undefined;
  #cancel: Cancel | undefined;
  #isStopped = false;

  constructor(options: GroupUpkeepOptions) {
    this.#options = options;
    this.#spread = new LeaderSpread(options);
  }

  /** Begins to look, until `stop`. */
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

  /** Whoever leads the first of the groups has those join that were never in a plan. */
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
    // The first group is a member with the first one that joins it.
    if (ready.every((group) => group === first)) return;
    if (ready.length < newcomers.length && !isLate) return;
    const joining = ready.map((group) => [group.name, votersOf(group)]);
    this.#once('new groups cannot join yet', (done) =>
      this.#options.change({ type: 'join', groups: Object.fromEntries(joining) }, done),
    );
  }

  /** Where this process is; and that it leads, which processes without a server cannot see. */
  #announce(group: KeptGroup): void {
    const { id: server, front } = this.#options;
    const { isLeader } = group;
    const { fronts, leader, plan } = group.shardStatus();
    const isKnown = fronts[server] === front && (!isLeader || leader === server);
    // A group that was not told of the plan yet takes no announcement.
    if (group.leaderId() === undefined || isKnown || plan.number === 0) return;
    this.#once(`${group.name} cannot be told where Redis clients are`, (done) =>
      group.order({ order: 'announce', server, front, isLeader }, done),
    );
  }

  /** Redis clients are not sent to a server that was removed. */
  #forget(group: KeptGroup): void {
    const { members, membersWanted } = group.status();
    const isMember = (server: ServerId) => members.some(({ id }) => id === server);
    const gone = Object.keys(group.shardStatus().fronts).find((server) => !isMember(server));
    if (gone === undefined || membersWanted.length > 0) return;
    this.#once(`${group.name} cannot be told that ${gone} is gone`, (done) =>
      group.order({ order: 'announce', server: gone, front: '' }, done),
    );
  }

  /** Once members have changed, others would look for it in vain. */
  #locate(group: KeptGroup, plan: ShardConfiguration): void {
    const { name } = group;
    const [voters, known] = [votersOf(group), addressesOf(plan, name)];
    const isKnown = voters.length === known.length && voters.every((one) => known.includes(one));
    if (isKnown || voters.length === 0 || !isMember(plan, name)) return;
    const groups = { [name]: voters };
    this.#once(`other groups cannot be told where ${name} is`, (done) =>
      this.#options.change({ type: 'locate', groups }, done),
    );
  }

  /** `otherwise` says what a refusal means; it is told once. */
  #once(otherwise: string, run: (done: (refusal: string | undefined) => void) => void): void {
    const { clock, tell } = this.#options;
    if ((this.#busy.get(otherwise) ?? 0) > clock.monotonicMs()) return;
    this.#busy.set(otherwise, Number.POSITIVE_INFINITY);
    run((refusal) => {
      this.#busy.set(otherwise, refusal === undefined ? 0 : clock.monotonicMs() + againMs);
      const times = refusal === undefined ? 0 : (this.#refusals.get(otherwise) ?? 0) + 1;
      this.#refusals.set(otherwise, times);
      if (times === refusalsMax) tell(`${otherwise}: ${refusal}; it is tried again`);
    });
  }
}

function votersOf(group: KeptGroup): readonly string[] {
  const { members, membersWanted } = group.status();
  if (membersWanted.length > 0) return [];
  return members.filter(({ role }) => role === 'voter').map(({ address }) => address);
}
