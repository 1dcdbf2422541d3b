/**
 * The harness for sharding scenarios: groups of three servers that run a sharded key-value store,
 * and a controller that holds the plan, all on one virtual clock. The first group initially owns
 * all shards.
 */

import type { MakeStateMachine } from '../../../actors/applying/stateMachine.js';
import { bytesCodec } from '../../../services/kv/store/kvStore.js';
import { replicate } from '../../../services/replicated/replicate.js';
import { shards as shardsMachine } from '../../../services/shards/shards.js';
import { draw } from '../../../sim/chance.js';
import { Digest } from '../../../sim/digest.js';
import { Ways } from '../../../sim/groups/ways.js';
import type { Law } from '../../../sim/law.js';
import { Lab } from '../../../sim/scenarios/lab/lab.js';
import { LabClient } from '../../../sim/scenarios/lab/labClient.js';
import type { LabSettings } from '../../../sim/scenarios/lab/labSettings.js';
import { LabTime } from '../../../sim/scenarios/lab/labTime.js';
import { assertThat } from '../../../sim/scenarios/lab/scenarioFailed.js';
import type { Running } from '../../../sim/scenarios/lab/task.js';
import type { Simulation } from '../../../sim/simulation.js';
import { VirtualClock } from '../../../sim/time/virtualClock.js';
import { groupMachine } from './groupMachine.js';
import { nameOf } from './groupNames.js';
import { LabController } from './labController.js';
import { LabPlan } from './labPlan.js';
import { controllerPlans, firstGroupPlans, type Planning } from './planning.js';
import { tellPlans } from './tellPlans.js';

const servers = 3;
/**
 * A network location beside no server, so that partitioning a server affects no client or group.
 */
const nowhere = servers;
/** The random stream from which each cluster's seed is drawn. */
const clusterPurpose = 110;

/** The setup of a sharding scenario. */
export interface ShardLabSettings {
  /** The scenario's id, such as `S1`. */
  readonly row: string;
  /** The test's name in the labs. */
  readonly name: string;
  /** The number of groups. Default: 3. */
  readonly groups?: number;
  /** The number of shards that the controller assigns. Default: 16,384. */
  readonly shards?: number;
  /** The log size in bytes at which servers take a snapshot. Default: no snapshots. */
  readonly limit?: number;
  /** Whether the network is unreliable from the start. */
  readonly unreliable?: boolean;
  /** Set if the first group holds the plan. Default: a standalone controller. */
  readonly planner?: 'first group';
}

export interface ShardLabOptions {
  readonly scenario: ShardLabSettings;
  readonly seed: number;
  readonly laws: readonly Law[];
}

export class ShardLab extends LabTime {
  /** The cluster that holds the plan. */
  readonly controller: Lab;
  readonly groups: readonly Lab[];
  readonly plan: LabPlan;
  readonly planning: Planning;
  #clients = 0;

  constructor({ scenario, seed, laws }: ShardLabOptions) {
    super(seed, new VirtualClock());
    const { row, name, groups = 3, shards, limit, unreliable = false, planner } = scenario;
    const common = { row, name, servers, unreliable };
    const cluster = (place: number, change: Partial<LabSettings>) => {
      const options = { seed: draw(seed, clusterPurpose, place, 0), laws, clock: this.clock };
      return new Lab({ ...options, scenario: { ...common, ...change } });
    };
    const log = limit === undefined ? {} : limitedLog(limit);
    const simulations = new Map<string, Simulation<any, any>>();
    const ways = new Ways(this.clock, simulations, { codec: bytesCodec, beside: nowhere });
    const names = Array.from({ length: groups }, (_, group) => nameOf(group));
    this.groups = names.map((group, place) => {
      const stateMachine: MakeStateMachine<any, any, any, any> = (id) =>
        groupMachine(group, place === 0, ways.from(group, id));
      const lab = cluster(1 + place, { stateMachine, codec: bytesCodec, ...log });
      simulations.set(group, lab.simulation);
      return lab;
    });
    const clients = names.map((group) => this.clientOf(group));
    const isFirst = planner === 'first group';
    this.planning = isFirst ? firstGroupPlans : controllerPlans;
    this.controller = isFirst ? this.groups[0]! : cluster(0, { stateMachine: controller(shards) });
    this.plan = new LabPlan(this, this.newController(), clients);
    if (!isFirst) this.spawn(tellPlans(this, this.newController(), clients));
  }

  checkLaws(): void {
    this.controller.checkLaws();
    for (const group of this.groups) group.checkLaws();
  }

  /** Creates a client of the named group. */
  clientOf(group: string): LabClient {
    return this.#clientOf(this.groups.find((_, number) => nameOf(number) === group)!);
  }

  /** Creates a client of the cluster that holds the plan. */
  newController(): LabController {
    return new LabController(this.#clientOf(this.controller), this.planning);
  }

  setUnreliable(isUnreliable: boolean): void {
    for (const cluster of [this.controller, ...this.groups]) cluster.setUnreliable(isUnreliable);
  }

  /** Crashes all servers of these groups. */
  crash(...groups: readonly number[]): void {
    for (const group of groups) this.groups[group]!.crash(...this.groups[group]!.numbers);
  }

  restart(...groups: readonly number[]): void {
    for (const group of groups) this.groups[group]!.restart(...this.groups[group]!.numbers);
  }

  /** Waits until no task has finished for `quietMs`, and returns how many have finished. */
  countOver(tasks: readonly Running[], quietMs = 2_000): number {
    const over = () => tasks.filter(({ isOver }) => isOver).length;
    for (let count = -1; ; this.sleep(quietMs)) {
      if (over() === count) return count;
      count = over();
    }
  }

  /** Asserts that every group has taken a snapshot, or that none has. */
  checkSnapshots(areWanted: boolean): void {
    for (const [group, { applied }] of this.groups.entries()) {
      const { snapshots } = applied;
      const isRight = areWanted ? snapshots > 0 : snapshots === 0;
      assertThat(isRight, `group ${group} has taken ${snapshots} snapshots`);
    }
  }

  /** The total size of all servers' snapshots, in bytes. */
  get snapshotBytes(): number {
    return this.#sumOfAll((group, server) => group.snapshotBytes(server));
  }

  /** The total size of all servers' logs, in bytes. */
  get raftStateBytes(): number {
    return this.#sumOfAll((group, server) => group.raftStateBytes(server));
  }

  #sumOfAll(bytesOf: (group: Lab, server: number) => number): number {
    const all = this.groups.flatMap((group) => group.numbers.map((one) => bytesOf(group, one)));
    return all.reduce((sum, bytes) => sum + bytes, 0);
  }

  get digest(): string {
    const digest = new Digest();
    for (const cluster of [this.controller, ...this.groups])
      digest.addText(cluster.result().digest);
    return digest.toString();
  }

  #clientOf(cluster: Lab): LabClient {
    return new LabClient(cluster, this.#clients++, nowhere);
  }
}

/** The state machine of a standalone controller. */
const controller = (shards?: number) => replicate({ shards: shardsMachine(shards) });

/**
 * Settings that keep a log near `limit` bytes, given entries of at least 50 bytes. Segments are
 * small, because a log on disk is truncated only by whole segments.
 */
function limitedLog(limit: number) {
  const snapshotAfterEntries = Math.max(1, Math.floor(limit / 50));
  return { settings: { snapshotAfterEntries, trailingEntriesMax: 0 }, segmentBytes: 2_048 };
}
