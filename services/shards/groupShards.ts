/**
 * A group's replicated sharding metadata: its shard table, the plan, and the addresses of its Redis
 * front ends. Control commands from the log change it deterministically.
 */
import { ShardPlanner, type ShardPlannerOptions } from './planning/shardPlanner.js';
import type { OrderOf, ShardOrder, ShardVerdict } from './shardOrder.js';
import type { ShardStatus } from './shardStatus.js';
import { firstShards, type PackedShardTable, type ShardHolder, ShardTable } from './shardTable.js';

/** The metadata in snapshots. */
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

  /** Restores the metadata from `packed`, or creates that of a new group. */
  constructor(holder: ShardHolder, options: ShardPlannerOptions, packed?: PackedGroupShards) {
    const { group, isFirst, shardCount } = options;
    const all = isFirst ? [{ first: 0, last: shardCount - 1 }] : [];
    this.#table = new ShardTable(holder, packed ?? firstShards(all), group);
    this.#planner = new ShardPlanner(options);
    this.#isFirst = isFirst;
    const { owned, open, plan } = this.#table;
    this.#status = { owned, open, plan, fronts: packed?.fronts ?? {}, leader: packed?.leader };
  }

  get table(): Pick<ShardTable, 'objectionTo' | 'open' | 'owned' | 'floor' | 'plan' | 'isOut'> {
    return this.#table;
  }

  /** The same object until the status changes. */
  get status(): ShardStatus {
    return this.#status;
  }

  /** Whether this is the first group and its metadata is still in the initial state. */
  get isUntouched(): boolean {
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
  carryOut(order: ShardOrder, { index, at }: { readonly index: number; readonly at: number }) {
    const verdict = this.#carryOut(order, index, at);
    const { owned, open, plan } = this.#table;
    const before = this.#status;
    const isSame = owned === before.owned && open === before.open && plan === before.plan;
    if (!isSame) this.#status = { ...before, owned, open, plan };
    return verdict === 'followed' ? ({ verdict, status: this.#status } as const) : verdict;
  }

  #carryOut(order: ShardOrder, index: number, at: number): ShardVerdict | 'followed' {
    switch (order.order) {
      case 'plan': {
        const verdict = this.#planner.plan(order.event, this.#table.plan, at);
        if (verdict.verdict === 'planned') this.#table.follow(verdict.configuration);
        return verdict;
      }
      case 'follow':
        this.#table.follow(order.configuration);
        return 'followed';
      case 'announce':
        return this.#announce(order);
      default:
        return this.#table.carryOut(order, index, at);
    }
  }

  #announce({ server, front, isLeader = false }: OrderOf<'announce'>): ShardVerdict {
    if (this.#table.plan.number === 0) {
      return { verdict: 'notAnnounced', reason: 'there is no shard plan yet' };
    }
    const { [server]: known, ...others } = this.#status.fronts;
    const { leader: before } = this.#status;
    const leader = isLeader ? server : before;
    if ((known ?? '') !== front || leader !== before) {
      const fronts = front === '' ? others : { ...others, [server]: front };
      this.#status = { ...this.#status, fronts, leader };
    }
    return { verdict: 'announced' };
  }
}
