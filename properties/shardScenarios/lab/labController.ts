/** A client of the cluster that holds the plan. It makes one call at a time, each as a task. */
import type { ShardsEvent } from '../../../services/shards/nextConfiguration.js';
import type { ShardConfiguration } from '../../../services/shards/shardConfiguration.js';
import type { LabClient } from '../../../sim/scenarios/lab/labClient.js';
import { assertThat } from '../../../sim/scenarios/lab/scenarioFailed.js';
import type { Task } from '../../../sim/scenarios/lab/task.js';
import { groupAddresses, groupName } from './groupNames.js';
import type { PlannerAdapter } from './plannerAdapter.js';

export class LabController {
  readonly #client: LabClient;
  readonly #planning: PlannerAdapter;

  constructor(client: LabClient, planning: PlannerAdapter) {
    this.#client = client;
    this.#planning = planning;
  }

  /** Adds the groups in one change, and returns the new configuration. */
  join(...groups: readonly number[]): Task<ShardConfiguration> {
    return this.#change({ type: 'join', groups: groupAddresses(...groups) });
  }

  leave(...groups: readonly number[]): Task<ShardConfiguration> {
    return this.#change({ type: 'leave', groups: groups.map(groupName) });
  }

  /** Assigns a shard to a group. */
  move(group: number, shard: number): Task<ShardConfiguration> {
    return this.#change({ type: 'move', group: groupName(group), first: shard, last: shard });
  }

  /** Returns the configuration with the given number, or the latest. */
  *query(number?: number): Task<ShardConfiguration> {
    const configurations = yield* this.#request('query', this.#planning.query);
    if (number === undefined) return configurations.at(-1)!;
    const match = configurations.find((configuration) => configuration.number === number);
    assertThat(match !== undefined, `configuration ${number} is forgotten`);
    return match;
  }

  *#change(event: ShardsEvent): Task<ShardConfiguration> {
    const configurations = yield* this.#request('command', this.#planning.commandOf(event));
    return configurations.at(-1)!;
  }

  *#request(kind: 'command' | 'query', input: unknown): Task<readonly ShardConfiguration[]> {
    const { codec, configurationsIn } = this.#planning;
    const outcome = yield* this.#client.ask(kind, codec.encode(input));
    const reason = () => (outcome.type === 'threw' ? outcome.message : outcome.type);
    assertThat(outcome.type === 'done', () => `the plan: ${reason()}`);
    return configurationsIn(codec.decode(outcome.bytes));
  }
}
