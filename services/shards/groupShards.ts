/**
 * Holds a group's replicated sharding metadata: its shard table, the shard plan, and the addresses
 * of its Redis front ends.
 */
import { HostedMachine } from '../replicated/hostedMachine.js';
import { pack } from '../replicated/packing/pack.js';
import type { PackedState } from '../replicated/packing/packedState.js';
import type { ShardHolder } from '../shardable/shardable.js';
import type { ShardOrder, ShardOrderOf, ShardVerdict } from './controlCommands.js';
import type { ShardsEvent } from './nextConfiguration.js';
import { type ShardConfiguration, unplanned } from './shardConfiguration.js';
import { type ShardsContext, shards } from './shardController.js';
import type { ShardStatus } from './shardStatus.js';
import { initialShardTable, type PackedShardTable, ShardTable } from './shardTable.js';
import { validatePlanEvent } from './validatePlanEvent.js';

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
  #controller: HostedMachine | undefined;

  constructor(options: ShardPlannerOptions) {
    this.#options = options;
  }

  plan(event: ShardsEvent, currentPlan: ShardConfiguration, at: number): ShardVerdict {
    const validationError = validatePlanEvent(event);
    if (validationError !== undefined) return rejected(validationError);
    const { group } = this.#options;
    const previousPlan = currentPlan.number === 0 ? this.#initialConfiguration(event) : currentPlan;
    const planner = previousPlan?.planner;
    if (planner === undefined) return rejected('this group is not the planner and knows no plan');
    const successor = successorOf(planner, event, currentPlan);
    if (planner === group && successor !== undefined) {
      return rejected(`group ${group} cannot declare itself lost`);
    }
    const nextPlanner = successor ?? planner;
    if (nextPlanner !== group)
      return rejected(`group ${nextPlanner} has the plan: ask there`, nextPlanner);
    const base = successor === undefined ? previousPlan! : withNewPlanner(currentPlan, group);
    return this.#step(base, event, at);
  }

  #step(previousPlan: ShardConfiguration, event: ShardsEvent, at: number): ShardVerdict {
    // The machine is created lazily, because most groups are never the planner.
    this.#controller ??= new HostedMachine({
      name: 'shards',
      machine: shards(this.#options.shardCount),
      input: () => undefined,
      traps: false,
    });
    try {
      const stepResult = this.#controller.step(
        stateOf(previousPlan),
        withoutFirstGroup(event, previousPlan),
        {
          at,
          seed: 0,
        },
      );
      if (stepResult === undefined)
        return rejected(`${event.type}: not allowed in the current state`);
      const { latest } = stepResult.state.context as unknown as ShardsContext;
      return { verdict: 'planned', configuration: latest };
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

/**
 * Builds the controller statechart's state from the latest configuration. Earlier configurations
 * are not needed here.
 */
function stateOf(latest: ShardConfiguration): PackedState {
  const context = pack({ latest, earlier: [] } satisfies ShardsContext, 'context');
  const value = latest.seeking === undefined ? 'divided' : 'seeking';
  return { status: 'active', value, context };
}

/**
 * Removes the initial planner group from the first `join` event, because that group is already a
 * member.
 */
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

  /** The group's shard status. Returns the same object until the status changes. */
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
        if (verdict.verdict === 'planned') this.#table.adoptPlanIfNewer(verdict.configuration);
        return verdict;
      }
      case 'follow':
        this.#table.adoptPlanIfNewer(command.configuration);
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
