/**
 * The harness for sharding scenarios. Groups of three servers run a sharded key-value store, and a
 * controller holds the plan. All of them share one virtual clock. The first group initially owns
 * all shards.
 */
import type {
  MakeStateMachine,
  StateMachine,
} from '../../../../../actors/applying/stateMachine.js';
import { bytesCodec, shardableKvStateMachine } from '../../../../../services/kv/store/kvStore.js';
import { slotCodec } from '../../../../../services/platform/redis/protocol/slotCodec.js';
import { shards as shardsMachine } from '../../../../../services/platform/sharding/shards/planning/shardController.js';
import { sharded } from '../../../../../services/platform/sharding/shards/sharded.js';
import { replicate } from '../../../../../services/replicated/replicate.js';
import { Digest } from '../../../../../sim/digest.js';
import { GroupLinks } from '../../../../../sim/groups/groupLinks.js';
import type { Law } from '../../../../../sim/law.js';
import { draw } from '../../../../../sim/random.js';
import type { Simulation } from '../../../../../sim/simulation.js';
import { VirtualClock } from '../../../../../sim/time/virtualClock.js';
import type { LabSettings } from '../../../../protocols/labScenarios/lab/labSettings.js';
import { LabTime } from '../../../../protocols/labScenarios/lab/labTime.js';
import { assertThat } from '../../../../protocols/labScenarios/lab/scenarioAssertions.js';
import type { Task, TaskHandle } from '../../../../protocols/labScenarios/lab/task.js';
import { LabClient } from '../../lab/labClient.js';
import { LabCluster } from '../../lab/labCluster.js';
import {
  firstGroupPlanner,
  groupName,
  LabController,
  LabPlan,
  type PlannerAdapter,
  standaloneController,
} from './controllerClients.js';

/** How often the controller is polled for new shard configurations. */
const pollMs = 50;

/** Sends each new configuration to every group. A group that is down gets it once it is back up. */
function* broadcastPlans(lab: LabTime, controller: LabController, groups: LabClient[]): Task {
  for (let lastNumber = 0; ; yield pollMs) {
    const configuration = yield* controller.query();
    if (configuration.number === lastNumber) continue;
    lastNumber = configuration.number;
    const command = slotCodec.order({ order: 'follow', configuration });
    for (const group of groups) lab.spawn(group.sendRequest('command', command));
  }
}

const serversPerGroup = 3;
/**
 * The position of clients, and of connections between groups, in the simulated network. No server
 * has this position, so isolating a server leaves the clients and those connections intact.
 */
const clientLocation = serversPerGroup;
/** The id of the random stream from which each cluster's seed is drawn. */
const clusterSeedStream = 110;

export interface ShardLabSettings {
  /** The scenario's id, such as `S1`. */
  readonly row: string;
  /** The name of the corresponding test in the MIT labs. */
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
  /** The controller cluster, which stores the assignment of shards to groups. */
  readonly controller: LabCluster;
  readonly groups: readonly LabCluster[];
  readonly plan: LabPlan;
  readonly planning: PlannerAdapter;
  #clientCount = 0;

  constructor({ scenario, seed, laws }: ShardLabOptions) {
    super(seed, new VirtualClock());
    const { row, name, groups = 3, shards, limit, unreliable = false, planner } = scenario;
    const commonSettings = { row, name, servers: serversPerGroup, unreliable };
    const createCluster = (index: number, change: Partial<LabSettings>) => {
      const options = { seed: draw(seed, clusterSeedStream, index, 0), laws, clock: this.clock };
      return new LabCluster({ ...options, scenario: { ...commonSettings, ...change } });
    };
    const logOptions = limit === undefined ? {} : logLimitOptions(limit);
    const simulations = new Map<string, Simulation<any, any>>();
    const links = new GroupLinks(this.clock, simulations, {
      codec: bytesCodec,
      colocatedWith: clientLocation,
    });
    const names = Array.from({ length: groups }, (_, group) => groupName(group));
    this.groups = names.map((group, index) => {
      const stateMachine: MakeStateMachine<any, any, any, any> = (id) =>
        groupMachine(group, index === 0, links.connect(group, id));
      const lab = createCluster(1 + index, { stateMachine, codec: bytesCodec, ...logOptions });
      simulations.set(group, lab.simulation);
      return lab;
    });
    const clients = names.map((group) => this.clientOf(group));
    const isFirstGroupPlanner = planner === 'first group';
    this.planning = isFirstGroupPlanner ? firstGroupPlanner : standaloneController;
    this.controller = isFirstGroupPlanner
      ? this.groups[0]!
      : createCluster(0, { stateMachine: controllerMachine(shards) });
    this.plan = new LabPlan(this, this.newController(), clients);
    if (!isFirstGroupPlanner) this.spawn(broadcastPlans(this, this.newController(), clients));
  }

  checkLaws(): void {
    this.controller.checkLaws();
    for (const group of this.groups) group.checkLaws();
  }

  clientOf(group: string): LabClient {
    return this.#clientOf(this.groups.find((_, groupIndex) => groupName(groupIndex) === group)!);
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
  countFinished(tasks: readonly TaskHandle[], quietMs = 2_000): number {
    const finishedCount = () => tasks.filter(({ isOver }) => isOver).length;
    for (let count = -1; ; this.sleep(quietMs)) {
      if (finishedCount() === count) return count;
      count = finishedCount();
    }
  }

  /** Asserts that every group has taken a snapshot, or that none has. */
  checkSnapshots(areExpected: boolean): void {
    for (const [group, { applied }] of this.groups.entries()) {
      const { snapshots } = applied;
      const isAsExpected = areExpected ? snapshots > 0 : snapshots === 0;
      assertThat(isAsExpected, `group ${group} has taken ${snapshots} snapshots`);
    }
  }

  /** The total size of all servers' snapshots, in bytes. */
  get snapshotBytes(): number {
    return this.#sumOverServers((group, server) => group.snapshotBytes(server));
  }

  /** The total size of all servers' logs, in bytes. */
  get raftStateBytes(): number {
    return this.#sumOverServers((group, server) => group.raftStateBytes(server));
  }

  #sumOverServers(bytesOf: (group: LabCluster, server: number) => number): number {
    const sizes = this.groups.flatMap((group) =>
      group.numbers.map((server) => bytesOf(group, server)),
    );
    return sizes.reduce((sum, bytes) => sum + bytes, 0);
  }

  get digest(): string {
    const digest = new Digest();
    for (const cluster of [this.controller, ...this.groups])
      digest.addText(cluster.result().digest);
    return digest.toString();
  }

  #clientOf(cluster: LabCluster): LabClient {
    return new LabClient(cluster, this.#clientCount++, clientLocation);
  }
}

const controllerMachine = (shards?: number) => replicate({ shards: shardsMachine(shards) });

/**
 * Returns settings that keep a log near `limit` bytes, assuming entries of at least 50 bytes.
 * Segments are made small, because a log on disk is truncated only by whole segments.
 */
function logLimitOptions(limit: number) {
  const snapshotAfterEntries = Math.max(1, Math.floor(limit / 50));
  return { settings: { snapshotAfterEntries, trailingEntriesMax: 0 }, segmentBytes: 2_048 };
}

/** Creates the state machine for one server process. The first group initially owns all shards. */
function groupMachine(
  group: string,
  isFirst: boolean,
  link: ReturnType<GroupLinks['connect']>,
): StateMachine<Uint8Array, Uint8Array, Uint8Array, Uint8Array> {
  // The cast is safe. `link` returns a thenable that behaves like a native promise, except that it
  // runs its callbacks synchronously.
  const execute = link as unknown as (group: string, command: Uint8Array) => Promise<unknown>;
  const options = { group, isFirst, codec: slotCodec, neighbours: { execute } };
  return sharded(shardableKvStateMachine(), options);
}
