/** Simulated processes of `serve --machines` with two groups, for programs that await promises. */

import { AsyncClient } from '../../../actors/client/asyncClient.js';
import type { Clock } from '../../../actors/time/clock.js';
import { sleep } from '../../../actors/time/retry.js';
import type { GroupConnection } from '../../../services/host/connections/remoteGroup.js';
import type { ActorConnection } from '../../../services/replicated/changes/followChanges.js';
import { shardedConnection } from '../../../services/replicated/client/shardedConnection.js';
import type { Instances } from '../../../services/replicated/instances.js';
import type { Replicated } from '../../../services/replicated/replicate.js';
import { attachSearch } from '../../../services/replicated/searchHooks.js';
import {
  type MachinesClient,
  machinesClient,
} from '../../../services/replicated/server/client/machinesClient.js';
import { RemoteGroups } from '../../../services/replicated/server/client/remoteGroups.js';
import { MachineProcess } from '../../../services/replicated/server/machineProcess.js';
import type { InstanceStore } from '../../../services/replicated/state/instanceStore.js';
import { shardCount } from '../../../services/replicated/state/shardMapping.js';
import { flushPromises } from '../../../services/replicated/testSupport/simulatedClients.fixture.js';
import { ClientPort } from '../../../sim/clients/clientPort.js';
import type { Fault } from '../../../sim/faults/fault.js';
import type { SiteProcess } from '../../../sim/groups/groupPlacement.js';
import type { GroupsSchedule } from '../../../sim/groups/groupsSchedule.js';
import { SimulatedGroups } from '../../../sim/groups/simulatedGroups.js';
import type { WorkloadContext } from '../../../sim/groups/workload.js';
import type { Heal } from '../../../sim/heal.js';
import { exactClock } from '../../../sim/time/exactClock.js';
import { KvOperator } from '../../kv/kvOperator.js';
import { joinEventFor } from '../../kv/kvSchedules.js';
import { launchKvProcess } from '../../kv/simulatedProcess.js';
import { patient, Violated } from '../actorSearch/clientWorld.js';
import { leadChecked } from '../runs/formerLeaders.js';

export const groupNames = ['main', 'main/2'] as const;

export interface ClusterOptions extends Pick<GroupsSchedule, 'servers' | 'settings' | 'dataBytes'> {
  readonly seed: number;
  readonly abstractLog: boolean;
  /** Whether each group has processes of its own. Otherwise each process serves both. */
  readonly isSplit: boolean;
  /** Returns the machines of a process that starts. They need a simulated interrupter. */
  readonly codeOf: (process: number) => Replicated<any>;
  readonly onLeader?: (group: string, process: number) => void;
}

const runMsMax = 600_000;
/** How long the cluster gets for anything that must happen, in virtual ms. */
const patienceMs = 60_000;

export class MachineCluster {
  readonly clock: Clock;
  readonly processes: readonly number[];
  readonly #options: ClusterOptions;
  readonly #schedule: GroupsSchedule;
  readonly #groups: SimulatedGroups;
  readonly #leaders = new Map<string, Instances>();
  readonly #launched: object[][] = [];
  #operator!: KvOperator;
  #clientCount = 0;
  #skippedMs = 0;
  /** Whether a step may have settled a promise. */
  #hasProgramRun = true;
  #failure: Error | undefined;

  constructor(options: ClusterOptions) {
    const { seed, servers, settings = {}, abstractLog, isSplit, dataBytes } = options;
    const sites = isSplit ? groupNames.map((name) => [name]) : [groupNames];
    const calm = { forMs: runMsMax, windows: [], load: [], deviations: [] };
    const memory = dataBytes === undefined ? {} : { dataBytes };
    this.#options = options;
    this.#schedule = {
      ...calm,
      ...memory,
      groups: groupNames,
      sites,
      servers,
      settings,
      abstractLog,
    };
    this.processes = Array.from({ length: sites.length * servers }, (_, n) => n);
    this.#groups = new SimulatedGroups({
      schedule: this.#schedule,
      seed,
      workload: (context) => {
        this.#operator = new KvOperator(context);
        return { history: [], laws: [], request() {}, launch: (it) => this.#launch(it, context) };
      },
    });
    this.clock = this.#clockWhile(() => true);
  }

  /** Runs a program once both groups have shards. Resolves with the first violation, if any. */
  async run(law: string, program: () => Promise<void>): Promise<string | undefined> {
    let hasEnded = false;
    void this.#join(law)
      .then(program)
      .then(
        () => (hasEnded = true),
        (error) => this.fail(error instanceof Violated ? error : new Violated(law, String(error))),
      );
    do {
      if (!this.#hasProgramRun) continue;
      this.#hasProgramRun = false;
      await flushPromises();
      if (hasEnded || this.#failure !== undefined) return this.#failure?.message;
    } while (this.#groups.nowMs < runMsMax && this.#groups.step());
    const violation = this.#groups.violation ?? { law, detail: 'the program hangs' };
    return `${violation.law}: ${violation.detail}`;
  }

  fail(violation: Violated): void {
    this.#failure ??= violation;
  }

  async sleep(ms: number): Promise<void> {
    await sleep(this.clock, ms);
  }

  /** Moves the clocks of all servers and clients forward, without the heartbeats of that time. */
  skip(ms: number): void {
    this.#skippedMs += ms;
    for (const group of groupNames)
      for (const { time } of this.#groups.group(group).surroundings.hosts) time.skip(ms);
  }

  /** Waits until there is no problem. One that stays is a violation of `law`. */
  async until(
    law: string,
    findProblem: () => Promise<string | undefined> | string | undefined,
  ): Promise<void> {
    const startMs = this.#groups.nowMs;
    for (let problem = await findProblem(); problem !== undefined; problem = await findProblem()) {
      const waitedMs = this.#groups.nowMs - startMs;
      if (waitedMs > patienceMs) throw new Violated(law, problem);
      await this.sleep(50 + Math.floor(waitedMs / 8));
    }
  }

  /** Connects a client process, which is killed when `isAlive` turns false. */
  connect(isAlive = () => true): ActorConnection {
    const clock = this.#clockWhile(isAlive);
    const open = (name: string) =>
      new AsyncClient<any, any, any, any>({ port: this.#portTo(name, isAlive), clock });
    const clients = new Map<string, ReturnType<typeof open>>(
      groupNames.map((name) => [name, open(name)]),
    );
    const connectionTo = (name: string) => clients.get(name)!;
    return shardedConnection({ names: () => groupNames, connectionTo }, clock);
  }

  /** Returns the client of `connect`, which lacks the machines' code. */
  connectWithoutCode(version: number): Promise<MachinesClient> {
    const openPort = (name: string) => this.#portTo(name, () => true);
    const groups = new RemoteGroups({
      group: groupNames[0],
      seeds: [],
      clock: this.clock,
      openPort,
    });
    return machinesClient(groups, patient, version);
  }

  groupsOf(process: number): readonly string[] {
    return this.#schedule.sites![Math.floor(process / this.#options.servers)]!;
  }

  processesOf(group: string): readonly number[] {
    return this.processes.filter((process) => this.groupsOf(process).includes(group));
  }

  /** The state of the group's latest leader. */
  storeOf(group: string): InstanceStore {
    return this.#leaders.get(group)![attachSearch]().store;
  }

  /** The current processes and their state machines. */
  get liveObjects(): readonly object[] {
    return this.#launched;
  }

  get diskImages(): readonly ReadonlyMap<string, Uint8Array>[] {
    const servers = groupNames.flatMap((name) => this.#groups.group(name).servers);
    return servers.map(({ disk }) => disk.image());
  }

  /** Says why a process would fail its readiness probe. */
  whyUnready(process: number): string | undefined {
    const reasons = this.groupsOf(process).map((group) => {
      const { actor } = this.#groups.group(group).servers[process % this.#options.servers]!;
      const status = actor?.status();
      if (status?.leaderId === undefined) return 'knows no leader';
      return status.versions?.active ? status.versions.notReady : 'is catching up';
    });
    return reasons.find((reason) => reason !== undefined);
  }

  begin(group: string, fault: Fault): Heal {
    return this.#groups.group(group).begin(fault);
  }

  /** Asks the group's leader to hand over to a process, as an operator does. */
  transfer(group: string, process: number): void {
    const { servers } = this.#groups.group(group);
    const { id } = servers[process % this.#options.servers]!;
    for (const { actor } of servers) actor?.transferLeadership(id);
  }

  cutOff(group: string): Heal {
    return this.#groups.cutOff(group);
  }

  async restart(process: number, downMs = 5): Promise<void> {
    const server = process % this.#options.servers;
    const heal = this.begin(this.groupsOf(process)[0]!, { kind: 'crash', server });
    await this.sleep(downMs);
    heal();
    await this.sleep(50);
  }

  move(shard: number, group: string): void {
    this.#operator.change({ type: 'move', first: shard, last: shard, group });
  }

  get unfinishedMove(): string | undefined {
    return this.#operator.unfinished;
  }

  async #join(law: string): Promise<void> {
    await this.until(law, () => (this.#leaders.size < 2 ? 'a group has no leader' : undefined));
    if (this.#options.isSplit) this.#operator.change(joinEventFor(this.#schedule, [groupNames[1]]));
    await this.until(law, () =>
      this.storeOf(groupNames[1]).serves(shardCount - 1) ? this.unfinishedMove : 'no shard moves',
    );
  }

  #launch(site: SiteProcess, context: WorkloadContext): void {
    const machines = this.#options.codeOf(site.number);
    const groups = [...this.groupsOf(site.number)];
    const objects: object[] = [];
    this.#launched[site.number] = objects;
    const create = (...args: Parameters<typeof machines>) => {
      const [instances, group] = [machines(...args) as unknown as Instances, groups.shift()!];
      const lead = instances.lead.bind(instances);
      instances.lead = (leaderContext) => {
        this.#leaders.set(group, instances);
        this.#options.onLeader?.(group, site.number);
        return leadChecked(leaderContext, lead, (violation) => this.fail(violation));
      };
      objects.push(instances);
      return instances;
    };
    launchKvProcess(site, this.#schedule, context, {}, (options, platform) => {
      // With `isSimulated`, the leaders would ignore `workerOnly`.
      const process = new MachineProcess(create as never, options, platform);
      objects.push(process);
      return process;
    });
  }

  #portTo(group: string, isAlive: () => boolean): GroupConnection {
    const { clock, network } = this.#groups.group(group).surroundings;
    const [client, { servers }] = [1_000 + this.#clientCount++, this.#options];
    const port = new ClientPort({ client, servers, clock, network });
    return {
      request: (request, done) => {
        if (isAlive()) port.request(request, (it) => this.#deliver(isAlive, () => done(it)));
      },
      close: (done) => done?.(),
    };
  }

  #clockWhile(isAlive: () => boolean): Clock {
    const clock = exactClock(this.#groups.clock);
    return {
      monotonicMs: () => clock.monotonicMs() + this.#skippedMs,
      wallMs: () => clock.wallMs() + this.#skippedMs,
      schedule: (ms, run) => clock.schedule(ms, () => this.#deliver(isAlive, run)),
      defer: (run) => clock.defer(() => this.#deliver(isAlive, run)),
    };
  }

  #deliver(isAlive: () => boolean, run: () => void): void {
    this.#hasProgramRun = true;
    if (isAlive()) run();
  }
}
