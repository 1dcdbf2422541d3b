/** What falls to the leader of a group that has shards: to move them, and to tell of the plan. */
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
  /** What is replicated: a snapshot brings another. */
  readonly shards: () => GroupShards;
  /** Whether transactions hold some of these: what they hold may change. */
  readonly isHeld: (shards: Shards) => boolean;
}

/**
 * A group that was down may have been given up meanwhile: whoever leads it asks the others, one
 * after another, until one answers.
 */
function askForNews<C>(talk: PlanTalk<C>, [group, ...others]: readonly string[]): void {
  if (group === undefined) return;
  talk.tell(group, (status) => status ?? askForNews(talk, others));
}

/** All others that know the plan, beginning with the one that has it. */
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

  /** An order was carried out here, or a state restored. */
  look(): void {
    this.#mover.look();
    this.#teller.look();
    this.#giver.look();
  }

  /** This server leads no more: another one goes on. */
  leave(): void {
    this.#mover.leave();
    this.#teller.leave();
    this.#giver.leave();
  }
}
