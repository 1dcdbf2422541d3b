/** Adapters for the two holders of the plan: a standalone controller, or the first group. */
import { type Codec, jsonCodec } from '../../../actors/applying/stateMachine.js';
import { bytesCodec } from '../../../services/kv/store/kvStore.js';
import { slotCodec } from '../../../services/kv/store/slots.js';
import type { InstanceView } from '../../../services/replicated/state/instanceCommand.js';
import type { ShardsEvent } from '../../../services/shards/nextConfiguration.js';
import { type ShardConfiguration, unplanned } from '../../../services/shards/shardConfiguration.js';
import type { ShardsContext } from '../../../services/shards/shards.js';
import { ScenarioFailed } from '../../../sim/scenarios/lab/scenarioFailed.js';

export interface PlannerAdapter {
  /** The codec of the cluster that holds the plan. */
  readonly codec: Codec;
  /** Encodes a plan event as a command. */
  readonly commandOf: (event: ShardsEvent) => unknown;
  readonly query: unknown;
  /** Extracts the configurations from a result, oldest first. Throws for a rejection. */
  readonly configurationsIn: (result: unknown) => readonly ShardConfiguration[];
}

const address = { machine: 'shards', key: 'plan' } as const;

/** A standalone controller that replicates the `shards` statechart, as in the labs. */
export const standaloneController: PlannerAdapter = {
  codec: jsonCodec,
  commandOf: (event) => ({ ...address, event }),
  query: address,
  configurationsIn(result) {
    const view = result as InstanceView | undefined;
    if (view === undefined) return [unplanned];
    const { earlier, latest } = view.snapshot.context as unknown as ShardsContext;
    return [...earlier, latest];
  },
};

/** The first group's log holds the plan, which is the default without a controller. */
export const firstGroupPlanner: PlannerAdapter = {
  codec: bytesCodec,
  commandOf: (event) => slotCodec.order({ order: 'plan', event }),
  query: slotCodec.statusQuery,
  configurationsIn(result) {
    const response = slotCodec.readAnswer(result);
    if (response !== undefined && 'owned' in response) return [response.plan];
    if (response?.verdict === 'planned') return [response.configuration];
    throw new ScenarioFailed(response?.verdict === 'notPlanned' ? response.reason : 'no plan came');
  },
};
