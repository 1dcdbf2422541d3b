/** Simulated processes of `raftchart serve`, with machines or keys, for asynchronous programs. */

import type { LeaderContext } from '../../../../actors/applying/leaderContext.js';
import type { AppliedEntry } from '../../../../actors/applying/stateMachine.js';
import { AsyncClient } from '../../../../actors/client/asyncClient.js';
import type { RequestPort } from '../../../../actors/client/sessionClient.js';
import type { Clock } from '../../../../actors/time/clock.js';
import { sleep } from '../../../../actors/time/retry.js';
import type { GroupConnection } from '../../../../services/platform/host/connections/remoteGroup.js';
import { slotCount } from '../../../../services/platform/redis/protocol/keySlot.js';
import type { ActorConnection } from '../../../../services/replicated/client/followChanges.js';
import { shardedConnection } from '../../../../services/replicated/client/shardedConnection.js';
import type { Client } from '../../../../services/replicated/clientTypes.js';
import type { Instances } from '../../../../services/replicated/instances.js';
import { attachSearch } from '../../../../services/replicated/leader/searchHooks.js';
import type { Instance } from '../../../../services/replicated/model/state/instance.js';
import type { InstanceStore } from '../../../../services/replicated/model/state/instanceStore.js';
import type { GroupMemory } from '../../../../services/replicated/model/state/memoryBudget.js';
import {
  shardCount,
  shardOfAddress,
} from '../../../../services/replicated/model/state/shardMapping.js';
import type { Replicated } from '../../../../services/replicated/replicate.js';
import { machinesClient } from '../../../../services/replicated/server/client/machinesClient.js';
import { RemoteGroups } from '../../../../services/replicated/server/client/remoteGroups.js';
import { MachineProcess } from '../../../../services/replicated/server/machineProcess.js';
import { flushPromises } from '../../../../services/replicated/testSupport/simulatedClients.fixture.js';
import { ClientPort } from '../../../../sim/clients/clientPort.js';
import {
  type SiteProcess,
  serverAddresses,
  sitesOf,
} from '../../../../sim/groups/groupPlacement.js';
import type { GroupsLaw } from '../../../../sim/groups/groupsLaw.js';
import type { GroupsSchedule, GroupWindow } from '../../../../sim/groups/groupsSchedule.js';
import { SimulatedGroups } from '../../../../sim/groups/simulatedGroups.js';
import type { WorkloadContext } from '../../../../sim/groups/workload.js';
import type { Heal } from '../../../../sim/heal.js';
import type { Host } from '../../../../sim/host.js';
import type { Run } from '../../../../sim/run.js';
import { exactClock } from '../../../../sim/time/exactClock.js';
import { epochMs } from '../../../../sim/time/localTime.js';
import { VirtualClock } from '../../../../sim/time/virtualClock.js';
import { SimulatedInterrupter } from '../../../../testSupport/actorProbes/simulatedInterrupter.js';
import { Dice } from '../../../../testSupport/runs/dice.js';
import { patient, Violated } from '../../../../testSupport/runs/programChecks.js';
import { slotOfKey } from '../../../services/kv/kvHistory.js';
import { KvOperator } from '../../../services/kv/kvOperator.js';
import { joinEventFor } from '../../../services/kv/kvSchedules.js';
import { keyPools } from '../../../services/kv/loadWriter.js';
import { launchKvProcess } from '../../../services/kv/simulatedProcess.js';
import { withTinyStructures } from '../../../services/kv/tinyStructures.js';
import { FaultAimer } from '../aimed/faultAimer.js';
import { checkCauses } from '../causes/causeLaws.js';
import type { HostedStore } from './hostedStore.js';
import { Invariants } from './invariants.js';
import { SimulatedClusterClient } from './simulatedClusterClient.js';

export const groupNames = ['main', 'main/2'] as const;

export type Layout = Omit<GroupsSchedule, 'forMs' | 'windows' | 'load' | 'deviations'>;

/** A process, from one start to the next crash. */
export interface Process {
  readonly number: number;
  /** The work that a step burns in this interrupter blocks the process. */
  readonly interrupter: SimulatedInterrupter;
  /** The state machine of each of its groups. */
  readonly servers: Instances[];
  /** A process that runs out of memory skips that entry, but still finishes its step. */
  readonly isDying: () => boolean;
}

export interface ClusterOptions {
  readonly layout: Layout;
  readonly seed: number;
  /** Returns the machines of a process that starts. They need a simulated interrupter. */
  readonly codeOf: (process: Process) => Replicated<any>;
  /** If this is set, the processes host the store instead of machines. */
  readonly store?: HostedStore;
  /** Whether to leave out the costly invariants, for a long test that has its own. */
  readonly isUnaudited?: boolean;
  /** Whether clients and groups use the shipped client, and not the simulator's impatient port. */
  readonly usesShippedClient?: boolean;
  readonly laws?: readonly GroupsLaw[];
  readonly onCreate?: (server: Instances) => void;
  readonly onStart?: (process: Process) => void;
  readonly onApply?: (command: unknown, entry: AppliedEntry) => void;
  readonly onLead?: (process: Process, context: LeaderContext<any>) => void;
}

/** The invariant that a program violates if it hangs or throws, unless it names another. */
export const hangLaw = 'Programs End';

export const runMsMax = 300_000;
/** How long the cluster gets for anything that must happen, in virtual ms. */
const patienceMs = 60_000;

export class HostCluster {
  readonly clock: Clock;
  readonly processes: readonly number[];
  readonly groups: readonly string[];
  readonly store: HostedStore | undefined;
  readonly shardCount: number;
  /** The latest start of each process. */
  readonly started: Process[] = [];
  readonly #options: ClusterOptions;
  readonly #schedule: GroupsSchedule;
  readonly #groups: SimulatedGroups;
  readonly #invariants: Invariants;
  readonly #aimer: FaultAimer;
  readonly #leaders = new Map<string, { process: number; term: number; server: Instances }>();
  readonly #hosts: MachineProcess[] = [];
  readonly #busyUntilMs: number[] = [];
  readonly #moves: { readonly fromMs: number; untilMs: number }[] = [];
  #context!: WorkloadContext;
  #operator!: KvOperator;
  #reader: Client | undefined;
  #clientCount = 0;
  #skippedMs = 0;
  #stepMs = 0;
  #excessShare = 0;
  #areMovesSuspended = false;
  #isResponseLost: (() => boolean) | undefined;
  /** Whether a step may have settled a promise. */
  #hasProgramRun = true;
  #hasEnded = false;
  #failure: Violated | undefined;

  constructor(options: ClusterOptions) {
    const { seed, layout, store } = options;
    this.store = store;
    this.shardCount = store ? slotCount : shardCount;
    this.#options = options;
    this.#schedule = { ...layout, forMs: runMsMax, windows: [], load: [], deviations: [] };
    this.#invariants = new Invariants(seed, layout.dataBytes !== undefined, (violation) =>
      this.fail(violation),
    );
    this.groups = layout.groups;
    this.processes = Array.from({ length: sitesOf(layout).length * layout.servers }, (_, n) => n);
    this.#aimer = new FaultAimer((name) => this.#groups.group(name), layout.groups);
    this.#groups = new SimulatedGroups({
      schedule: this.#schedule,
      seed,
      ...(!options.isUnaudited && {
        laws: [...this.#invariants.laws, this.#aimer.observer],
        groupsLaws: [...this.#invariants.groupsLaws, ...(options.laws ?? [])],
      }),
      ...store?.invariants,
      workload: (context) => {
        [this.#context, this.#operator] = [context, new KvOperator(context)];
        if (store) return store.start(context, () => this.#isResponseLost !== undefined);
        return { history: [], laws: [], request() {}, launch: (it) => this.#launch(it) };
      },
    });
    this.clock = this.#clockWhile(() => true);
  }

  /** Runs a program once all groups have shards, until it ends or an invariant is violated. */
  async run(program: () => Promise<void>): Promise<Run> {
    const groups = this.#groups;
    const step = (): boolean =>
      withTinyStructures(this.#schedule.tinyStructures, () => groups.step());
    void this.#join()
      .then(program)
      .then(
        () => this.end(),
        (error) =>
          this.fail(error instanceof Violated ? error : new Violated(hangLaw, String(error))),
      );
    do {
      if (!this.#hasProgramRun) continue;
      this.#hasProgramRun = false;
      await flushPromises();
      if (this.#hasEnded || this.#failure !== undefined) break;
    } while (groups.nowMs < runMsMax && step());
    const run = this.store && this.#hasEnded ? this.#checkStore() : groups.result();
    if (!run.ok || (this.#hasEnded && this.#failure === undefined)) return run;
    const { law, detail } = this.#failure ?? new Violated(hangLaw, 'a program hangs');
    const violation = { law, detail, sentence: '', at: groups.nowMs, server: 'a program' };
    return { ...run, ok: false, violations: [violation] };
  }

  /** Lets the simulator's quiet period begin, which reads all keys and checks the history. */
  #checkStore(): Run {
    Object.assign(this.#schedule, { forMs: this.#groups.nowMs, quietMs: patienceMs / 2 });
    this.#groups.finish();
    return checkCauses(this.#schedule, this.#groups.result());
  }

  /** Ends the run without a violation. */
  end(): void {
    this.#hasEnded = true;
  }

  fail(violation: Violated): void {
    this.#failure ??= violation;
  }

  async sleep(ms: number): Promise<void> {
    await sleep(this.clock, ms);
  }

  /** Moves the clocks of all servers and clients forward, without the heartbeats of that time. */
  async idle(ms: number): Promise<void> {
    await this.until(hangLaw, () => this.store?.pendingRequest);
    const fromMs = this.#groups.nowMs;
    // The store's history is in virtual time, so its keys must expire before the clocks move.
    await this.sleep(this.store ? 500 : 200);
    this.#skippedMs += ms;
    this.#groups.clock.bringForward(this, ms);
    for (const { time } of this.#context.processes()) time.skip(ms);
    // For a leader, the missing heartbeats are a pause, which explains an election.
    for (const { timeline, servers } of this.groups.map((it) => this.#groups.group(it)))
      for (const server of servers.keys())
        timeline.record('fault', { fault: { kind: 'pause', server }, server }, fromMs);
    await this.sleep(1_100);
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

  /** Connects a client, which dies when `isAlive` turns false. A muted one loses its commands. */
  connect(isAlive = () => true, isConnected = isAlive, isMuted = () => false): ActorConnection {
    const clock = this.#clockWhile(isAlive);
    const open = (name: string) =>
      new AsyncClient<any, any, any, any>({
        port: this.#portTo(name, isConnected, isMuted),
        clock,
      });
    const clients = new Map<string, ReturnType<typeof open>>(
      this.groups.map((name) => [name, open(name)]),
    );
    const connectionTo = (name: string) => clients.get(name)!;
    return shardedConnection({ names: () => this.groups, connectionTo }, clock);
  }

  /** Returns the client of `connect`, which lacks the machines' code. */
  connectWithoutCode(version: number): Promise<Client> {
    const openPort = (name: string) => this.#portTo(name, () => true);
    const groups = new RemoteGroups({
      group: groupNames[0],
      seeds: [],
      clock: this.clock,
      openPort,
    });
    return machinesClient(groups, patient, version);
  }

  /**
   * Opens a port that stays with a slow server, as that of TCP does for seconds. The other ports
   * disconnect after 250 ms. A session does not learn that a response was lost, and times out.
   */
  openPatientPort(group: string): RequestPort {
    const { network } = this.#groups.group(group).surroundings;
    const [client, { servers }] = [1_000 + this.#clientCount++, this.#schedule];
    // This clock never advances, so the port's timeouts never fire.
    const port = new ClientPort({ client, servers, clock: new VirtualClock(), network });
    return {
      request: (request, done) =>
        port.request(request, (response) =>
          this.#deliver(
            () => request.sessionId === 0 || this.#isResponseLost?.() !== true,
            () => done(response),
          ),
        ),
    };
  }

  groupsOf(process: number): readonly string[] {
    return sitesOf(this.#schedule)[Math.floor(process / this.#schedule.servers)]!;
  }

  processesOf(group: string): readonly number[] {
    return this.processes.filter((process) => this.groupsOf(process).includes(group));
  }

  /** The process and the state machine of the group's latest leader. */
  leaderOf(group: string = groupNames[0]): {
    readonly process: number;
    readonly term: number;
    readonly server: Instances;
  } {
    return this.#leaders.get(group)!;
  }

  /** Whether a group has no leader at this moment. */
  get awaitsElection(): boolean {
    return this.groups.some((name) =>
      this.#groups.group(name).servers.every(({ actor }) => !actor?.isLeader),
    );
  }

  storeOf(group: string): InstanceStore {
    return this.leaderOf(group).server[attachSearch]().store;
  }

  /** The group whose latest leader serves a shard of machines. During a move, none does. */
  ownerOf(shard: number): string | undefined {
    return this.groups.find((group) => this.storeOf(group).serves(shard));
  }

  /** The instances that the latest leaders have. */
  get instances(): readonly Instance[] {
    return this.groups.flatMap((group) => [...this.storeOf(group).table.instances()]);
  }

  get hasAbstractLog(): boolean {
    return this.#schedule.abstractLog === true;
  }

  /** The shards of the instances, or the slots of the keys. */
  get busyShards(): readonly number[] {
    return this.store
      ? keyPools.key!.map(slotOfKey)
      : this.instances.map(({ address }) => shardOfAddress(address));
  }

  /** Reads the contexts of a machine's instances, whatever code the servers have. */
  async contextsOf(machine: string): Promise<any[]> {
    this.#reader ??= await this.connectWithoutCode(1);
    const { instances } = await this.#reader.list({ machine, limit: 1_000, ...patient });
    return instances.map(({ snapshot }) => snapshot.context);
  }

  /** The current processes and their state machines. */
  get liveObjects(): readonly object[] {
    return this.#hosts;
  }

  get diskImages(): readonly ReadonlyMap<string, Uint8Array>[] {
    const servers = this.groups.flatMap((name) => this.#groups.group(name).servers);
    return servers.map(({ disk }) => disk.image());
  }

  /** Says why a process would fail its readiness probe. */
  whyUnready(process: number): string | undefined {
    const reasons = this.groupsOf(process).map((group) => {
      const { actor } = this.#groups.group(group).servers[process % this.#schedule.servers]!;
      const status = actor?.status();
      if (status?.leaderId === undefined) return 'knows no leader';
      return status.versions?.active ? status.versions.notReady : 'is catching up';
    });
    return reasons.find((reason) => reason !== undefined);
  }

  // ---- faults

  /** When the simulator's faults were active. A move counts until it has ended. */
  get faultPeriods(): readonly { readonly fromMs: number; readonly untilMs: number }[] {
    const faults = this.#context.tracer.timeline.incidents.filter(({ kind }) => kind === 'fault');
    return [...faults, ...this.#moves];
  }

  /** How often a server has taken a leader's snapshot. With a short log, that needs no fault. */
  get installedSnapshotCount(): number {
    return this.#context.tracer.timeline.incidents.filter(({ kind }) => kind === 'snapshot').length;
  }

  /** Schedules faults that begin within `phaseMs` from this moment, and waits for their end. */
  async inject(windows: readonly GroupWindow[], phaseMs: number): Promise<void> {
    if (windows.length === 0) return;
    const groups = this.#groups;
    const fromNow = windows.map((it) => ({ ...it, at: groups.nowMs + it.at }));
    for (const it of this.#aimer.take(fromNow)) groups.group(it.group).inject(it);
    await this.sleep(phaseMs);
    const endsMs = this.groups.map((name) => groups.group(name).stopFaults(runMsMax));
    await this.sleep(Math.max(groups.nowMs, ...endsMs) - groups.nowMs);
  }

  /** Makes each step of a machine, or each entry of the store, take this much longer. */
  slowSteps(ms: number): Heal {
    if (this.store) return this.#slowEntries(ms);
    this.#stepMs += ms;
    return () => void (this.#stepMs -= ms);
  }

  #slowEntries(ms: number): Heal {
    const heals = this.groups.flatMap((name) => {
      const { timeline, surroundings } = this.#groups.group(name);
      return (surroundings.hosts as readonly Host<unknown, unknown>[]).map(
        ({ longEntryHooks }, server): Heal => {
          const process = this.processesOf(name)[server]!;
          const hook = (): void => {
            const end = timeline.begin('fault', { fault: { kind: 'longEntry', server }, server });
            this.#block(process, ms, end);
          };
          longEntryHooks.add(hook);
          return () => void longEntryHooks.delete(hook);
        },
      );
    });
    return () => heals.forEach((heal) => heal());
  }

  /** Keeps a process busy for `ms` after the work that it already has. */
  #block(process: number, ms: number, done?: () => void): void {
    const [{ time, scheduler }, { clock }] = [this.#context.processes()[process]!, this.#context];
    const untilMs = Math.max(this.#busyUntilMs[process] ?? 0, clock.nowMs) + ms;
    const resume = scheduler.pause(() => {});
    this.#busyUntilMs[process] = untilMs;
    time.stayBusyUntil(untilMs);
    clock.schedule(untilMs - clock.nowMs, () => {
      resume();
      done?.();
    });
  }

  /** Makes the leaders see a server at which this share of the data is above the limit. */
  fillMemory(excessShare: number): Heal {
    this.#excessShare = excessShare;
    return () => void (this.#excessShare = 0);
  }

  loseResponses(isLost: () => boolean): Heal {
    this.#isResponseLost = isLost;
    return () => void (this.#isResponseLost = undefined);
  }

  /** Asks the group's leader to hand over to a process at once, which aborts its attempts. */
  transfer(group: string, process: number): void {
    const { servers } = this.#groups.group(group);
    const { id } = servers[process % this.#schedule.servers]!;
    for (const { actor } of servers) actor?.transferLeadership(id);
  }

  /** Hands over as the balancer and an operator do. Resolves also if the transfer fails. */
  planTransfer(process: number): Promise<void> {
    const { id } = this.#groups.group(groupNames[0]).servers[process]!;
    const host = this.#hosts[this.leaderOf().process]!;
    return new Promise((resolve) => host.transfer(id, () => this.clock.defer(resolve)));
  }

  cutOff(group: string): Heal {
    return this.#groups.cutOff(group);
  }

  /** Does what SIGTERM does before the process exits. Never resolves if the process crashes. */
  drain(process: number): Promise<void> {
    const host = this.#hosts[process]!;
    return new Promise((resolve) =>
      host.drainActivities(() => host.transfer(undefined, () => this.clock.defer(resolve))),
    );
  }

  async restart(process: number, downMs = 5, kind: 'crash' | 'pause' = 'crash'): Promise<void> {
    const server = process % this.#schedule.servers;
    const heal = this.#groups.group(this.groupsOf(process)[0]!).begin({ kind, server });
    await this.sleep(downMs);
    heal();
    await this.sleep(50);
  }

  /** Moves shards to the group after the one that has the first of them. */
  moveAway(first: number, last = first): void {
    if (this.groups.length === 1 || this.#areMovesSuspended) return;
    const owner = this.groups.findIndex(
      (it) => this.store?.serves(it, first) ?? this.storeOf(it).serves(first),
    );
    const group = this.groups[(owner + 1) % this.groups.length]!;
    this.#operator.change({ type: 'move', first, last, group });
    const period = { fromMs: this.clock.monotonicMs(), untilMs: Number.POSITIVE_INFINITY };
    const poll = (): void => {
      if (this.unfinishedMove === undefined) period.untilMs = this.clock.monotonicMs();
      else this.#groups.clock.schedule(100, poll);
    };
    this.#moves.push(period);
    poll();
  }

  /** Waits for the unfinished moves, and ignores new ones until the returned function is called. */
  async suspendMoves(): Promise<Heal> {
    this.#areMovesSuspended = true;
    await this.until(hangLaw, () => this.unfinishedMove);
    return () => void (this.#areMovesSuspended = false);
  }

  get unfinishedMove(): string | undefined {
    return this.#operator.unfinished;
  }

  // ---- processes and their clients

  async #join(): Promise<void> {
    const { groups, store } = this;
    if (store) return this.until(hangLaw, () => (store.isReady ? undefined : 'no slot moves'));
    await this.until(hangLaw, () =>
      this.#leaders.size < groups.length ? 'a group has no leader' : undefined,
    );
    if (sitesOf(this.#schedule).length > 1)
      this.#operator.change(joinEventFor(this.#schedule, groups.slice(1)));
    await this.until(hangLaw, () =>
      this.storeOf(groups.at(-1)!).serves(shardCount - 1) ? this.unfinishedMove : 'no shard moves',
    );
  }

  #launch(site: SiteProcess): void {
    const { number } = site;
    const process: Process = {
      number,
      interrupter: this.#interrupterOf(site),
      servers: [],
      isDying: () => site.members.some((it) => !it.mayStart),
    };
    const machines = this.#options.codeOf(process);
    const create = (id: string): Instances => {
      // With `isSimulated`, the leaders would ignore `workerOnly`.
      const server = machines(id) as unknown as Instances;
      const group = this.groupsOf(number)[process.servers.push(server) - 1]!;
      this.#options.onCreate?.(server);
      const apply = server.apply.bind(server);
      server.apply = (command, entry) => {
        this.#options.onApply?.(command, entry);
        return apply(command, entry);
      };
      if (!this.#options.isUnaudited) this.#invariants.audit(server, group);
      this.#invariants.watchLeader(server, (context) => {
        const { term } = context;
        if (term < (this.#leaders.get(group)?.term ?? 0)) return;
        this.#leaders.set(group, { process: number, term, server });
        this.#options.onLead?.(process, context);
      });
      return server;
    };
    // Activities are promises, which may begin or end in any step of a server.
    const defer: Clock['defer'] = (run) => site.clock.defer(() => this.#deliver(() => true, run));
    const connect: SiteProcess['connect'] = (addresses) => {
      if (!this.#options.usesShippedClient) return site.connect(addresses);
      const group = this.groups.find((it) => this.#addressesOf(it).includes(addresses[0]!))!;
      return this.#shippedClient(group, site.clock, site.whenRunning);
    };
    launchKvProcess(
      { ...site, connect, clock: { ...site.clock, defer } },
      this.#schedule,
      this.#context,
      {},
      (options, platform) => {
        this.#hosts[number] = new MachineProcess(create as never, options, platform);
        return this.#hosts[number];
      },
    );
    for (const server of process.servers) server.memory = this.#fillable(server.memory!);
    this.started[number] = process;
    this.#options.onStart?.(process);
  }

  #fillable(memory: GroupMemory): GroupMemory {
    const get = (_: unknown, name: keyof GroupMemory): unknown =>
      name === 'leastFreeBytes' && this.#excessShare > 0
        ? -this.#excessShare * memory.usedBytes
        : memory[name];
    return new Proxy<GroupMemory>(memory, { get });
  }

  #interrupterOf({ number }: SiteProcess): SimulatedInterrupter {
    return new SimulatedInterrupter({
      stepMs: () => this.#stepMs,
      onWork: (ms) => {
        // The abstract log would replace each leader that is busy.
        if (!this.hasAbstractLog) this.#block(number, ms);
      },
    });
  }

  #addressesOf(group: string): readonly string[] {
    return Object.values(serverAddresses(this.#schedule, group));
  }

  #shippedClient(
    group: string,
    clock: Clock,
    whenRunning: (run: () => void) => void,
  ): SimulatedClusterClient {
    const { network } = this.#groups.group(group).surroundings;
    const [number, addresses] = [1_000 + this.#clientCount++, this.#addressesOf(group)];
    const dice = new Dice(this.#options.seed + number);
    return new SimulatedClusterClient({ number, addresses, network, clock, dice, whenRunning });
  }

  #portTo(group: string, isAlive: () => boolean, isMuted = () => false): GroupConnection {
    if (this.#options.usesShippedClient) {
      const shipped = this.#shippedClient(group, this.clock, (run) => this.#deliver(isAlive, run));
      return Object.assign(shipped, { prefersLeader: true });
    }
    const { clock, network } = this.#groups.group(group).surroundings;
    const [client, { servers }] = [1_000 + this.#clientCount++, this.#schedule];
    const port = new ClientPort({ client, servers, clock, network });
    return {
      request: (request, done) => {
        const lost = { type: 'unknown', reason: 'the response was lost' } as const;
        if (isAlive() && !(isMuted() && request.kind === 'command'))
          port.request(request, (it) =>
            this.#deliver(isAlive, () => done(this.#isResponseLost?.() ? lost : it)),
          );
      },
      close: (done) => done?.(),
    };
  }

  #clockWhile(isAlive: () => boolean): Clock {
    const clock = exactClock(this.#groups.clock, this);
    return {
      monotonicMs: () => clock.monotonicMs() + this.#skippedMs,
      wallMs: () => epochMs + Math.floor(clock.wallMs()) + this.#skippedMs,
      schedule: (ms, run) => clock.schedule(ms, () => this.#deliver(isAlive, run)),
      defer: (run) => clock.defer(() => this.#deliver(isAlive, run)),
    };
  }

  #deliver(isAlive: () => boolean, run: () => void): void {
    this.#hasProgramRun = true;
    if (isAlive()) run();
  }
}
