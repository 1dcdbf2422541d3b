/** A client of the cluster that holds the plan. It makes one call at a time, each as a task. */
import type { ShardsEvent } from '../../../services/shards/nextConfiguration.js';
import type { ShardConfiguration } from '../../../services/shards/shardConfiguration.js';
import type { LabClient } from '../../../sim/scenarios/lab/labClient.js';
import { assertThat } from '../../../sim/scenarios/lab/scenarioFailed.js';
import type { Task } from '../../../sim/scenarios/lab/task.js';
import { groupsOf, nameOf } from './groupNames.js';
import type { Planning } from './planning.js';

export class LabController {
  readonly #client: LabClient;
  readonly #planning: Planning;

  constructor(client: LabClient, planning: Planning) {
    this.#client = client;
    this.#planning = planning;
  }

  /** Adds the groups in one change, and returns the new configuration. */
  join(...groups: readonly number[]): Task<ShardConfiguration> {
    return this.#change({ type: 'join', groups: groupsOf(...groups) });
  }

  leave(...groups: readonly number[]): Task<ShardConfiguration> {
    return this.#change({ type: 'leave', groups: groups.map(nameOf) });
  }

  /** Assigns a shard to a group. */
  move(group: number, shard: number): Task<ShardConfiguration> {
    return this.#change({ type: 'move', group: nameOf(group), first: shard, last: shard });
  }

  /** Returns the configuration with the given number, or the latest. */
  *query(number?: number): Task<ShardConfiguration> {
    const known = yield* this.#ask('query', this.#planning.query);
    if (number === undefined) return known.at(-1)!;
    const found = known.find((one) => one.number === number);
    assertThat(found !== undefined, `configuration ${number} is forgotten`);
    return found;
  }

  *#change(event: ShardsEvent): Task<ShardConfiguration> {
    const made = yield* this.#ask('command', this.#planning.commandOf(event));
    return made.at(-1)!;
  }

  *#ask(kind: 'command' | 'query', what: unknown): Task<readonly ShardConfiguration[]> {
    const { codec, configurationsIn } = this.#planning;
    const outcome = yield* this.#client.ask(kind, codec.encode(what));
    const why = () => (outcome.type === 'threw' ? outcome.message : outcome.type);
    assertThat(outcome.type === 'done', () => `the plan: ${why()}`);
    return configurationsIn(codec.decode(outcome.bytes));
  }
}
