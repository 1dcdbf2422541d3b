/**
 * Deterministic simulation testing: a whole Raft cluster in one thread, in virtual time.
 *
 * The production server, log store, router, session client and wire codecs run on a simulated
 * clock, network and disk. The input is a schedule (faults and client requests) and a seed; the
 * output is a `Run` with the client history and any invariant violations. `simulate` runs a
 * schedule to its end. A `Simulation` can also be stepped, inspected, given more faults, and
 * forked.
 *
 * Parts:
 * - `time/virtualClock.ts`: the event queue. Time jumps from one event to the next.
 * - `random.ts`: random draws, keyed by purpose so that unrelated draws are independent.
 * - `host.ts`: one machine, with its disk (`disks/`), local clock and current process.
 * - `network/`: Raft messages, which may be lost, duplicated or reordered, and ordered connections
 *   for client and forwarded requests.
 * - `faults/`: the fault kinds (`fault.ts`) and their scheduling (`faultScheduler.ts`).
 * - `clients/`: issues the requests of the schedule and records the history.
 * - `observer.ts`: checks the invariants (`law.ts`) at every step, and computes the digest.
 * - `timeline.ts`: when and where faults were active, and which disruptions followed.
 * - `quietPeriod.ts`: the liveness checks after the last fault; `stallDetector.ts`: before it.
 * - `tracer.ts`, `spaceTimeDiagram.ts`, `analysis/`: the causal trace, its diagram, and recordings.
 * - `format/`: the JSON formats of schedules, results, traces and histories.
 * - `groups/` runs several clusters on one clock. Their servers may share processes
 *   (`sharedProcess.ts`), which clients reach through sockets (`network/socket.ts`).
 * - `abstractLog/`: a stand-in for Raft, for many short runs of the code above it.
 * - `linearizability/`, `transactions/`, `explore/`: history checkers and a model checker.
 *
 * Invariants:
 * - The same schedule and seed give the same run and digest. Nothing here reads the real clock or
 *   an unseeded random source.
 * - Tracing and invariant checks do not affect a run. A run ends at its first violation.
 * - A fork copies no state: it replays the run, and every recorded intervention, from the start. A
 *   run whose internals were handed out therefore cannot be forked.
 * - A fault that destroys durable state is skipped unless a quorum of intact folders remains.
 *
 * Limits: the TCP transport, TLS and the Node file system adapter are not simulated. Computation
 * takes no virtual time except under the fault `longEntry`, so a run says nothing about speed. A
 * run samples one interleaving; `explore/` covers all of them within small bounds.
 */

import { type Codec, jsonCodec, type MakeStateMachine } from '../actors/applying/stateMachine.js';
import type { ServerStep } from '../actors/serverActor.js';
import { assertKnownOptions, type KnownOptions } from '../machines/basics/knownOptions.js';
import type { clientMachine } from '../machines/client/client.js';
import { withGuardOutcomes } from '../machines/guardOutcomes.js';
import { server as serverMachine } from '../machines/server.js';
import type { ServerId } from '../machines/state/entry.js';
import { AbstractLog } from './abstractLog/abstractLog.js';
import { Clients } from './clients/clients.js';
import type { Deed, Fault, FaultWindow } from './faults/fault.js';
import { FaultScheduler } from './faults/faultScheduler.js';
import { isGroupsSchedule } from './groups/groupsSchedule.js';
import type { Heal } from './heal.js';
import { Host } from './host.js';
import type { Law } from './law.js';
import { MembershipTracker } from './membershipTracker.js';
import { ActiveFaults } from './network/activeFaults.js';
import { type MessageTransit, Network } from './network/network.js';
import { Observer } from './observer.js';
import { type QuietRun, runQuietPeriod } from './quietPeriod.js';
import { withSeedSalt } from './random.js';
import { type Operation, type Refusal, type Run, type ServerView, withIncidents } from './run.js';
import type { LoadItem, Schedule } from './schedule.js';
import type { SharedProcess } from './sharedProcess.js';
import type { SimulatedServer } from './simulatedServer.js';
import { StallDetector } from './stallDetector.js';
import { VirtualClock } from './time/virtualClock.js';
import type { Timeline } from './timeline.js';
import type { TraceEvent } from './trace.js';
import { Tracer } from './tracer.js';

export interface SimulationOptions<C, R> {
  /** The cluster, its faults and its load. */
  readonly schedule: Schedule<C>;
  /** The random seed. Default 0. */
  readonly seed?: number | undefined;
  /** Creates the state machine of a server, such as the result of `replicate` or `fromReducer`. */
  readonly stateMachine: MakeStateMachine<C, R, any, any>;
  /** Serializes commands, queries and results. Default: JSON. */
  readonly codec?: Codec | undefined;
  /** The invariants to check. */
  readonly laws?: readonly Law[] | undefined;
  /** Replaces the server statechart, for mutation testing. */
  readonly machine?: typeof serverMachine | undefined;
  /** Replaces the statechart of session clients. */
  readonly clientMachine?: typeof clientMachine | undefined;
  /** Called with every trace event. */
  readonly onEvent?: ((event: TraceEvent) => void) | undefined;
  /** Receives the lines of every server's protocol trace (`docs/internals/specification.md`). */
  readonly protocolTrace?: ((line: string) => void) | undefined;
  /** Whether traced steps include the result of each guard. Default false. */
  readonly guards?: boolean | undefined;
}

/** The options that may differ between a run and a fork that branches off from it. */
export interface ForkOptions
  extends Partial<Pick<SimulationOptions<unknown, unknown>, 'onEvent' | 'guards'>> {
  /**
   * Selects how the fork continues: a salt from 1 to 2^32 - 1 that is mixed into the seed. The same
   * salt gives the same continuation. Default 0: continue with the original seed.
   */
  readonly future?: number;
}

/** The resources that a simulated Raft group shares with the other groups in the same run. */
export interface SharedEnvironment {
  readonly tracer: Tracer;
  /** Set if the group's servers run in processes that may host other groups too. */
  readonly site?:
    | {
        readonly clusterId: string;
        readonly addresses: Readonly<Record<ServerId, string>>;
        /** The process of each server, by number. */
        readonly processes: readonly SharedProcess[];
        /** The faults of the network between these processes. */
        readonly activeFaults: ActiveFaults;
      }
    | undefined;
}

/** An action that a caller performed on a simulation, and when, so that forks can replay it. */
interface Intervention<S> {
  readonly steps: number;
  readonly nowMs: number;
  readonly apply: (simulation: S) => void;
}

export interface SimulationInternals {
  readonly clock: VirtualClock;
  readonly weather: ActiveFaults;
  readonly network: Network;
  readonly observer: Observer;
  readonly hosts: readonly Pick<
    Host<unknown, unknown>,
    'time' | 'electionJitterMs' | 'isRetired' | 'retire' | 'recoverAlone'
  >[];
}

const knownSimulationOptions: KnownOptions<SimulationOptions<any, any>> = {
  schedule: true,
  seed: true,
  stateMachine: true,
  codec: true,
  laws: true,
  machine: true,
  clientMachine: true,
  onEvent: true,
  protocolTrace: true,
  guards: true,
};

/**
 * A simulated cluster that the caller advances, inspects and forks, in virtual time.
 *
 * @example
 * ```ts
 * import { runningSum } from 'raftchart/properties';
 * import { Simulation } from 'raftchart/sim';
 *
 * const schedule = { servers: 3, forMs: 5_000, windows: [], load: [], deviations: [] };
 * const run = new Simulation({ schedule, seed: 1, stateMachine: runningSum });
 * run.runUntil(1_000);
 * const fork = run.fork(); // The same past, and a separate future.
 * fork.inject({ at: 1_000, dur: 500, fault: { kind: 'isolate', server: 'leader' } });
 * fork.runUntil(2_000);
 * console.log(fork.view().length); // 3
 * ```
 */
export class Simulation<C = unknown, R = unknown> {
  readonly #options: SimulationOptions<C, R>;
  readonly #clock: VirtualClock;
  readonly #activeFaults: ActiveFaults;
  readonly #members: MembershipTracker;
  readonly #network: Network;
  readonly #hosts: readonly Host<C, R>[];
  readonly #observer: Observer;
  readonly #tracer: Tracer;
  readonly #clients: Clients<C, R>;
  readonly #faultScheduler: FaultScheduler<C, R>;
  readonly #stalls: StallDetector | undefined;
  readonly #startRefusals: Refusal[] = [];
  #stepCount = 0;
  readonly #interventions: Intervention<Simulation<C, R>>[] = [];
  #areInternalsExposed = false;
  /** A value that is mixed into the seed, so that a fork diverges from its original; 0 for none. */
  #seedSalt = 0;

  /**
   * Builds the cluster and schedules its faults and requests. A simulation that shares its clock
   * with others cannot be forked on its own.
   */
  constructor(
    options: SimulationOptions<C, R>,
    clock = new VirtualClock(),
    group?: SharedEnvironment,
  ) {
    assertKnownOptions('Simulation', options, knownSimulationOptions);
    const { schedule, seed = 0, stateMachine, laws = [] } = options;
    this.#options = options;
    this.#clock = clock;
    const ids = Array.from({ length: schedule.servers }, (_, number) => `s${number + 1}`);
    this.#members = new MembershipTracker(ids.slice(0, schedule.founders));
    const { site, tracer = new Tracer(clock, options.onEvent) } = group ?? {};
    const activeFaults = site?.activeFaults ?? new ActiveFaults();
    this.#activeFaults = activeFaults;
    const observer = new Observer(clock, laws, tracer);
    const dispatch = (to: number, deliver: () => void) => this.#hosts[to]!.whenRunning(deliver);
    const network = new Network(clock, seed, activeFaults, ids, schedule.deviations, dispatch);
    network.meetings.areTold = schedule.founders !== undefined;
    network.hasSignals = schedule.connectionSignals === true;
    // Whole processes always use TCP, and rely on its handshake to outvote a wrong clock.
    network.meetings.carriesTime = network.hasSignals || site !== undefined;
    network.messageLatencyMs = schedule.latencyMs ?? network.messageLatencyMs;
    network.delayScale = schedule.delayScale ?? 1;
    network.onLoss = ({ from, to, message }) => tracer.lost(ids[from]!, ids[to]!, message.type);
    network.onDeviation = ({ from, to, extraMs = 0 }) =>
      tracer.timeline.record('deviation', { from, to, extraMs });
    network.onUnreadable = (from, reason) => observer.unreadable(this.#hosts[from]!, reason);
    const isAbstract = isGroupsSchedule(schedule) && schedule.abstractLog === true;
    const environment = {
      clock,
      seed,
      schedule,
      network,
      abstractLog: isAbstract ? new AbstractLog({ clock, seed, activeFaults }) : undefined,
      observer,
      timeline: tracer.timeline,
      clusterId: site?.clusterId ?? 'simulated',
      processes: site?.processes,
      addresses: site?.addresses ?? Object.fromEntries(ids.map((id) => [id, id])),
      stateMachine,
      codec: options.codec ?? jsonCodec,
      machine: this.#serverMachine(),
      protocolTrace: options.protocolTrace,
      onStep: (number: number, step: ServerStep) => this.#onStep(this.#hosts[number]!, step),
      onTrigger: (number: number, trigger: Deed) =>
        this.#faultScheduler.onTriggers(this.#hosts[number]!, [trigger]),
      onOperationsLost: (operations: readonly Operation<C, R>[]) =>
        this.#clients.markUnknown(operations),
      announcedLevels: () =>
        new Map(
          this.#hosts.flatMap(({ id, actor }) =>
            actor ? [[id, actor.featureLevels.announced] as const] : [],
          ),
        ),
      onStartRefused: (refusal: Refusal) => this.#startRefusals.push(refusal),
    };
    this.#network = network;
    this.#observer = observer;
    this.#tracer = tracer;
    this.#hosts = ids.map((id, number) => new Host(environment, number, id));
    const [machine, settings, hosts] = [options.clientMachine, schedule.clients, this.#hosts];
    const shared = { clock, seed, network, tracer };
    this.#clients = new Clients({ ...shared, servers: hosts, observer, settings, machine });
    const members = this.#members;
    this.#faultScheduler = new FaultScheduler({ ...shared, hosts, activeFaults, members });
    const checksLiveness = (schedule.quietMs ?? 0) > 0 && !isAbstract;
    const parts = { clock, schedule, hosts, activeFaults, observer };
    this.#stalls = checksLiveness ? new StallDetector(parts) : undefined;
    this.#start();
  }

  #onStep(host: Host<C, R>, step: ServerStep): void {
    this.timeline.onStep(host.number, step);
    this.#members.onStep(step.after.context);
    this.#observer.stepped(host, step);
    this.#stalls?.onStep(host, step);
    this.#faultScheduler.onStep(host, step);
  }

  #start(): void {
    const { windows, load } = this.#options.schedule;
    for (const host of this.#hosts) host.bootstrap();
    for (const window of windows) this.#faultScheduler.schedule(window);
    for (const item of load) this.#clock.schedule(item.at, () => this.#clients.request(item));
  }

  get nowMs(): number {
    return this.#clock.nowMs;
  }

  /** @internal */
  get timeline(): Timeline {
    return this.#tracer.timeline;
  }

  /** Whether an invariant has been violated, which ends the run. */
  get isBroken(): boolean {
    return this.#observer.violations.length > 0;
  }

  /** Direct access to the servers. Reading this property makes the run impossible to fork. */
  get servers(): readonly SimulatedServer<C, R>[] {
    this.#areInternalsExposed = true;
    return this.#hosts;
  }

  /**
   * The clock, network and observer, for callers that add their own faults or clients. Reading this
   * property makes the run impossible to fork.
   */
  get surroundings(): SimulationInternals {
    this.#areInternalsExposed = true;
    return {
      clock: this.#clock,
      hosts: this.#hosts,
      weather: this.#activeFaults,
      network: this.#network,
      observer: this.#observer,
    };
  }

  /** The number of messages and bytes that servers have sent to each other. */
  get sent(): { readonly messages: number; readonly bytes: number } {
    return this.#network.sent;
  }

  /** Sets a listener for every delivered message. */
  set onDelivery(listener: ((transit: MessageTransit) => void) | undefined) {
    this.#network.onDelivery = listener;
  }

  /** Runs the next event. Returns false if there is none or an invariant is violated. */
  step(): boolean {
    if (this.isBroken || !withSeedSalt(this.#seedSalt, () => this.#clock.step())) return false;
    this.#stepCount++;
    return !this.isBroken;
  }

  /** Runs until the given virtual time or the first violation. */
  runUntil(ms: number): void {
    while (this.#clock.hasEventBy(ms)) {
      if (!this.step()) return;
    }
    if (!this.isBroken) this.#clock.runUntil(ms);
  }

  /** Schedules a fault for the present or a later time. */
  inject(window: FaultWindow): void {
    this.#intervene((simulation) => simulation.#faultScheduler.schedule(window));
  }

  /** Starts a fault immediately. It lasts until the returned function is called. */
  begin(fault: Fault): Heal {
    const heals = new Map<Simulation<C, R>, Heal>();
    this.#intervene((simulation) => {
      heals.set(simulation, simulation.#faultScheduler.begin(fault));
    });
    return () => this.#intervene((simulation) => heals.get(simulation)!());
  }

  /** Issues a client request at the current time. */
  request(item: Omit<LoadItem<C>, 'at'>): void {
    this.#intervene((simulation) =>
      simulation.#clients.request({ ...item, at: simulation.#clock.nowMs }),
    );
  }

  /**
   * Returns an independent copy of the run in its current state, by replaying the run from the
   * start. A nonzero `future` salts the seed, so that the copy continues with different random
   * draws.
   */
  fork({ future = 0, ...options }: ForkOptions = {}): Simulation<C, R> {
    if (this.#areInternalsExposed)
      throw new Error('a run whose servers were handed out cannot be forked');
    const fork = new Simulation<C, R>({
      ...this.#options,
      onEvent: undefined,
      protocolTrace: undefined,
      ...options,
    });
    for (const { steps, nowMs, apply } of this.#interventions) {
      fork.#replayTo(steps, nowMs);
      fork.#intervene(apply);
    }
    fork.#replayTo(this.#stepCount, this.nowMs);
    if (future !== 0) fork.#intervene((simulation) => (simulation.#seedSalt = future));
    return fork;
  }

  /**
   * Prevents further scheduled faults from starting. Returns the time by which the active faults
   * will have healed, except those that last beyond `limitMs`.
   */
  stopFaults(limitMs: number): number {
    let healedMs = 0;
    this.#intervene((simulation) => {
      healedMs = simulation.#faultScheduler.stop(limitMs);
    });
    return healedMs;
  }

  /**
   * Runs the fault-free period at the end of a run, in which no new faults start. Checks that a new
   * entry is committed within `quietMs`, and that all client operations settle.
   */
  leaveAlone(quietMs: number): void {
    runQuietPeriod(this.#quietRun(), quietMs);
  }

  /** Runs to the end of the schedule or the first violation. */
  finish(): void {
    const { forMs, quietMs = 0 } = this.#options.schedule;
    this.runUntil(forMs);
    if (quietMs > 0 && !this.isBroken) this.leaveAlone(quietMs);
    this.end();
  }

  /** Ends the run, and checks the invariants that apply to the whole history. */
  end(): void {
    if (!this.isBroken) this.#observer.ended(this.#clients.history, this.#hosts);
  }

  /** Returns the current state of every server. */
  view(): readonly ServerView[] {
    return this.#hosts.map(({ id, actor }) => ({
      id,
      isUp: actor !== undefined,
      snapshot: actor?.snapshot,
      lastApplied: actor?.lastApplied ?? 0,
    }));
  }

  /** Returns the result of the run so far. */
  result(): Run {
    const { digest, events, violations, sometimes } = this.#observer;
    const run: Run = {
      ok: !this.isBroken,
      digest,
      virtualMs: this.#clock.nowMs,
      events,
      violations,
      history: this.#clients.history,
      faults: this.#faultScheduler.counts,
      detected: [...this.#startRefusals],
      sometimes,
    };
    return withIncidents(run, this.timeline.incidents);
  }

  #serverMachine(): typeof serverMachine | undefined {
    const { machine, guards = false } = this.#options;
    if (!guards) return machine;
    return withGuardOutcomes(machine ?? serverMachine, ({ guard, holds }) =>
      this.#tracer.recordGuardResult({ guard, holds }),
    );
  }

  #quietRun(): QuietRun<C, R> {
    const [nowMs, isBroken] = [() => this.nowMs, () => this.isBroken];
    return {
      hosts: this.#hosts,
      members: this.#members,
      activeFaults: this.#activeFaults,
      observer: this.#observer,
      clients: this.#clients,
      faultScheduler: this.#faultScheduler,
      get nowMs() {
        return nowMs();
      },
      get isBroken() {
        return isBroken();
      },
      runUntil: (ms) => this.runUntil(ms),
      intervene: (apply) => this.#intervene((simulation) => apply(simulation.#quietRun())),
    };
  }

  #intervene(apply: (simulation: Simulation<C, R>) => void): void {
    this.#interventions.push({ steps: this.#stepCount, nowMs: this.nowMs, apply });
    withSeedSalt(this.#seedSalt, () => apply(this));
  }

  /** Replays until this run has taken `steps` steps and reached `nowMs`. */
  #replayTo(steps: number, nowMs: number): void {
    while (this.#stepCount < steps && this.step());
    if (!this.isBroken) this.#clock.runUntil(nowMs);
  }
}

/**
 * Runs a schedule to its end or the first violation.
 *
 * @example
 * ```ts
 * import { raftLaws, runningSum } from 'raftchart/properties';
 * import { simulate } from 'raftchart/sim';
 *
 * const run = simulate({
 *   seed: 1,
 *   stateMachine: runningSum,
 *   laws: raftLaws,
 *   schedule: {
 *     servers: 3,
 *     forMs: 3_000,
 *     windows: [{ at: 1_500, dur: 500, fault: { kind: 'crash', server: 'leader' } }],
 *     load: [{ at: 1_000, client: 1, command: 41 }],
 *     deviations: [],
 *   },
 * });
 * console.log(run.ok); // true
 * ```
 */
export function simulate<C, R>(options: SimulationOptions<C, R>): Run {
  const simulation = new Simulation(options);
  simulation.finish();
  return simulation.result();
}
