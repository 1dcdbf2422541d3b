/** The invariants of shard moves: safety, liveness and convergence. */
import type { StateMachine } from '../../../actors/applying/stateMachine.js';
import {
  overlap,
  rangeContaining,
  type Shards,
  subtractRange,
} from '../../../services/platform/sharding/shardable/shardRanges.js';
import { isRecovering } from '../../../services/platform/sharding/shards/identity/groupIdentity.js';
import { isNewerPlan } from '../../../services/platform/sharding/shards/shardConfiguration.js';
import type { ShardedStateMachine } from '../../../services/platform/sharding/shards/sharded.js';
import type { ShardStatus } from '../../../services/platform/sharding/shards/shardStatus.js';
import type { AppliedInGroup, GroupsLaw, GroupsWatch } from '../../../sim/groups/groupsLaw.js';
import type { GroupLoss } from '../../../sim/groups/groupsSchedule.js';

/** Reads shard ownership from a group's state machine. */
export interface ShardView {
  readonly shardCount: number;
  /** Returns the shard status. Repeated calls return the same object until the status changes. */
  statusOf(machine: StateMachine<any, any, any, any>): ShardStatus;
  /** Whether the machine serves `shard` without a redirect. Default: derived from `statusOf`. */
  serves?(machine: StateMachine<any, any, any, any>, shard: number): boolean;
}

/** Returns a `ShardView` for state machines that are wrapped with `sharded`. */
export function statusView(shardCount: number): ShardView {
  const statusOf: ShardView['statusOf'] = (machine) =>
    (machine as ShardedStateMachine<any, any, any, any>).shardStatus();
  return { shardCount, statusOf };
}

/** Tracks each group's newest shard status, from the server with the highest applied index. */
export class NewestShardStatuses {
  readonly #view: ShardView;
  readonly #groups = new Map<string, { readonly index: number; readonly status: ShardStatus }>();

  constructor(view: ShardView) {
    this.#view = view;
  }

  /** Records an applied entry. Returns whether the group's status changed. */
  record({ group, index, machine }: AppliedInGroup): boolean {
    const previous = this.#groups.get(group);
    if (previous !== undefined && index <= previous.index) return false;
    const status = this.#view.statusOf(machine);
    this.#groups.set(group, { index, status });
    return status !== previous?.status;
  }

  /** Forgets a group that has lost its majority. */
  forget({ group }: GroupLoss): void {
    this.#groups.delete(group);
  }

  /** Whether a group owns a shard, or the shard is being moved to that group. */
  isHeldBy(group: string, shard: number): boolean {
    return this.all.some(([name, { owned, open }]) => {
      const heldRanges = name === group ? owned : open.filter(({ to }) => to === group);
      return heldRanges.some(({ first, last }) => first <= shard && shard <= last);
    });
  }

  get all(): readonly (readonly [group: string, status: ShardStatus])[] {
    return [...this.#groups].map(([group, { status }]) => [group, status]);
  }
}

export function moveLaws(view: ShardView): readonly GroupsLaw[] {
  return [oneOwner(view), movesFinish(view), planIsCarriedOut(view)];
}

/** Returns the invariant that no shard is ever lost, or served by two groups at once. */
export function oneOwner(view: ShardView): GroupsLaw {
  return {
    name: 'One Owner',
    sentence: 'A shard is served by at most one group, and is always owned by one or migrating.',
    watch: () => new OneOwnerWatch(view),
  };
}

class OneOwnerWatch implements GroupsWatch {
  readonly sometimes = {
    'a move of a shard was in progress': 0,
    'a shard moved to another group': 0,
    'a shard returned to an earlier owner': 0,
    'two moves were under way at once': 0,
  };
  readonly #view: ShardView;
  readonly #statuses: NewestShardStatuses;
  readonly #shardsByGroup = new Map<string, readonly Shards[]>();
  /** The groups that have served each shard. Only the first shard of each range is tracked. */
  readonly #pastOwners = new Map<number, Set<string>>();
  /** Groups that were restored after losing their majority, and have yet to apply the recovery. */
  readonly #rolledBackGroups = new Set<string>();
  /** Whether any group has lost its majority. If so, shards may lack an owner until faults end. */
  #hasLostGroup = false;

  constructor(view: ShardView) {
    this.#view = view;
    this.#statuses = new NewestShardStatuses(view);
  }

  groupLost(loss: GroupLoss): void {
    this.#hasLostGroup = true;
    this.#statuses.forget(loss);
    this.#shardsByGroup.delete(loss.group);
    this.#rolledBackGroups.add(loss.group);
  }

  appliedIn(applied: AppliedInGroup): string | undefined {
    if (!this.#statuses.record(applied)) return undefined;
    const { group, machine, timeline } = applied;
    const status = this.#view.statusOf(machine);
    timeline?.record('shards', {
      owned: status.owned,
      moving: status.open,
      isRecovering: isRecovering(status),
    });
    if (status.recovery !== undefined) this.#rolledBackGroups.delete(group);
    if (this.#rolledBackGroups.has(group)) return undefined;
    const serving = this.#servedShards(machine);
    const previousShards = this.#shardsByGroup.get(group) ?? [];
    this.#shardsByGroup.set(group, serving);
    this.#countMoves();
    for (const { first } of serving)
      if (rangeContaining(previousShards, first) === undefined) this.#countOwner(first, group);
    const conflict = describeOverlap([...this.#shardsByGroup], 'serve');
    if (conflict !== undefined || this.#hasLostGroup || this.#pastOwners.size === 0)
      return conflict;
    const unownedShard = this.#firstUnownedShard();
    return unownedShard === undefined
      ? unownedShard
      : `no group has shard ${unownedShard} since ${group} released it`;
  }

  isWaiting(): boolean {
    return this.allLeftAlone() !== undefined;
  }

  allLeftAlone(): string | undefined {
    const states = this.#statuses.all;
    const unownedShard = this.#firstUnownedShard();
    if (unownedShard !== undefined) return `no group has shard ${unownedShard}`;
    const settled = states.map(([group, status]) => [group, settledShards(status)] as const);
    return describeOverlap(settled, 'own');
  }

  #servedShards(machine: AppliedInGroup['machine']): readonly Shards[] {
    const view = this.#view;
    if (view.serves === undefined) {
      const status = view.statusOf(machine);
      return isRecovering(status) ? [] : settledShards(status);
    }
    const shards = Array.from({ length: view.shardCount }, (_, n) => ({ first: n, last: n }));
    return shards.filter(({ first }) => view.serves!(machine, first));
  }

  #firstUnownedShard(): number | undefined {
    const owned = this.#statuses.all.flatMap(([, status]) => status.owned);
    const all = [{ first: 0, last: this.#view.shardCount - 1 }];
    return subtractRanges(all, owned)[0]?.first;
  }

  #countMoves(): void {
    const moveCount = this.#statuses.all.reduce((sum, [, { open }]) => sum + open.length, 0);
    if (moveCount > 0) this.sometimes['a move of a shard was in progress']++;
    if (moveCount > 1) this.sometimes['two moves were under way at once']++;
  }

  #countOwner(shard: number, group: string): void {
    const pastOwners = this.#pastOwners.get(shard) ?? new Set();
    this.#pastOwners.set(shard, pastOwners);
    if (pastOwners.has(group) && pastOwners.size > 1) {
      this.sometimes['a shard returned to an earlier owner']++;
    } else if (!pastOwners.has(group) && pastOwners.size > 0)
      this.sometimes['a shard moved to another group']++;
    pastOwners.add(group);
  }
}

function subtractRanges(ranges: readonly Shards[], others: readonly Shards[]): readonly Shards[] {
  return others.reduce((rest, other) => subtractRange(rest, other), ranges);
}

/** Returns the shards that a group owns and is not moving away. */
function settledShards({ owned, open }: ShardStatus): readonly Shards[] {
  return subtractRanges(owned, open);
}

function describeOverlap(
  claims: readonly (readonly [group: string, shards: readonly Shards[]])[],
  verb: string,
): string | undefined {
  for (const [position, [group, ranges]] of claims.entries()) {
    for (const [otherGroup, otherRanges] of claims.slice(position + 1)) {
      for (const range of ranges) {
        const other = otherRanges.find((candidate) => overlap(range, candidate));
        if (other === undefined) continue;
        const shard = Math.max(range.first, other.first);
        return `${group} and ${otherGroup} both ${verb} shard ${shard}`;
      }
    }
  }
  return undefined;
}

/** The invariant that each group ends up with exactly the shards that the newest plan gives it. */
export function planIsCarriedOut(view: ShardView): GroupsLaw {
  return {
    name: 'The Plan Comes True',
    sentence:
      'Once the faults are over, each group has the shards that the newest plan assigns it.',
    watch() {
      const sometimes = { 'all shards reached their planned owners': 0 };
      const states = new NewestShardStatuses(view);
      return {
        sometimes,
        appliedIn: (applied) => void states.record(applied),
        groupLost: (loss) => states.forget(loss),
        isWaiting: () => describePlanMismatch(states.all) !== undefined,
        allLeftAlone() {
          if (states.all.some(([, { plan }]) => plan.number > 0))
            sometimes['all shards reached their planned owners']++;
          return describePlanMismatch(states.all);
        },
      };
    },
  };
}

/** Describes the first difference between the groups' statuses and the newest plan, if any. */
function describePlanMismatch(
  statuses: readonly (readonly [string, ShardStatus])[],
): string | undefined {
  const plans = statuses.map(([, { plan }]) => plan);
  const plan = plans.reduce((newest, candidate) =>
    isNewerPlan(candidate, newest) ? candidate : newest,
  );
  if (plan.number === 0) return undefined;
  for (const [groupName, { owned }] of statuses) {
    const plannedRanges = plan.ranges.filter(({ group }) => group === groupName).map(rangeText);
    const actual = owned.map(rangeText);
    if (plannedRanges.join() === actual.join()) continue;
    return (
      `${groupName} has shards ${actual.join() || 'none'} ` +
      `instead of ${plannedRanges.join() || 'none'}`
    );
  }
  return undefined;
}

const rangeText = ({ first, last }: Shards) => `${first}-${last}`;

/** The invariant that, after the faults, every shard move completes or is aborted. */
export function movesFinish(view: ShardView): GroupsLaw {
  return {
    name: 'Nobody Holds for Ever',
    sentence: 'Once the faults are over, no shard stays in migration.',
    watch() {
      const sometimes = { 'all moves ended after the faults': 0 };
      const states = new NewestShardStatuses(view);
      const openMoves = () =>
        states.all.flatMap(([group, { open }]) => open.map((move) => ({ ...move, group })));
      return {
        sometimes,
        appliedIn: (applied) => void states.record(applied),
        groupLost: (loss) => states.forget(loss),
        isWaiting: () => openMoves().length > 0,
        allLeftAlone() {
          const [move] = openMoves();
          if (move === undefined) {
            sometimes['all moves ended after the faults']++;
            return undefined;
          }
          const { first, last, group, to } = move;
          return `shards ${first} to ${last} are still migrating from ${group} to ${to}`;
        },
      };
    },
  };
}
