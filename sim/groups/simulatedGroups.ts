/**
 * Simulates several Raft groups on one virtual clock. Each has its own servers, disks, network and
 * faults, and links to the other groups. A schedule and a seed determine the run. The simulation
 * knows nothing about sharding: the caller's state machines implement that.
 */
import type { StateMachine } from '../../actors/applying/stateMachine.js';
import type { ServerId } from '../../machines/entry.js';
import type { server as serverMachine } from '../../machines/server.js';
import { Digest } from '../digest.js';
import type { Heal } from '../faults/heal.js';
import type { Law, Violation } from '../law.js';
import { draw, purposes } from '../random.js';
import type { FaultCount, Run } from '../run.js';
import { Simulation } from '../simulation.js';
import { VirtualClock } from '../time/virtualClock.js';
import { type Directions, GroupClients } from './groupClients.js';
import { GroupLinks } from './groupLinks.js';
import type { GroupsLaw, GroupsWatch } from './groupsLaw.js';
import type { GroupsSchedule } from './groupsSchedule.js';
import type { SyncPromise } from './syncPromise.js';

/** The server for which a state machine is created. */
export interface GroupServer {
  readonly group: string;
  readonly id: ServerId;
  /**
   * Executes a command once in another group. Rejects if the outcome is unknown. The request is
   * abandoned when this server's process ends.
   */
  readonly execute: (group: string, command: unknown) => SyncPromise<unknown>;
}

export interface SimulatedGroupsOptions<C> {
  readonly schedule: GroupsSchedule<C>;
  /** The random seed. Default 0. */
  readonly seed?: number | undefined;
  readonly stateMachine: (server: GroupServer) => StateMachine<any, any, any, any>;
  readonly directions: Directions;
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

export class SimulatedGroups<C = any, R = any> {
  readonly #options: SimulatedGroupsOptions<C>;
  readonly #clock = new VirtualClock();
  readonly #groups = new Map<string, Simulation<C, R>>();
  readonly #links: GroupLinks;
  readonly #clients: GroupClients<C, R>;
  readonly #watches: readonly { readonly law: GroupsLaw; readonly watch: GroupsWatch }[];
  readonly #violations: Violation[] = [];
  /** The groups that made progress once the faults had ended. */
  readonly #recoveredGroups = new Set<string>();

  constructor(options: SimulatedGroupsOptions<C>) {
    const { schedule, groupsLaws = [], directions } = options;
    this.#options = options;
    const [clock, groups] = [this.#clock, this.#groups];
    this.#watches = groupsLaws.map((law) => ({ law, watch: law.watch() }));
    this.#links = new GroupLinks(clock, groups);
    for (const [groupIndex, name] of schedule.groups.entries())
      groups.set(name, this.#createGroup(name, groupIndex));
    this.#clients = new GroupClients({ clock, groups, directions, first: schedule.groups[0]! });
    for (const item of schedule.load) clock.schedule(item.at, () => this.#clients.request(item));
    for (const { at, dur, group } of schedule.cutOffs ?? []) {
      clock.schedule(at, () => clock.schedule(dur, this.cutOff(group)));
    }
  }

  get nowMs(): number {
    return this.#clock.nowMs;
  }

  /** The clock that all groups share. Use it to schedule activity outside the groups. */
  get clock(): VirtualClock {
    return this.#clock;
  }

  /**
   * Returns a group's simulation, to inspect it or inject faults. Do not advance time through it.
   */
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

  /** Issues a client request now, and calls `done` with its outcome. */
  request(...args: Parameters<GroupClients<C, R>['request']>): void {
    this.#clients.request(...args);
  }

  /** Partitions a group from all other groups. Returns the function that heals the partition. */
  cutOff(group: string): Heal {
    return this.#links.cutOff(group);
  }

  /** Runs one event. Returns false if no event was pending, or if an invariant is violated. */
  step(): boolean {
    return this.violation === undefined && this.#clock.step() && this.violation === undefined;
  }

  /** Runs until the given virtual time, or the first violation. */
  runUntil(ms: number): void {
    for (
      let nextMs = this.#clock.nextMs;
      nextMs !== undefined && nextMs <= ms;
      nextMs = this.#clock.nextMs
    ) {
      if (!this.step()) return;
    }
    if (this.violation === undefined) this.#clock.runUntil(ms);
  }

  /** Runs until the end of the schedule, or the first violation. */
  finish(): void {
    const { forMs, quietMs = 0 } = this.#options.schedule;
    this.runUntil(forMs);
    if (quietMs > 0) this.#runWithoutFaults(quietMs);
    for (const group of this.#groups.values()) if (this.violation === undefined) group.end();
    this.#checkInvariants((watch) => watch.ended?.(this.#clients.history));
  }

  /** The combined result of all groups so far. */
  result(): Run {
    const runs = [...this.#groups.values()].map((group) => group.result());
    const digest = new Digest();
    for (const run of runs) digest.addText(run.digest);
    const { violation } = this;
    return {
      ok: violation === undefined,
      digest: digest.toString(),
      virtualMs: this.nowMs,
      events: runs.reduce((sum, { events }) => sum + events, 0),
      violations: violation === undefined ? [] : [violation],
      history: this.#clients.history,
      faults: sumFaultCounts(runs),
      detected: runs.flatMap(({ detected }) => detected),
      sometimes: sumCoverageCounters([...runs, ...this.#watches.map(({ watch }) => watch)]),
    };
  }

  #createGroup(group: string, groupIndex: number): Simulation<C, R> {
    const { schedule, seed = 0, laws = [], machine, stateMachine } = this.#options;
    const machines = new Map<ServerId, StateMachine<any, any, any, any>>();
    const windows = schedule.windows.filter((window) => window.group === group);
    const groupObservers = this.#watches.map(({ law, watch }) =>
      observeGroup(law, watch, group, machines),
    );
    const recoveryObserver = recoveryObserverOf(() => this.#recoveredGroups.add(group));
    return new Simulation<C, R>(
      {
        schedule: { ...schedule, windows, load: [] },
        seed: draw(seed, purposes.group, groupIndex, 0),
        stateMachine: (id) => {
          const instance = stateMachine({ group, id, execute: this.#links.connect(group, id) });
          machines.set(id, instance);
          return instance;
        },
        laws: [...laws, ...groupObservers, recoveryObserver],
        machine,
      },
      this.#clock,
    );
  }

  /** Stops injecting faults, lets pending work and clients finish, and checks liveness. */
  #runWithoutFaults(quietMs: number): void {
    for (const group of this.#groups.values()) {
      if (this.violation === undefined) group.leaveAlone(quietMs);
    }
    const untilMs = this.nowMs + Math.max(quietMs, drainTimeoutMs);
    const isWaiting = () =>
      this.#clients.unsettled.length > 0 || this.#watches.some(({ watch }) => watch.isWaiting?.());
    while (this.violation === undefined && this.nowMs < untilMs && isWaiting()) {
      this.runUntil(this.nowMs + pollMs);
    }
    if (this.#recoveredGroups.size === this.#groups.size)
      this.#checkInvariants((watch) => watch.allLeftAlone?.());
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

/** Runs a schedule to its end, or to the first violation. */
export function simulateGroups<C>(options: SimulatedGroupsOptions<C>): Run {
  const groups = new SimulatedGroups(options);
  groups.finish();
  return groups.result();
}

function observeGroup(
  { name, sentence }: GroupsLaw,
  watch: GroupsWatch,
  group: string,
  machines: ReadonlyMap<ServerId, StateMachine<any, any, any, any>>,
): Law {
  return {
    name,
    sentence,
    watch: () => ({
      applied: (id, { entry: { index } }) =>
        watch.appliedIn?.({ group, index, machine: machines.get(id)! }),
      sometimes: {},
    }),
  };
}

/**
 * Returns an invariant that never fails. It only calls `onRecovered` if the group made progress
 * after the faults ended.
 */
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
