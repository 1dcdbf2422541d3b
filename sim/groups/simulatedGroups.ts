/**
 * Simulates several Raft groups on one virtual clock. Each has its own servers, disks, network and
 * faults, and links to the other groups. A schedule and a seed determine the run. The simulation
 * knows nothing about sharding: the caller's state machines implement that.
 *
 * By default each server has a process of its own. A workload (`workload.ts`) can instead launch
 * whole programs, each with a server of several groups (`groupPlacement.ts`).
 */

import type { StateMachine } from '../../actors/applying/stateMachine.js';
import { maxOf } from '../../machines/basics/arrays.js';
import { InvariantBroken, latestViolation } from '../../machines/basics/invariant.js';
import { assertKnownOptions, type KnownOptions } from '../../machines/basics/knownOptions.js';
import type { server as serverMachine } from '../../machines/server.js';
import type { ServerId } from '../../machines/state/entry.js';
import { Digest } from '../digest.js';
import type { Heal } from '../heal.js';
import type { Law, Violation, Watch } from '../law.js';
import { draw, purposes, withSeedSalt } from '../random.js';
import {
  type FaultCount,
  type Operation,
  type Run,
  type ServerView,
  withIncidents,
} from '../run.js';
import { type ForkOptions, Simulation } from '../simulation.js';
import { LivelockError, VirtualClock } from '../time/virtualClock.js';
import type { GroupFault, TraceEvent } from '../trace.js';
import { Tracer } from '../tracer.js';
import { type Directions, GroupClients } from './groupClients.js';
import { GroupLinks } from './groupLinks.js';
import { Sites, sitesOf } from './groupPlacement.js';
import type { GroupsLaw, GroupsWatch } from './groupsLaw.js';
import type { GroupLoss, GroupsSchedule, IdlePeriod } from './groupsSchedule.js';
import type { SyncPromise } from './syncPromise.js';
import type { Workload, WorkloadContext } from './workload.js';

/** The server for which a state machine is created. */
export interface GroupServer {
  readonly group: string;
  readonly id: ServerId;
  /**
   * Executes a command exactly once in another group. Rejects if the outcome is unknown. The
   * request is abandoned when this server's process ends.
   */
  readonly execute: (group: string, command: unknown) => SyncPromise<unknown>;
}

export interface SimulatedGroupsOptions<C> {
  /** The groups, their faults and their load. */
  readonly schedule: GroupsSchedule<C>;
  /** The random seed. Default 0. */
  readonly seed?: number | undefined;
  /** Creates the state machine of a server. Required unless the workload launches programs. */
  readonly stateMachine?: ((server: GroupServer) => StateMachine<any, any, any, any>) | undefined;
  /** The routing rules of the built-in clients. Required unless there is a `workload`. */
  readonly directions?: Directions | undefined;
  /** Creates the clients that issue the schedule's requests, in place of the built-in ones. */
  readonly workload?: ((context: WorkloadContext) => Workload<C>) | undefined;
  /** Called with every trace event. In traces, server `s1` of the second group is named `g2s1`. */
  readonly onEvent?: ((event: TraceEvent) => void) | undefined;
  /** Whether traced steps include the result of each guard. Default false. */
  readonly guards?: boolean | undefined;
  /** The invariants to check within each group. */
  readonly laws?: readonly Law[] | undefined;
  /** The invariants to check across groups. */
  readonly groupsLaws?: readonly GroupsLaw[] | undefined;
  /** Replaces the Raft server statechart, for mutation tests. */
  readonly machine?: typeof serverMachine | undefined;
}

/** The interval between checks for pending work at the end of a run, in virtual ms. */
const pollMs = 20;
/** The minimum time that pending work gets to finish at the end of a run, in virtual ms. */
const drainTimeoutMs = 6_000;

/** The limit on events per virtual ms, to catch endless loops. A whole run has a few thousand. */
const eventsPerMsMax = 100_000;

const noLivelockLaw = {
  law: 'No Livelock',
  sentence: 'No process keeps working while time stands still.',
};

const noExceptionLaw = {
  law: 'No Uncaught Exception',
  sentence: 'No exception reaches the event loop of a process.',
};

/** Returns the name of a server in the trace of a multi-group run, such as `g2s1`. */
function traceNameOf(groupIndex: number, server: ServerId): string {
  return `g${groupIndex + 1}${server}`;
}

const knownSimulatedGroupsOptions: KnownOptions<SimulatedGroupsOptions<any>> = {
  schedule: true,
  seed: true,
  stateMachine: true,
  directions: true,
  workload: true,
  onEvent: true,
  guards: true,
  laws: true,
  groupsLaws: true,
  machine: true,
};

export class SimulatedGroups<C = any, R = any> {
  readonly #options: SimulatedGroupsOptions<C>;
  readonly #clock = new VirtualClock(eventsPerMsMax);
  readonly #groups = new Map<string, Simulation<C, R>>();
  readonly #links: GroupLinks;
  readonly #clients: GroupClients<C, R> | undefined;
  readonly #workload: Workload<C> | undefined;
  readonly #sites: Sites | undefined;
  readonly #tracer: Tracer;
  /** The state machine of each server, by group and id. */
  readonly #machines = new Map<string, StateMachine<any, any, any, any>>();
  /** For each group that has lost its majority, its last log index from before the loss. */
  readonly #lastIndexAtLoss = new Map<string, number>();
  #faultCount = 0;
  #seedSalt = 0;
  readonly #watches: readonly { readonly law: GroupsLaw; readonly watch: GroupsWatch }[];
  readonly #violations: Violation[] = [];
  readonly #recoveredGroups = new Set<string>();

  constructor(options: SimulatedGroupsOptions<C>) {
    assertKnownOptions('SimulatedGroups', options, knownSimulatedGroupsOptions);
    const { schedule, seed = 0, groupsLaws = [], directions, stateMachine, workload } = options;
    this.#options = options;
    const [clock, groups] = [this.#clock, this.#groups];
    this.#tracer = new Tracer(clock, options.onEvent);
    this.#workload = workload?.({
      clock,
      groups,
      tracer: this.#tracer,
      processes: () => this.#sites?.processes ?? [],
      onStateMachine: (group, id, machine) =>
        this.#machines.set(`${group} ${id}`, machine as never),
    });
    const launch = this.#workload?.launch?.bind(this.#workload);
    if ((stateMachine ?? launch) === undefined || (directions ?? workload) === undefined)
      throw new TypeError('a run of several groups needs stateMachine and directions');
    const laws = [...(this.#workload?.laws ?? []), ...groupsLaws];
    this.#watches = laws.map((law) => ({ law, watch: law.watch() }));
    this.#links = new GroupLinks(clock, groups);
    const isCutOff = (group: string) => this.#links.isCutOff(group);
    this.#sites = launch && new Sites({ schedule, seed, clock, groups, isCutOff, launch });
    for (const [groupIndex, name] of schedule.groups.entries())
      groups.set(name, this.#createGroup(name, groupIndex));
    const first = schedule.groups[0]!;
    this.#clients = directions && new GroupClients({ clock, groups, directions, first });
    const clients = this.#workload ?? this.#clients!;
    for (const item of schedule.load) clock.schedule(item.at, () => clients.request(item));
    for (const { at, dur, group } of schedule.cutOffs ?? []) {
      clock.schedule(at, () => clock.schedule(dur, this.cutOff(group)));
    }
    for (const loss of schedule.losses ?? []) clock.schedule(loss.at, () => this.#loseGroup(loss));
    this.#skewClocks();
  }

  get nowMs(): number {
    return this.#clock.nowMs;
  }

  /** The clock that all groups share. Use it to schedule activity outside the groups. */
  get clock(): VirtualClock {
    return this.#clock;
  }

  /** Returns a group's simulation, for inspection or fault injection. Do not advance its clock. */
  group(name: string): Simulation<C, R> {
    const group = this.#groups.get(name);
    if (group === undefined) throw new RangeError(`${name}: there is no such group`);
    return group;
  }

  /** The first invariant violation, which ends the run. */
  get violation(): Violation | undefined {
    if (this.#violations.length > 0) return this.#violations[0];
    for (const [name, group] of this.#groups) {
      if (!group.isBroken) continue;
      const [violation] = group.result().violations;
      return { ...violation!, server: `${violation!.server} of ${name}` };
    }
    return undefined;
  }

  get isBroken(): boolean {
    return this.violation !== undefined;
  }

  /** Issues a client request now, and calls `done` with its outcome. */
  request(...args: Parameters<GroupClients<C, R>['request']>): void {
    if (this.#clients === undefined) throw new TypeError('this run has no built-in clients');
    this.#clients.request(...args);
  }

  /** Partitions a group from all other groups. Returns the function that heals the partition. */
  cutOff(group: string): Heal {
    const traceHealing = this.#traceFault({ kind: 'cutOff', group });
    const heal = this.#links.cutOff(group);
    return () => {
      traceHealing();
      heal();
    };
  }

  /** Runs one event. Returns false if no event was pending, or if an invariant is violated. */
  step(): boolean {
    const earlier = latestViolation();
    if (this.violation !== undefined || !this.#clock.step()) return false;
    const caught = latestViolation();
    if (caught !== earlier && this.violation === undefined) {
      const { law, message: detail } = caught!;
      this.#violations.push({
        ...noExceptionLaw,
        law,
        detail,
        at: this.nowMs,
        server: 'a process',
      });
    }
    return this.violation === undefined;
  }

  /** Runs until the given virtual time, or the first violation. */
  runUntil(ms: number): void {
    this.#runCatching(() => {
      while (this.#clock.hasEventBy(ms)) if (!this.step()) return;
      if (this.violation === undefined) this.#clock.runUntil(ms);
    });
  }

  /** Runs to the end or the first violation. With a `workload`, exceptions count as violations. */
  finish(): void {
    withSeedSalt(this.#seedSalt, () => this.#runCatching(() => this.#finish()));
  }

  /**
   * Returns a copy of the run at the current time, by replaying the schedule. Requests and faults
   * that the schedule does not list are not replayed. If `future` is not 0, it seeds different
   * random draws for the rest of the run.
   */
  fork({ future = 0, onEvent }: ForkOptions = {}): SimulatedGroups<C, R> {
    const fork = new SimulatedGroups<C, R>({ ...this.#options, onEvent });
    fork.runUntil(this.nowMs);
    fork.#seedSalt = future;
    return fork;
  }

  /** Returns the current state of every server, under its name in the trace. */
  view(): readonly ServerView[] {
    return [...this.#groups.values()].flatMap((group, groupIndex) =>
      group.view().map((server) => ({ ...server, id: traceNameOf(groupIndex, server.id) })),
    );
  }

  /** The combined result of all groups so far. */
  result(): Run {
    const runs = [...this.#groups.values()].map((group) => group.result());
    const digest = new Digest();
    for (const run of runs) digest.addText(run.digest);
    const { violation } = this;
    const run: Run = {
      ok: violation === undefined,
      digest: digest.toString(),
      virtualMs: this.nowMs,
      events: runs.reduce((sum, { events }) => sum + events, 0),
      violations: violation === undefined ? [] : [violation],
      history: this.#history,
      faults: sumFaultCounts(runs),
      detected: runs.flatMap(({ detected }) => detected),
      sometimes: sumCoverageCounters([...runs, ...this.#watches.map(({ watch }) => watch)]),
    };
    return withIncidents(run, this.#tracer.timeline.incidents);
  }

  get #history(): readonly Operation[] {
    return (this.#workload ?? this.#clients!).history;
  }

  #finish(): void {
    const { forMs, quietMs = 0, idle } = this.#options.schedule;
    this.runUntil(forMs);
    if (quietMs > 0) this.#runWithoutFaults(quietMs);
    if (quietMs > 0 && idle !== undefined && !this.isBroken) this.#runIdlePeriod(idle);
    for (const group of this.#groups.values()) if (this.violation === undefined) group.end();
    this.#checkInvariants((watch) => watch.ended?.(this.#history));
  }

  #runCatching(run: () => void): void {
    try {
      if (this.#workload?.within === undefined) run();
      else this.#workload.within(run);
    } catch (error) {
      const location = { at: this.nowMs, server: 'a process' };
      if (error instanceof LivelockError) {
        this.#violations.push({ ...noLivelockLaw, detail: error.message, ...location });
        return;
      }
      if (this.#workload === undefined) throw error;
      const { stack = String(error) } = error instanceof Error ? error : {};
      const law = error instanceof InvariantBroken ? { law: error.law } : {};
      const detail = stack.split('\n').slice(0, 3).join(' ').replaceAll(/ +/gu, ' ');
      this.#violations.push({ ...noExceptionLaw, ...law, detail, ...location });
    }
  }

  #createGroup(group: string, groupIndex: number): Simulation<C, R> {
    const { schedule, seed = 0, laws = [], machine, guards, stateMachine } = this.#options;
    const windows = schedule.windows.filter((window) => window.group === group);
    const groupObservers = this.#watches.map(({ law, watch }) =>
      this.#observeGroup(law, watch, group),
    );
    const recoveryObserver = recoveryObserverOf(() => this.#recoveredGroups.add(group));
    const mayBeLost = schedule.losses?.some((loss) => loss.group === group) === true;
    const isLost = () => this.#lastIndexAtLoss.has(group);
    const groupLaws = mayBeLost ? laws.map((law) => waivableLaw(isLost, law)) : laws;
    return new Simulation<C, R>(
      {
        schedule: { ...schedule, windows, load: [] },
        seed: draw(seed, purposes.group, groupIndex, 0),
        stateMachine: (id) => {
          const instance = stateMachine!({ group, id, execute: this.#links.connect(group, id) });
          this.#machines.set(`${group} ${id}`, instance);
          return instance;
        },
        laws: [...groupLaws, ...groupObservers, recoveryObserver],
        machine,
        guards,
      },
      this.#clock,
      { tracer: this.#tracerOf(group), site: this.#sites?.siteOf(group) },
    );
  }

  #observeGroup({ name, sentence }: GroupsLaw, watch: GroupsWatch, group: string): Law {
    const applied: Watch['applied'] = (id, { entry: { index, bytes, stampMs } }) =>
      index > (this.#lastIndexAtLoss.get(group) ?? 0)
        ? watch.appliedIn?.({
            group,
            index,
            bytes,
            stampMs,
            timeline: this.group(group).timeline,
            machine: this.#machines.get(`${group} ${id}`)!,
          })
        : undefined;
    return {
      name,
      sentence,
      watch: () => ({ ...(watch.appliedIn && { applied }), sometimes: {} }),
    };
  }

  #tracerOf(group: string): Tracer {
    const { groups, servers } = this.#options.schedule;
    const ids = Array.from({ length: servers }, (_, number) => `s${number + 1}`);
    const lanes = ids.map((id) => [id, traceNameOf(groups.indexOf(group), id)] as const);
    const tracer = this.#tracer.forGroup(Object.fromEntries(lanes));
    tracer.timeline = this.#tracer.timeline.forGroup(group);
    return tracer;
  }

  /** Traces the start of a fault. Returns the function that traces its end. */
  #traceFault(fault: GroupFault): () => void {
    // Use negative numbers, because each group numbers its own faults upwards from 1.
    const [tracer, count] = [this.#tracerOf(fault.group), -++this.#faultCount];
    tracer.fault('fault', count, fault, undefined);
    const endIncident = tracer.timeline.begin(fault.kind === 'cutOff' ? 'cutOff' : 'groupLoss', {});
    return () => {
      endIncident();
      tracer.fault('healed', count, fault, undefined);
    };
  }

  #skewClocks(): void {
    const { schedule } = this.#options;
    const { groups, clockSkewsMs = [] } = schedule;
    const clockOwners = this.#sites ? sitesOf(schedule).map(([first]) => first!) : groups;
    for (const group of clockOwners) {
      const skewMs = clockSkewsMs[groups.indexOf(group)] ?? 0;
      if (skewMs === 0) continue;
      for (const { time } of this.group(group).surroundings.hosts) time.jump(skewMs, () => {});
    }
  }

  #loseGroup(loss: GroupLoss): void {
    const { group, survivor } = loss;
    if (this.#lastIndexAtLoss.has(group)) return;
    const { hosts } = this.group(group).surroundings;
    this.#lastIndexAtLoss.set(group, Number.POSITIVE_INFINITY);
    if (survivor === undefined) this.#traceFault({ kind: 'lost', group });
    else this.#traceFault({ kind: 'recovered', group, survivor })();
    for (const { watch } of this.#watches) watch.groupLost?.(loss);
    for (const [number, host] of hosts.entries()) {
      if (survivor === undefined || number !== survivor % hosts.length) host.retire();
      else host.recoverAlone((lastIndex) => this.#lastIndexAtLoss.set(group, lastIndex));
    }
  }

  /** Stops injecting faults, lets pending work and clients finish, and checks liveness. */
  #runWithoutFaults(quietMs: number): void {
    const groups = [...this.#groups.values()];
    if (this.#workload !== undefined) {
      // A fault of one group may affect the others, through a shared process or network.
      const limitMs = this.nowMs + quietMs;
      this.runUntil(maxOf(groups.map((group) => group.stopFaults(limitMs))));
    }
    for (const group of groups) if (this.violation === undefined) group.leaveAlone(quietMs);
    for (const { watch } of this.#watches) watch.faultsEnded?.();
    this.#drain(Math.max(quietMs, drainTimeoutMs));
    if ([...this.#groups.keys()].every((group) => this.#isRecoveredOrExempt(group)))
      this.#checkInvariants((watch) => watch.allLeftAlone?.());
  }

  /** Moves the hosts' clocks, because hours of heartbeats would cost more than a whole search. */
  #runIdlePeriod({ ms, load }: IdlePeriod): void {
    for (const group of this.#groups.values())
      for (const { time } of group.surroundings.hosts) time.skip(ms);
    this.#workload?.onIdle?.(ms);
    const clients = this.#workload ?? this.#clients!;
    for (const item of load) this.#clock.schedule(item.at, () => clients.request(item));
    this.runUntil(this.nowMs + maxOf([0, ...load.map(({ at }) => at)]));
    this.#drain(drainTimeoutMs);
  }

  /** Runs until no request or other work is pending, for at most `ms`. */
  #drain(ms: number): void {
    const untilMs = this.nowMs + ms;
    const isWaiting = () =>
      (this.#clients?.unsettled.length ?? 0) > 0 ||
      this.#watches.some(({ watch }) => watch.isWaiting?.());
    while (this.violation === undefined && this.nowMs < untilMs && isWaiting()) {
      this.runUntil(this.nowMs + pollMs);
    }
  }

  /** Whether a group made progress after the faults ended, or is exempt from that requirement. */
  #isRecoveredOrExempt(group: string): boolean {
    if (this.#recoveredGroups.has(group) || this.#lastIndexAtLoss.has(group)) return true;
    const hasStopped = ({ isRetired }: { readonly isRetired: boolean }) => isRetired;
    return this.group(group).surroundings.hosts.some(hasStopped);
  }

  #checkInvariants(hook: (watch: GroupsWatch) => string | undefined): void {
    for (const { law, watch } of this.#watches) {
      const detail = this.violation === undefined ? hook(watch) : undefined;
      if (detail === undefined) continue;
      const { name, sentence } = law;
      this.#violations.push({ law: name, sentence, detail, at: this.nowMs, server: 'everybody' });
    }
  }
}

/**
 * Runs a schedule to its end, or to the first violation.
 *
 * @example
 * ```ts
 * import { fromShardReducer, sharded } from 'raftchart';
 * import { simulateGroups } from 'raftchart/sim';
 *
 * const counts = fromShardReducer({
 *   shardCount: 16,
 *   initial: 0,
 *   shardOf: (shard: number) => shard,
 *   apply: (count) => ({ state: count + 1, result: count + 1 }),
 * });
 * const run = simulateGroups({
 *   seed: 1,
 *   stateMachine: ({ group, execute }) =>
 *     sharded(counts(), { group, isFirst: group === 'west', neighbours: { execute } }),
 *   schedule: {
 *     groups: ['west', 'east'],
 *     servers: 3,
 *     forMs: 2_000,
 *     windows: [],
 *     cutOffs: [],
 *     load: [{ at: 1_000, client: 1, command: 7 }],
 *     deviations: [],
 *   },
 *   directions: { partOf: (shard) => shard as number, whereInstead: () => undefined },
 * });
 * console.log(run.history[0]?.output); // 1
 * ```
 */
export function simulateGroups<C>(options: SimulatedGroupsOptions<C>): Run {
  const groups = new SimulatedGroups(options);
  groups.finish();
  return groups.result();
}

/** Wraps an invariant so that it is checked only while `isWaived` returns false. */
function waivableLaw(isWaived: () => boolean, law: Law): Law {
  const get = (watch: Watch, name: keyof Watch): unknown => {
    const member = watch[name];
    if (typeof member !== 'function') return member;
    return (...args: unknown[]) => (isWaived() ? undefined : Reflect.apply(member, watch, args));
  };
  return { ...law, watch: () => new Proxy(law.watch(), { get }) };
}

/** Returns a pseudo-invariant that calls `onRecovered` when a group progresses after the faults. */
function recoveryObserverOf(onRecovered: () => void): Law {
  const leftAlone = (tookMs: number | undefined) => {
    if (tookMs !== undefined) onRecovered();
    return undefined;
  };
  return { name: 'Fitness', sentence: '', watch: () => ({ leftAlone, sometimes: {} }) };
}

function sumFaultCounts(runs: readonly Run[]): Record<string, FaultCount> {
  const totals: Record<string, FaultCount> = {};
  for (const { faults } of runs) {
    for (const [kind, { fired, mattered }] of Object.entries(faults)) {
      const count = (totals[kind] ??= { fired: 0, mattered: 0 });
      count.fired += fired;
      count.mattered += mattered;
    }
  }
  return totals;
}

function sumCoverageCounters(
  parts: readonly { readonly sometimes: Readonly<Record<string, number>> }[],
): Record<string, number> {
  const totals: Record<string, number> = {};
  for (const { sometimes } of parts) {
    for (const [situation, count] of Object.entries(sometimes))
      totals[situation] = (totals[situation] ?? 0) + count;
  }
  return totals;
}
