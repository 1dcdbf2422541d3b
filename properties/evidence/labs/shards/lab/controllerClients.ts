/** Clients that read and change the shard plan, which a controller or the first group stores. */
import { type Codec, jsonCodec } from '../../../../../actors/applying/stateMachine.js';
import { bytesCodec } from '../../../../../services/kv/store/kvStore.js';
import { slotCodec } from '../../../../../services/platform/redis/protocol/slotCodec.js';
import { ownerOf } from '../../../../../services/platform/sharding/shardable/shardRanges.js';
import type { ShardsEvent } from '../../../../../services/platform/sharding/shards/planning/nextConfiguration.js';
import type { ShardsContext } from '../../../../../services/platform/sharding/shards/planning/shardController.js';
import {
  type ShardConfiguration,
  type ShardGroups,
  unplanned,
} from '../../../../../services/platform/sharding/shards/shardConfiguration.js';
import type { ShardStatus } from '../../../../../services/platform/sharding/shards/shardStatus.js';
import type { InstanceView } from '../../../../../services/replicated/model/state/instanceCommand.js';
import type { LabTime } from '../../../../protocols/labScenarios/lab/labTime.js';
import {
  assertThat,
  ScenarioFailed,
} from '../../../../protocols/labScenarios/lab/scenarioAssertions.js';
import type { Task } from '../../../../protocols/labScenarios/lab/task.js';
import type { LabClient } from '../../lab/labClient.js';

export const groupName = (group: number) => `g${group}`;

/** Returns the addresses of these groups for the shard plan. Each group has three servers. */
export function groupAddresses(...groups: readonly number[]): ShardGroups {
  const servers = (name: string) => ['x', 'y', 'z'].map((server) => `${name}${server}:7000`);
  return Object.fromEntries(groups.map(groupName).map((name) => [name, servers(name)]));
}

export interface PlannerAdapter {
  /** The codec of the cluster that holds the plan. */
  readonly codec: Codec;
  readonly commandOf: (event: ShardsEvent) => unknown;
  readonly query: unknown;
  /** Extracts the configurations from a result, oldest first. Throws for a rejection. */
  readonly configurationsIn: (result: unknown) => readonly ShardConfiguration[];
}

const planAddress = { machine: 'shards', key: 'plan' } as const;

/** The adapter for a separate controller cluster that stores the plan, as in the MIT labs. */
export const standaloneController: PlannerAdapter = {
  codec: jsonCodec,
  commandOf: (event) => ({ ...planAddress, event }),
  query: planAddress,
  configurationsIn(result) {
    const view = result as InstanceView | undefined;
    if (view === undefined) return [unplanned];
    const { earlier, latest } = view.snapshot.context as unknown as ShardsContext;
    return [...earlier, latest];
  },
};

/** The adapter for a plan that the first group stores. This is the default without a controller. */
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

/** A client of the cluster that stores the shard plan. It makes one call at a time. */
export class LabController {
  readonly #client: LabClient;
  readonly #planner: PlannerAdapter;

  constructor(client: LabClient, planning: PlannerAdapter) {
    this.#client = client;
    this.#planner = planning;
  }

  /** Adds the groups in one change, and returns the new configuration. */
  join(...groups: readonly number[]): Task<ShardConfiguration> {
    return this.#change({ type: 'join', groups: groupAddresses(...groups) });
  }

  leave(...groups: readonly number[]): Task<ShardConfiguration> {
    return this.#change({ type: 'leave', groups: groups.map(groupName) });
  }

  move(group: number, shard: number): Task<ShardConfiguration> {
    return this.#change({ type: 'move', group: groupName(group), first: shard, last: shard });
  }

  /** Returns the configuration with the given number, or the latest. */
  *query(number?: number): Task<ShardConfiguration> {
    const configurations = yield* this.#request('query', this.#planner.query);
    if (number === undefined) return configurations.at(-1)!;
    const match = configurations.find((configuration) => configuration.number === number);
    assertThat(match !== undefined, `configuration ${number} is forgotten`);
    return match;
  }

  *#change(event: ShardsEvent): Task<ShardConfiguration> {
    const configurations = yield* this.#request('command', this.#planner.commandOf(event));
    return configurations.at(-1)!;
  }

  *#request(kind: 'command' | 'query', input: unknown): Task<readonly ShardConfiguration[]> {
    const { codec, configurationsIn } = this.#planner;
    const outcome = yield* this.#client.sendRequest(kind, codec.encode(input));
    const reason = () => (outcome.type === 'threw' ? outcome.message : outcome.type);
    assertThat(outcome.type === 'done', () => `the plan: ${reason()}`);
    return configurationsIn(codec.decode(outcome.bytes));
  }
}

/** Timeout for fetching a group's status. On timeout, the group counts as behind the plan. */
const statusTimeoutMs = 500;
const pollMs = 20;

/** Lets a scenario change the shard plan, and wait until the groups have carried out the change. */
export class LabPlan {
  readonly #lab: LabTime;
  readonly #controller: LabController;
  readonly #groups: readonly LabClient[];
  #latest = unplanned;

  /** `groups` holds one client for each group, indexed by group number. */
  constructor(lab: LabTime, controller: LabController, groups: readonly LabClient[]) {
    this.#lab = lab;
    this.#controller = controller;
    this.#groups = groups;
  }

  /** The latest configuration that this scenario has seen. */
  get latest(): ShardConfiguration {
    return this.#latest;
  }

  /** Adds the groups in one change. */
  join(...groups: readonly number[]): void {
    this.#lab.finish(this.joinTask(...groups));
  }

  /** Removes the groups in one change. */
  leave(...groups: readonly number[]): void {
    this.#lab.finish(this.leaveTask(...groups));
  }

  refresh(): void {
    this.#latest = this.#lab.finish(this.#controller.query());
  }

  joinTask(...groups: readonly number[]): Task {
    return this.#recordChange(this.#controller.join(...groups));
  }

  leaveTask(...groups: readonly number[]): Task {
    return this.#recordChange(this.#controller.leave(...groups));
  }

  /** The group to which a slot is assigned, in the given or the latest configuration. */
  ownerOf(slot: number, { ranges } = this.latest): number {
    const owner = ownerOf(ranges, slot) ?? groupName(0);
    return this.#groups.findIndex((_, group) => groupName(group) === owner);
  }

  /** Waits until every group owns exactly its assigned shards. */
  settle(withinMs = 10_000): void {
    this.#lab.finish(this.waitUntilSettled(), withinMs);
  }

  *waitUntilSettled(): Task {
    while (!(yield* this.#isSettled())) yield pollMs;
  }

  *#isSettled(): Task<boolean> {
    for (const [group, client] of this.#groups.entries()) {
      const outcome = yield* client.sendRequest('query', slotCodec.statusQuery, statusTimeoutMs);
      if (outcome.type !== 'done') return false;
      const { owned, open } = slotCodec.readAnswer(outcome.bytes) as ShardStatus;
      const assigned = this.latest.ranges.filter((range) => range.group === groupName(group));
      const isAsAssigned = owned.every((range, i) => {
        return range.first === assigned[i]?.first && range.last === assigned[i].last;
      });
      if (open.length > 0 || owned.length !== assigned.length || !isAsAssigned) return false;
    }
    return true;
  }

  *#recordChange(change: Task<ShardConfiguration>): Task {
    const previousNumber = this.#latest.number;
    this.#latest = yield* change;
    const { number } = this.#latest;
    assertThat(number > previousNumber, `configuration ${number} follows ${previousNumber}`);
  }
}
