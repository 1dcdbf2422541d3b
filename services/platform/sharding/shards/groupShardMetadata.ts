/** A group's replicated sharding metadata: shard table, plan and Redis addresses. */

import { transition } from 'xstate';
import type { ShardHolder } from '../shardable/shardable.js';
import type { ShardOrder, ShardOrderOf, ShardVerdict } from './controlCommands.js';
import { isRecovering } from './identity/groupIdentity.js';
import { uncomparedGroups } from './identity/provisionalPlan.js';
import { planErrors } from './planErrors.js';
import { amendPlan, type PlanAmendment } from './planning/amendPlan.js';
import type { ShardsEvent } from './planning/nextConfiguration.js';
import { shards } from './planning/shardController.js';
import { validatePlanEvent, validateStructure } from './planning/validatePlanEvent.js';
import {
  isMember,
  pendingRecoveryOf,
  type ShardConfiguration,
  unplanned,
} from './shardConfiguration.js';
import type { ShardStatus } from './shardStatus.js';
import { initialShardTable, type PackedShardTable, ShardTable } from './shardTable.js';

export interface ShardPlannerOptions {
  readonly group: string;
  /** Whether this is the cluster's first group, which initially holds the shard plan. */
  readonly isFirst: boolean;
  readonly shardCount: number;
}

/**
 * Runs the shard controller's statechart deterministically in the log of the planner, which is the
 * group that holds the shard plan. Initially the first group is the planner. When the planner
 * leaves or is lost, the first remaining group takes over. A takeover is possible because the
 * newest configuration is the statechart's entire state.
 */
export class ShardPlanner {
  readonly #options: ShardPlannerOptions;
  #controller: ReturnType<typeof shards> | undefined;

  constructor(options: ShardPlannerOptions) {
    this.#options = options;
  }

  plan(event: ShardsEvent, currentPlan: ShardConfiguration): ShardVerdict {
    const validationError = validatePlanEvent(event);
    if (validationError !== undefined) return rejected(validationError);
    const { group } = this.#options;
    const previousPlan = currentPlan.number === 0 ? this.#initialConfiguration(event) : currentPlan;
    const planner = previousPlan?.planner;
    if (planner === undefined) return rejected(planErrors.noPlan());
    const successor = successorOf(planner, event, currentPlan);
    if (planner === group && successor !== undefined) {
      return rejected(`group ${group} cannot declare itself lost`);
    }
    const nextPlanner = successor ?? planner;
    if (nextPlanner !== group) return rejected(planErrors.notPlanner(nextPlanner), nextPlanner);
    const basePlan = successor === undefined ? previousPlan! : withNewPlanner(currentPlan, group);
    return this.#step(basePlan, event);
  }

  amend(amendment: PlanAmendment, currentPlan: ShardConfiguration): ShardVerdict {
    const { planner } = currentPlan;
    if (planner === undefined) return rejected(planErrors.noPlan());
    if (planner !== this.#options.group) return rejected(planErrors.notPlanner(planner), planner);
    const configuration = amendPlan(currentPlan, amendment);
    if (typeof configuration === 'string') return rejected(configuration);
    return { verdict: 'planned', configuration };
  }

  #step(latest: ShardConfiguration, requested: ShardsEvent): ShardVerdict {
    // The machine is created lazily, because most groups are never the planner.
    this.#controller ??= shards(this.#options.shardCount);
    const event = withoutFirstGroup(requested, latest);
    const structureError = validateStructure(event, 'event');
    if (structureError !== undefined) return rejected(structureError);
    try {
      const value = pendingRecoveryOf(latest) === undefined ? 'divided' : 'seeking';
      const snapshot = this.#controller.resolveState({ value, context: { latest, earlier: [] } });
      const [{ context }] = transition(this.#controller, snapshot, event);
      if (context.latest === latest)
        return rejected(`${event.type}: not allowed in the current state`);
      return { verdict: 'planned', configuration: context.latest };
    } catch (error) {
      return rejected((error as Error).message);
    }
  }

  /**
   * Returns the implicit first configuration, in which the first group owns all shards. If `event`
   * is a join that lists this group, the group's addresses are taken from it.
   */
  #initialConfiguration(event: ShardsEvent): ShardConfiguration | undefined {
    const { group, isFirst, shardCount } = this.#options;
    if (!isFirst) return undefined;
    const ownAddresses = (event.type === 'join' ? event.groups[group] : undefined) ?? [];
    const ranges = [{ first: 0, last: shardCount - 1, group }];
    return { ...unplanned, groups: { [group]: ownAddresses }, ranges, planner: group };
  }
}

function rejected(reason: string, planner?: string): ShardVerdict {
  return { verdict: 'notPlanned', reason, ...(planner === undefined ? {} : { planner }) };
}

/** Removes the cluster's first group from the initial `join` event, as it is already a member. */
function withoutFirstGroup(
  event: ShardsEvent,
  { number, planner }: ShardConfiguration,
): ShardsEvent {
  if (event.type !== 'join' || number > 0) return event;
  const { [planner!]: _, ...groups } = event.groups;
  return { ...event, groups };
}

function withNewPlanner(plan: ShardConfiguration, planner: string): ShardConfiguration {
  return { ...plan, planner, takeovers: [...(plan.takeovers ?? []), plan.number] };
}

/** If the event declares the planner lost, returns its successor: the first remaining group. */
function successorOf(
  planner: string,
  event: ShardsEvent,
  { groups }: ShardConfiguration,
): string | undefined {
  if (event.type !== 'lose' || !event.groups.includes(planner)) return undefined;
  const candidates = [...Object.keys(groups), ...(event.reinstate ?? [])];
  return candidates.find((name) => !event.groups.includes(name));
}

const changesDuringRecovery = new Set(['reconcile', 'relocate', 'lose']);

export interface PackedGroupShards extends PackedShardTable {
  readonly fronts?: ShardStatus['fronts'];
  readonly leader?: ShardStatus['leader'];
  /** The state of `ShardTransactions`, if there has ever been a cross-group transaction. */
  readonly transactions?: unknown;
  /**
   * Without it, a restore releases the locks of lost groups. Releases before 0.6.0 do that, and
   * may have acknowledged later entries that these locks would reject.
   */
  readonly keepsLostLocks?: true;
}

export class GroupShards {
  readonly #table: ShardTable;
  readonly #planner: ShardPlanner;
  readonly #group: string;
  readonly #isFirst: boolean;
  #status: ShardStatus;

  constructor(holder: ShardHolder, options: ShardPlannerOptions, packed?: PackedGroupShards) {
    const { group, isFirst, shardCount } = options;
    const initialShards = isFirst ? [{ first: 0, last: shardCount - 1 }] : [];
    this.#table = new ShardTable(holder, packed ?? initialShardTable(initialShards), group);
    this.#planner = new ShardPlanner(options);
    this.#group = group;
    this.#isFirst = isFirst;
    this.#status = { ...this.#table.status, fronts: packed?.fronts ?? {}, leader: packed?.leader };
  }

  get table(): Pick<
    ShardTable,
    'redirectFor' | 'open' | 'owned' | 'floor' | 'nextMove' | 'plan' | 'isExcluded'
  > {
    return this.#table;
  }

  /** The group's shard status. Returns the same object until the status changes. */
  get status(): ShardStatus {
    return this.#status;
  }

  get isPristine(): boolean {
    const { sources, nextMove, plan, identity } = this.#table.pack();
    const hasMoved = sources.length > 0 || nextMove > 0;
    return this.#isFirst && !hasMoved && plan === undefined && identity === undefined;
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
    const { status } = this.#table;
    const previous = this.#status;
    const fields = Object.keys(status) as (keyof typeof status)[];
    // Keep the constructor's field order, so that all servers encode a status identically.
    if (fields.some((field) => status[field] !== previous[field]))
      this.#status = { ...status, fronts: previous.fronts, leader: previous.leader };
    return verdict === 'followed' ? ({ verdict, status: this.#status } as const) : verdict;
  }

  #apply(command: ShardOrder, index: number, at: number): ShardVerdict | 'followed' {
    switch (command.order) {
      case 'plan':
        return this.#changePlan(command.event?.type, (plan) => {
          const verdict = this.#planner.plan(command.event, plan);
          return this.#rejectIfUncompared(verdict) ?? verdict;
        });
      case 'amend':
        if (this.#status.identity === undefined)
          return rejected(planErrors.needsUpgrade(this.#group));
        return this.#changePlan(command.amendment.type, (plan) =>
          this.#planner.amend(command.amendment, plan),
        );
      case 'identify':
      case 'site':
      case 'recover':
      case 'recovered':
      case 'compared':
      case 'settle':
        return this.#table.applyIdentity(command, at);
      case 'follow':
        this.#table.adoptPlanIfNewer(command.configuration);
        return 'followed';
      case 'announce':
        return this.#announce(command);
      default:
        return this.#table.apply(command, index, at);
    }
  }

  /**
   * Computes the next plan with `change`, and adopts it. A recovered planner may have forgotten
   * plans that other groups know. To supersede those, its first change acts as a planner takeover.
   */
  #changePlan(type: string, change: (plan: ShardConfiguration) => ShardVerdict): ShardVerdict {
    const { plan, recovery } = this.#status;
    const isPlanner = (plan.planner ?? this.#group) === this.#group;
    const mustTakeOver = isPlanner && isRecovering(this.#status) && !recovery!.hasTakenOver;
    if (mustTakeOver && (plan.number === 0 || !changesDuringRecovery.has(type)))
      return rejected(`${this.#group} was recovered, and waits for the other groups`);
    const verdict = change(mustTakeOver ? withNewPlanner(plan, this.#group) : plan);
    if (verdict.verdict !== 'planned') return verdict;
    // A group that creates the first plan has no other group to reconcile with.
    this.#table.updateRecovery(plan.number === 0 ? undefined : { hasTakenOver: true });
    this.#table.adoptOwnPlan(verdict.configuration);
    return verdict;
  }

  /** Rejects changing a provisional plan before it has been compared with all remaining groups. */
  #rejectIfUncompared(verdict: ShardVerdict): ShardVerdict | undefined {
    if (verdict.verdict !== 'planned') return undefined;
    const names = uncomparedGroups(this.#group, this.#status).filter((name) =>
      isMember(verdict.configuration, name),
    );
    if (names.length === 0) return undefined;
    return rejected(planErrors.planNotCompared(this.#group, names.join(', ')));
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
