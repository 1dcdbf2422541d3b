/** Changes a scenario's plan by group numbers, and waits for the groups to converge to it. */
import { slotCodec } from '../../../services/kv/store/slots.js';
import { ownerOf } from '../../../services/shardable/shardRanges.js';
import { type ShardConfiguration, unplanned } from '../../../services/shards/shardConfiguration.js';
import type { ShardStatus } from '../../../services/shards/shardStatus.js';
import type { LabClient } from '../../../sim/scenarios/lab/labClient.js';
import type { LabTime } from '../../../sim/scenarios/lab/labTime.js';
import { assertThat } from '../../../sim/scenarios/lab/scenarioFailed.js';
import type { Task } from '../../../sim/scenarios/lab/task.js';
import type { LabController } from './labController.js';
import { groupName } from './labController.js';

/** A group that does not respond within this time, in ms, counts as not converged. */
const statusTimeoutMs = 500;
const pollMs = 20;

export class LabPlan {
  readonly #lab: LabTime;
  readonly #controller: LabController;
  readonly #groups: readonly LabClient[];
  #latest = unplanned;

  /** `groups` has one client per group. */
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
    this.#lab.finish(this.joining(...groups));
  }

  /** Removes the groups in one change. */
  leave(...groups: readonly number[]): void {
    this.#lab.finish(this.leaving(...groups));
  }

  /** Fetches the latest configuration. */
  refresh(): void {
    this.#latest = this.#lab.finish(this.#controller.query());
  }

  joining(...groups: readonly number[]): Task {
    return this.#follow(this.#controller.join(...groups));
  }

  leaving(...groups: readonly number[]): Task {
    return this.#follow(this.#controller.leave(...groups));
  }

  /** The group to which a slot is assigned, in the given or the latest configuration. */
  ownerOf(slot: number, { ranges } = this.latest): number {
    const owner = ownerOf(ranges, slot) ?? groupName(0);
    return this.#groups.findIndex((_, group) => groupName(group) === owner);
  }

  /** Waits until every group owns exactly its assigned shards. */
  settle(withinMs = 10_000): void {
    this.#lab.finish(this.settling(), withinMs);
  }

  *settling(): Task {
    while (!(yield* this.#isSettled())) yield pollMs;
  }

  *#isSettled(): Task<boolean> {
    for (const [group, client] of this.#groups.entries()) {
      const outcome = yield* client.ask('query', slotCodec.statusQuery, statusTimeoutMs);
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

  *#follow(change: Task<ShardConfiguration>): Task {
    const before = this.#latest.number;
    this.#latest = yield* change;
    const { number } = this.#latest;
    assertThat(number > before, `configuration ${number} follows ${before}`);
  }
}
