/** The invariants of shard moves: safety, liveness and convergence. */
import type { StateMachine } from '../../../actors/applying/stateMachine.js';
import type { ShardStatus } from '../../../services/shards/shardStatus.js';
import type { AppliedInGroup, GroupsLaw, GroupsWatch } from '../../../sim/groups/groupsLaw.js';

/** Reads shard ownership from a group's state machine. */
export interface ShardView {
  readonly shardCount: number;
  /** Returns the shard status. Repeated calls return the same object until the status changes. */
  statusOf(machine: StateMachine<any, any, any, any>): ShardStatus;
  /** Whether the state machine serves `shard` rather than redirecting clients. */
  serves(machine: StateMachine<any, any, any, any>, shard: number): boolean;
}

/** Tracks each group's newest shard status, taken from the server that has applied the most. */
export class NewestStates {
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

  get all(): readonly (readonly [group: string, status: ShardStatus])[] {
    return [...this.#groups].map(([group, { status }]) => [group, status]);
  }
}

/**
 * Returns the invariant that no shard is ever lost, and that no shard is served by two groups at
 * once. The invariant is checked on each group's newest state.
 */
export function oneOwner(view: ShardView): GroupsLaw {
  return {
    name: 'One Owner',
    sentence: 'A shard is served by at most one group, and is always owned by one or migrating.',
    watch: () => new OneOwnerWatch(view),
  };
}

class OneOwnerWatch implements GroupsWatch {
  readonly sometimes = {
    'a shard was on its way': 0,
    'a shard came to another group': 0,
    'a shard came back to where it had been': 0,
    'two moves were under way at once': 0,
  };
  readonly #view: ShardView;
  readonly #states: NewestStates;
  /** The shards that each group serves. */
  readonly #serving = new Map<string, readonly number[]>();
  /** The groups that have served each shard. */
  readonly #pastOwners = new Map<number, Set<string>>();

  constructor(view: ShardView) {
    this.#view = view;
    this.#states = new NewestStates(view);
  }

  appliedIn(applied: AppliedInGroup): string | undefined {
    if (!this.#states.record(applied)) return undefined;
    const { group, machine } = applied;
    const shards = Array.from({ length: this.#view.shardCount }, (_, shard) => shard);
    const serving = shards.filter((shard) => this.#view.serves(machine, shard));
    const before = this.#serving.get(group) ?? [];
    this.#serving.set(group, serving);
    this.#countMoves();
    for (const shard of serving) if (!before.includes(shard)) this.#countOwner(shard, group);
    return this.#checkOwners(group, shards);
  }

  #checkOwners(groupName: string, shards: readonly number[]): string | undefined {
    for (const shard of shards) {
      const serving = [...this.#serving].filter(([, served]) => served.includes(shard));
      if (serving.length > 1) {
        return `${serving.map(([group]) => group).join(' and ')} both serve shard ${shard}`;
      }
      const isOwned = this.#states.all.some(([, { owned }]) =>
        owned.some(({ first, last }) => first <= shard && shard <= last),
      );
      if (this.#pastOwners.has(shard) && !isOwned) {
        return `no group has shard ${shard} since ${groupName} released it`;
      }
    }
    return undefined;
  }

  #countMoves(): void {
    const moveCount = this.#states.all.reduce((sum, [, { open }]) => sum + open.length, 0);
    if (moveCount > 0) this.sometimes['a shard was on its way']++;
    if (moveCount > 1) this.sometimes['two moves were under way at once']++;
  }

  #countOwner(shard: number, group: string): void {
    const pastOwners = this.#pastOwners.get(shard) ?? new Set();
    this.#pastOwners.set(shard, pastOwners);
    if (pastOwners.has(group) && pastOwners.size > 1) {
      this.sometimes['a shard came back to where it had been']++;
    } else if (!pastOwners.has(group) && pastOwners.size > 0)
      this.sometimes['a shard came to another group']++;
    pastOwners.add(group);
  }
}

/**
 * Returns the invariant that, once the faults are over, each group ends up with exactly the shards
 * that the newest plan assigns to it.
 */
export function planComesTrue(view: ShardView): GroupsLaw {
  return {
    name: 'The Plan Comes True',
    sentence:
      'Once the faults are over, each group has the shards that the newest plan assigns it.',
    watch() {
      const sometimes = { 'a plan came true': 0 };
      const states = new NewestStates(view);
      return {
        sometimes,
        appliedIn: (applied) => void states.record(applied),
        isWaiting: () => describePlanMismatch(states.all) !== undefined,
        allLeftAlone() {
          if (states.all.some(([, { plan }]) => plan.number > 0)) sometimes['a plan came true']++;
          return describePlanMismatch(states.all);
        },
      };
    },
  };
}

/**
 * Describes the first way in which the groups' statuses differ from the newest plan. Returns
 * undefined if they match it, or if there is no plan.
 */
function describePlanMismatch(
  statuses: readonly (readonly [string, ShardStatus])[],
): string | undefined {
  const plans = statuses.map(([, { plan }]) => plan);
  const plan = plans.reduce((newest, candidate) =>
    candidate.number > newest.number ? candidate : newest,
  );
  if (plan.number === 0) return undefined;
  for (const [groupName, { owned }] of statuses) {
    const wanted = plan.ranges.filter(({ group }) => group === groupName).map(rangeText);
    const actual = owned.map(rangeText);
    if (wanted.join() === actual.join()) continue;
    return (
      `${groupName} has shards ${actual.join() || 'none'} ` +
      `instead of ${wanted.join() || 'none'}`
    );
  }
  return undefined;
}

const rangeText = ({ first, last }: { readonly first: number; readonly last: number }) =>
  `${first}-${last}`;

/**
 * Returns the invariant that, once the faults are over, every shard move completes or is aborted.
 */
export function movesFinish(view: ShardView): GroupsLaw {
  return {
    name: 'Nobody Holds for Ever',
    sentence: 'Once the faults are over, no shard stays in migration.',
    watch() {
      const sometimes = { 'all moves had ended when groups were left alone': 0 };
      const states = new NewestStates(view);
      const openMoves = () =>
        states.all.flatMap(([group, { open }]) => open.map((move) => ({ ...move, group })));
      return {
        sometimes,
        appliedIn: (applied) => void states.record(applied),
        isWaiting: () => openMoves().length > 0,
        allLeftAlone() {
          const [move] = openMoves();
          if (move === undefined) {
            sometimes['all moves had ended when groups were left alone']++;
            return undefined;
          }
          const { first, last, group, to } = move;
          return `shards ${first} to ${last} are still migrating from ${group} to ${to}`;
        },
      };
    },
  };
}
