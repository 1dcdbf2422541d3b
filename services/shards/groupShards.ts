/**
 * A group's replicated sharding metadata: its shard table, the plan, and the addresses of its Redis
 * front ends. Control commands from the log change it deterministically.
 */

import type { ShardHolder } from '../shardable/shardable.js';
import type { ShardOrder, ShardOrderOf, ShardVerdict } from './shardOrder.js';
import { ShardPlanner, type ShardPlannerOptions } from './shardPlanner.js';
import type { ShardStatus } from './shardStatus.js';
import { initialShardTable, type PackedShardTable, ShardTable } from './shardTable.js';

export interface PackedGroupShards extends PackedShardTable {
  readonly fronts?: ShardStatus['fronts'];
  readonly leader?: ShardStatus['leader'];
  /** The state of `ShardTransactions`, if there has ever been a cross-group transaction. */
  readonly transactions?: unknown;
}

export class GroupShards {
  readonly #table: ShardTable;
  readonly #planner: ShardPlanner;
  readonly #isFirst: boolean;
  #status: ShardStatus;

  constructor(holder: ShardHolder, options: ShardPlannerOptions, packed?: PackedGroupShards) {
    const { group, isFirst, shardCount } = options;
    const initialShards = isFirst ? [{ first: 0, last: shardCount - 1 }] : [];
    this.#table = new ShardTable(holder, packed ?? initialShardTable(initialShards), group);
    this.#planner = new ShardPlanner(options);
    this.#isFirst = isFirst;
    const { owned, open, plan } = this.#table;
    this.#status = { owned, open, plan, fronts: packed?.fronts ?? {}, leader: packed?.leader };
  }

  get table(): Pick<
    ShardTable,
    'redirectFor' | 'open' | 'owned' | 'floor' | 'plan' | 'isExcluded'
  > {
    return this.#table;
  }

  /** The same object until the status changes. */
  get status(): ShardStatus {
    return this.#status;
  }

  /** Whether this is the first group and its metadata is still in the initial state. */
  get isPristine(): boolean {
    const { sources, nextMove, plan } = this.#table.pack();
    return this.#isFirst && sources.length === 0 && nextMove === 0 && plan === undefined;
  }

  pack(): PackedGroupShards {
    const { fronts, leader } = this.#status;
    return {
      ...this.#table.pack(),
      ...(Object.keys(fronts).length === 0 ? {} : { fronts }),
      ...(leader === undefined ? {} : { leader }),
    };
  }

  /** Applies the control command at log index `index`, written at log time `at`. */
  apply(command: ShardOrder, { index, at }: { readonly index: number; readonly at: number }) {
    const verdict = this.#apply(command, index, at);
    const { owned, open, plan } = this.#table;
    const previous = this.#status;
    const isUnchanged =
      owned === previous.owned && open === previous.open && plan === previous.plan;
    if (!isUnchanged) this.#status = { ...previous, owned, open, plan };
    return verdict === 'followed' ? ({ verdict, status: this.#status } as const) : verdict;
  }

  #apply(command: ShardOrder, index: number, at: number): ShardVerdict | 'followed' {
    switch (command.order) {
      case 'plan': {
        const verdict = this.#planner.plan(command.event, this.#table.plan, at);
        if (verdict.verdict === 'planned') this.#table.follow(verdict.configuration);
        return verdict;
      }
      case 'follow':
        this.#table.follow(command.configuration);
        return 'followed';
      case 'announce':
        return this.#announce(command);
      default:
        return this.#table.apply(command, index, at);
    }
  }

  #announce({ server, front, isLeader = false }: ShardOrderOf<'announce'>): ShardVerdict {
    if (this.#table.plan.number === 0) {
      return { verdict: 'notAnnounced', reason: 'there is no shard plan yet' };
    }
    const { [server]: previousFront, ...otherFronts } = this.#status.fronts;
    const { leader: previous } = this.#status;
    const leader = isLeader ? server : previous;
    if ((previousFront ?? '') !== front || leader !== previous) {
      const fronts = front === '' ? otherFronts : { ...otherFronts, [server]: front };
      this.#status = { ...this.#status, fronts, leader };
    }
    return { verdict: 'announced' };
  }
}
