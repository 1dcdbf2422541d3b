/** The sharding duties of a group's leader: moving, rebalancing and broadcasting the plan. */
import type { Office } from '../../actors/applying/office.js';
import type { GroupShards } from './groupShards.js';
import { PlanTalk, type ShardNeighbours } from './planExchange.js';
import { PlanTeller } from './planning/planBroadcaster.js';
import { ShardGiver } from './rebalancer.js';
import type { Shardable } from './shardable.js';
import type { ShardCodec } from './shardCodec.js';
import type { ShardConfiguration } from './shardConfiguration.js';
import { ShardMover } from './shardMover.js';
import type { Shards } from './shardRanges.js';

export interface ShardOfficeOptions<C> {
  readonly office: Office<C>;
  /** The name of this group. */
  readonly group: string;
  readonly machine: Pick<Shardable<C, unknown>, 'give' | 'fit'>;
  readonly codec: ShardCodec<C, unknown>;
  readonly neighbours: ShardNeighbours<C>;
  /** Returns the current metadata, which restoring a snapshot replaces. */
  readonly shards: () => GroupShards;
  /** Whether a transaction has locked any of the shards, which may then still change. */
  readonly isHeld: (shards: Shards) => boolean;
}

/**
 * Contacts the groups in turn until one confirms the plan. A new leader does this because its group
 * may have been declared lost while it was down.
 */
function askForNews<C>(talk: PlanTalk<C>, [group, ...others]: readonly string[]): void {
  if (group === undefined) return;
  talk.tell(group, (status) => status ?? askForNews(talk, others));
}

/** The other groups, with the planner first. Empty if this group is the planner. */
function othersOf({ planner, groups }: ShardConfiguration, group: string): readonly string[] {
  if (planner === group) return [];
  const names = Object.keys(groups).filter((name) => name !== group && name !== planner);
  return planner === undefined ? names : [planner, ...names];
}

export class ShardOffice<C> {
  readonly #mover: ShardMover<C>;
  readonly #teller: PlanTeller<C>;
  readonly #giver: ShardGiver<C>;

  constructor(options: ShardOfficeOptions<C>) {
    const { shards } = options;
    const status = () => shards().status;
    const talk = new PlanTalk({ ...options, plan: () => status().plan });
    this.#mover = new ShardMover({
      ...options,
      table: () => shards().table,
      decided: (some, isTaken) => this.#giver.decided(some, isTaken),
    });
    this.#teller = new PlanTeller({ ...options, talk, status, told: () => this.#giver.look() });
    this.#giver = new ShardGiver({
      ...options,
      talk,
      status,
      mayBegin: () => this.#teller.hasToldAll,
    });
    askForNews(talk, othersOf(status().plan, options.group));
  }

  /** Call after applying a control command or a snapshot. */
  look(): void {
    this.#mover.look();
    this.#teller.look();
    this.#giver.look();
  }

  /** Stops all duties, when this server steps down. */
  leave(): void {
    this.#mover.leave();
    this.#teller.leave();
    this.#giver.leave();
  }
}
