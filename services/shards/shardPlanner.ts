/**
 * Runs the shard controller's statechart deterministically in the planner group's log. The planner
 * is the first group. When it leaves or is lost, the first remaining group takes over, which is
 * possible because the newest configuration is the chart's entire state.
 */
import { HostedMachine } from '../replicated/hostedMachine.js';
import { pack } from '../replicated/packing/pack.js';
import type { PackedState } from '../replicated/packing/packedState.js';
import type { ShardsEvent } from './nextConfiguration.js';
import { type ShardConfiguration, unplanned } from './shardConfiguration.js';
import type { ShardVerdict } from './shardOrder.js';
import { type ShardsContext, shards } from './shards.js';
import { validatePlanEvent } from './validatePlanEvent.js';

export interface ShardPlannerOptions {
  readonly group: string;
  /** Whether this is the first group, which is the initial planner. */
  readonly isFirst: boolean;
  readonly shardCount: number;
}

export class ShardPlanner {
  readonly #options: ShardPlannerOptions;
  #hosted: HostedMachine | undefined;

  constructor(options: ShardPlannerOptions) {
    this.#options = options;
  }

  plan(event: ShardsEvent, currentPlan: ShardConfiguration, at: number): ShardVerdict {
    const validationError = validatePlanEvent(event);
    if (validationError !== undefined) return rejected(validationError);
    const { group } = this.#options;
    const before = currentPlan.number === 0 ? this.#initialConfiguration(event) : currentPlan;
    const planner = before?.planner;
    if (planner === undefined) return rejected('this group is not the planner and knows no plan');
    const successor = successorOf(planner, event, currentPlan);
    if (planner === group && successor !== undefined) {
      return rejected(`group ${group} cannot declare itself lost`);
    }
    const nextPlanner = successor ?? planner;
    if (nextPlanner !== group)
      return rejected(`group ${nextPlanner} has the plan: ask there`, nextPlanner);
    return this.#step(
      successor === undefined ? before! : withNewPlanner(currentPlan, group),
      event,
      at,
    );
  }

  #step(before: ShardConfiguration, event: ShardsEvent, at: number): ShardVerdict {
    // Created lazily, because most groups are never the planner.
    this.#hosted ??= new HostedMachine({
      name: 'shards',
      machine: shards(this.#options.shardCount),
      input: () => undefined,
      traps: false,
    });
    try {
      const stepped = this.#hosted.step(stateOf(before), withoutFirstGroup(event, before), {
        at,
        seed: 0,
      });
      if (stepped === undefined) return rejected(`${event.type}: not allowed in the current state`);
      const { latest } = stepped.state.context as unknown as ShardsContext;
      return { verdict: 'planned', configuration: latest };
    } catch (error) {
      return rejected((error as Error).message);
    }
  }

  /**
   * The implicit first configuration: the first group owns all shards. A join may add addresses.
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

/** The chart's state for a configuration. Earlier configurations are not needed here. */
function stateOf(latest: ShardConfiguration): PackedState {
  const context = pack({ latest, earlier: [] } satisfies ShardsContext, 'context');
  const value = latest.seeking === undefined ? 'divided' : 'seeking';
  return { status: 'active', value, context };
}

/** Removes the first group from the first join event, because it is already a member. */
function withoutFirstGroup(
  event: ShardsEvent,
  { number, planner }: ShardConfiguration,
): ShardsEvent {
  if (event.type !== 'join' || number > 0) return event;
  const { [planner!]: _, ...groups } = event.groups;
  return { ...event, groups };
}

function withNewPlanner(currentPlan: ShardConfiguration, planner: string): ShardConfiguration {
  return {
    ...currentPlan,
    planner,
    takeovers: [...(currentPlan.takeovers ?? []), currentPlan.number],
  };
}

/** If the event declares the planner lost, returns its successor: the first remaining group. */
function successorOf(
  planner: string,
  event: ShardsEvent,
  { groups }: ShardConfiguration,
): string | undefined {
  if (event.type !== 'lose' || !event.groups.includes(planner)) return undefined;
  return Object.keys(groups).find((name) => !event.groups.includes(name));
}
