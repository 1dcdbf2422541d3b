/** One run of the search `cluster`: it starts the workloads and faults of a schedule. */
import type { ActorConnection } from '../../../../services/replicated/client/followChanges.js';
import type { Client } from '../../../../services/replicated/clientTypes.js';
import { interrupterOption, type Replicated } from '../../../../services/replicated/replicate.js';
import { sitesOf } from '../../../../sim/groups/groupPlacement.js';
import type { GroupsSchedule } from '../../../../sim/groups/groupsSchedule.js';
import type { Run } from '../../../../sim/run.js';
import {
  type LimitOverrides,
  overrideLimits,
} from '../../../../testSupport/actorProbes/limitOverrides.js';
import { SimulatedInterrupter } from '../../../../testSupport/actorProbes/simulatedInterrupter.js';
import { Dice } from '../../../../testSupport/runs/dice.js';
import { assertNothingLingers } from '../../../../testSupport/runs/nodeLeftovers.js';
import { seedPlatformRandom } from '../../../../testSupport/runs/nodePlatformRandom.js';
import { patient, Violated } from '../../../../testSupport/runs/programChecks.js';
import type { Case } from '../../../search/campaign.js';
import { type FaultContext, type HostedFault, hostedFaults } from './faults.js';
import { HostCluster, hangLaw, type Process } from './hostCluster.js';
import { HostedStore } from './hostedStore.js';
import { type WorkloadName, workloadTable } from './workloads/workloadTable.js';
import { faultPhaseMs, joinCode, type Workload, type World } from './world.js';

/** An item of the load. It has random numbers of its own, so shrinking can remove any other. */
export type Step = { readonly seed: number } & (
  | {
      readonly workload: WorkloadName;
      /** A test sets these in place of what the workload draws. */
      readonly options?: object;
      readonly afterIdleMs?: number;
    }
  | { readonly fault: HostedFault; readonly ms: number }
);

/** The times count from the moment at which all groups serve their shards. */
export interface ClusterSchedule extends GroupsSchedule<Step> {
  readonly budgets?: LimitOverrides;
  /** No fault of `windows` starts after this time, in ms. Default: at least `faultPhaseMs`. */
  readonly phaseMs?: number;
}

/** How long after its end a fault can still delay a call, in ms. */
const recoveryMs = 2_500;
/**
 * An election can come this much later still, since a pause extends its timeout to up to 4 s.
 * Only the calls that wait for that election get this further time.
 */
const lateElectionMs = 2_000;
/** The time in which a client finds a new leader, in ms. */
const redirectMs = 300;

export class ClusterRun {
  readonly #schedule: ClusterSchedule;
  readonly #seed: number;
  readonly #workloads = new Map<WorkloadName, Workload>();
  readonly #cluster: HostCluster;
  /** The edition of each process. */
  readonly #editions: number[] = [];
  readonly #periods: { readonly fromMs: number; untilMs: number }[] = [];
  readonly #sometimes: Record<string, number> = {};
  /** The invariants of the programs that have not ended. */
  readonly #running = new Set<{ readonly law: string }>();
  readonly #commands = new Set<Promise<unknown>>();
  /** Whether the balancing of leaders, earlier peers or a workload can act as a fault. */
  readonly #isRestless: boolean;
  /** Set while one process leads several groups, so that the balancer may move a leader. */
  #endImbalance: (() => void) | undefined;
  #gate: Promise<void> = Promise.resolve();
  #startMs = Number.POSITIVE_INFINITY;
  #lastElectionMs = Number.NEGATIVE_INFINITY;

  constructor({ schedule, seed }: Case<Step>) {
    this.#schedule = schedule as ClusterSchedule;
    this.#seed = seed;
    const steps = schedule.load.flatMap(({ command }) => ('workload' in command! ? command : []));
    for (const { workload, seed: own, options } of steps)
      this.#workloads.set(
        workload,
        workloadTable[workload].draw(new Dice(own), steps.length === 1, options),
      );
    const all = [...this.#workloads.values()];
    const upgradeMs = schedule.oldPeers?.untilMs;
    if (upgradeMs !== undefined) this.#periods.push({ fromMs: upgradeMs, untilMs: upgradeMs });
    this.#isRestless =
      schedule.oldPeers !== undefined ||
      (schedule.servers > 1 && sitesOf(this.#schedule)[0]!.length > 1) ||
      steps.some(({ workload }) => workloadTable[workload].disturbs);
    const usesStore = steps.some(({ workload }) => workloadTable[workload].usesStore);
    const losesResponses = schedule.load.some(
      ({ command }) => 'fault' in command! && command.fault === 'lostResponses',
    );
    this.#cluster = new HostCluster({
      ...(usesStore && { store: new HostedStore(this.#schedule, losesResponses) }),
      layout: { ...this.#schedule, dataBytes: all[0]?.dataBytes },
      seed,
      codeOf: (process) => this.#codeOf(this.#editions[process.number] ?? 0, process),
      usesShippedClient: all.some((it) => it.usesShippedClient),
      laws: all.flatMap((it) => it.laws ?? []),
      onCreate: (server) => all.forEach((it) => it.onCreate?.(server)),
      onStart: (process) => all.forEach((it) => it.onStart?.(process)),
      onApply: (command, entry) => all.forEach((it) => it.onApply?.(command, entry)),
      onLead: (process, context) => {
        this.#onElection(process);
        for (const it of all) it.onLead?.(process, context);
      },
    });
  }

  async play(): Promise<Run> {
    const all = [...this.#workloads.values()];
    const limits = all.reduce((sum, it) => ({ ...sum, ...it.limits }), {
      ...this.#schedule.budgets,
    });
    const restoreLimits = overrideLimits(limits);
    const restoreRandom = seedPlatformRandom(this.#seed);
    const run = await this.#cluster
      .run(() => this.#main())
      .finally(restoreRandom)
      .finally(restoreLimits);
    const violations = run.violations.map((it) => ({
      ...it,
      law: it.law === hangLaw ? ([...this.#running][0]?.law ?? it.law) : it.law,
      detail: [it.detail, ...all.flatMap((workload) => workload.describe?.() ?? [])].join('\n  '),
      at: Math.max(0, it.at - this.#startMs),
    }));
    return { ...run, violations, sometimes: { ...run.sometimes, ...this.#sometimes } };
  }

  get #nowMs(): number {
    return this.#cluster.clock.monotonicMs();
  }

  async #main(): Promise<void> {
    const [cluster, { load, windows, forMs }] = [this.#cluster, this.#schedule];
    const client = cluster.store ? undefined : await cluster.connectWithoutCode(1);
    this.#startMs = this.#nowMs;
    const faults = load.flatMap(({ at, command }) =>
      'fault' in command! ? cluster.sleep(at).then(() => this.#inject(command, world)) : [],
    );
    const phaseMs = this.#schedule.phaseMs ?? Math.max(forMs, faultPhaseMs);
    const healed = Promise.all([...faults, cluster.inject(windows, phaseMs)]);
    const world: FaultContext = this.#createWorld(
      client,
      healed,
      faults.length + windows.length > 0,
    );
    const ends: Promise<unknown>[] = [healed];
    const resuming: WorkloadName[] = [];
    for (const { at, command } of load) {
      if (!('workload' in command!)) continue;
      if (command.afterIdleMs === undefined)
        await cluster.sleep(Math.max(0, this.#startMs + at - this.#nowMs));
      else {
        await Promise.all(ends);
        await cluster.until(hangLaw, () => cluster.unfinishedMove);
        // The leaders miss the heartbeats of those hours.
        world.faults.add(command.afterIdleMs);
        await cluster.idle(command.afterIdleMs);
        world.reach('idle hours');
        for (const name of resuming) {
          ends.push(this.#start(name, command.seed, world));
          world.reach(`${name} after idle hours`);
        }
      }
      if (workloadTable[command.workload].resumes) resuming.push(command.workload);
      ends.push(this.#start(command.workload, command.seed, world));
    }
    await Promise.all(ends);
    await cluster.until(hangLaw, () => cluster.unfinishedMove);
    // This check costs as much as a short run.
    if (this.#seed % 4 === 0 && cluster.store === undefined)
      await assertNothingLingers(cluster.clock, () => cluster.liveObjects);
  }

  #createWorld(
    client: Client | undefined,
    healed: Promise<unknown>,
    hasFaults: boolean,
  ): FaultContext {
    const cluster = this.#cluster;
    const add = (ms: number): void =>
      void this.#periods.push({ fromMs: this.#nowMs, untilMs: this.#nowMs + ms });
    let onDeploy!: () => void;
    return {
      ...randomOf(this.#seed),
      cluster,
      ...(client && { client, connection: this.#patient(client) })!,
      healed,
      faults: { add, explain: (fromMs, toMs) => this.#explain(fromMs, toMs) },
      hasFaults: hasFaults || this.#isRestless,
      deploying: new Promise((resolve) => (onDeploy = resolve)),
      onDeploy,
      sleep: (ms) => cluster.sleep(ms),
      codeOf: (edition) => this.#codeOf(edition),
      install: (edition, processes) => {
        add(0);
        for (const process of processes) this.#editions[process] = edition;
        return Promise.all(processes.map((process) => cluster.restart(process)));
      },
      withoutCalls: (work) =>
        (this.#gate = this.#gate.then(() => Promise.allSettled(this.#commands)).then(work)),
      reach: (situation) =>
        void (this.#sometimes[situation] = (this.#sometimes[situation] ?? 0) + 1),
      fail: (violation) => cluster.fail(violation),
    };
  }

  async #start(name: WorkloadName, seed: number, world: World): Promise<void> {
    const endPeriod = workloadTable[name].disturbs && this.#beginPeriod();
    const programs = Object.entries(this.#workloads.get(name)!.programs);
    const ends = programs.map(async ([law, program], n) => {
      const entry = { law };
      this.#running.add(entry);
      await program({ ...world, ...randomOf(seed + n + 1) }).catch((error: unknown) =>
        world.fail(error instanceof Violated ? error : new Violated(law, String(error))),
      );
      this.#running.delete(entry);
    });
    await Promise.all(ends);
    void world.healed.then(endPeriod);
    world.reach(name);
  }

  async #inject(
    { fault, ms, seed }: Extract<Step, { fault: unknown }>,
    world: FaultContext,
  ): Promise<void> {
    const endPeriod = this.#beginPeriod();
    if (this.#running.size > 0) world.reach(fault);
    await hostedFaults[fault]({ ...world, ...randomOf(seed) }, ms);
    endPeriod();
  }

  /** Begins a period that explains disruptions, and returns the function that ends it. */
  #beginPeriod(): () => void {
    const period = { fromMs: this.#nowMs, untilMs: Number.POSITIVE_INFINITY };
    this.#periods.push(period);
    return () => void (period.untilMs = this.#nowMs);
  }

  /** A workload that deploys has editions of its own. Otherwise edition 1 is version 2 of all. */
  #codeOf(edition: number, process?: Process): Replicated<any> {
    const deployer = [...this.#workloads.keys()].find((name) => workloadTable[name].deploys);
    const parts = [...this.#workloads].map(([name, { code }]) =>
      code!((deployer ?? name) === name ? edition : 0, process),
    );
    const isUpgrade = deployer === undefined && edition > 0;
    const staging = isUpgrade &&
      this.#seed % 3 === 0 && { before: this.#codeOf(0, process), autoUpgrade: true };
    return joinCode(parts, {
      ...(isUpgrade && { version: 2, ...staging }),
      [interrupterOption]: () => process?.interrupter ?? new SimulatedInterrupter(),
    });
  }

  #explain(fromMs: number, toMs = this.#nowMs): boolean {
    const meetsElection =
      (fromMs <= this.#lastElectionMs + redirectMs && this.#lastElectionMs <= toMs) ||
      this.#cluster.awaitsElection;
    const graceMs = recoveryMs + (meetsElection ? lateElectionMs : 0);
    return [...this.#periods, ...this.#cluster.faultPeriods].some(
      (it) => it.fromMs <= toMs && fromMs <= it.untilMs + graceMs,
    );
  }

  #onElection({ number }: Process): void {
    const nowMs = this.#nowMs;
    this.#lastElectionMs = nowMs;
    if (nowMs > this.#startMs && !this.#explain(nowMs))
      this.#cluster.fail(new Violated('Elections Need a Cause', `process ${number} is elected`));
    const { groups, servers } = this.#schedule;
    const leaders = groups.flatMap((group) => this.#cluster.leaderOf(group)?.process ?? []);
    const isUneven = new Set(leaders).size < leaders.length;
    this.#endImbalance?.();
    this.#endImbalance = servers > 1 && isUneven ? this.#beginPeriod() : undefined;
  }

  #patient(connection: ActorConnection): ActorConnection {
    const groups = connection.connections && {
      groupNames: () => connection.groupNames!(),
      connections: () =>
        (connection.connections!() as ActorConnection[]).map((it) => this.#patient(it)),
    };
    return {
      ...groups,
      clock: this.#cluster.clock,
      isTolerant: true,
      execute: (command, options) =>
        this.#gate.then(() => {
          const call = connection.execute(command, { ...options, ...patient });
          this.#commands.add(call);
          return call.finally(() => this.#commands.delete(call));
        }),
      query: (query, options) => connection.query(query, { ...options, ...patient }),
      watch: (query, options) => connection.watch(query, options),
    };
  }
}

function randomOf(seed: number): Pick<World, 'dice' | 'below'> {
  const dice = new Dice(seed);
  return { dice, below: (bound) => dice.between(0, bound - 1) };
}
