/**
 * Property-based testing of a user's replicated actors. Clients send generated events to a
 * simulated cluster under faults, activities run in virtual time, and the user's invariants are
 * checked after every log entry. The clients are the router, batchers and sessions of `connect`,
 * without its promises and sockets. Some runs end with idle hours and further events.
 *
 * Parts:
 * - `actorSchedules.ts`: the events, and the faults of servers and activities.
 * - `activitySimulator.ts`: the generated delays, outputs and errors of activities.
 * - `simulatedWorkers.ts`: the workers, and their faults.
 * - `instanceLaws.ts`, `receivedReplies.ts`: the instances and replies as invariants see them.
 * - `chartCoverage.ts`: the states and transitions that no run reached.
 *
 * Limits: an invariant does not see states between the steps of one log entry. Shrinking removes
 * events and faults, but does not simplify generated values. No group is lost.
 */

import * as fc from 'fast-check';
import type { Shardable } from '../../../services/platform/sharding/shardable/shardable.js';
import { sharded } from '../../../services/platform/sharding/shards/sharded.js';
import { DirectBatcher } from '../../../services/replicated/client/directConnection.js';
import { actorRouting } from '../../../services/replicated/client/shardedConnection.js';
import type { OfferedAttempt } from '../../../services/replicated/leader/activities/activityRun.js';
import { attachSearch, type Searchable } from '../../../services/replicated/leader/searchHooks.js';
import type { InstanceViews } from '../../../services/replicated/reads/instanceViews.js';
import type {
  ActorCommand,
  MachinesByName,
  Replicated,
} from '../../../services/replicated/replicate.js';
import {
  publicNameOf,
  type VersionCode,
} from '../../../services/replicated/step/machineVersions.js';
import { linksOf } from '../../../services/replicated/step/validation/validateMachine.js';
import { filmGroups } from '../../../sim/analysis/runRecording.js';
import type { FaultKind } from '../../../sim/faults/fault.js';
import type { GroupsLaw, GroupsWatch } from '../../../sim/groups/groupsLaw.js';
import type { GroupsSchedule } from '../../../sim/groups/groupsSchedule.js';
import {
  type GroupServer,
  type SimulatedGroupsOptions,
  simulateGroups,
} from '../../../sim/groups/simulatedGroups.js';
import type { Run } from '../../../sim/run.js';
import { moveLaws, statusView } from '../../laws/shards/moveLaws.js';
import { perGroupLaws } from '../../laws/shards/perGroupLaws.js';
import type { ArbitraryLike } from '../../search/arbitraryLike.js';
import {
  brokenLaw,
  commonOptionNames,
  runSearch,
  type Search,
  type SearchResult,
} from '../../search/assertLaws.js';
import type { Case } from '../../search/campaign.js';
import { assertConditions } from '../../search/conditions.js';
import { assertTestOptions, Doubts, type OptionNames } from '../../search/doubts.js';
import { eventDescriptorsIn, isDescribed } from '../../search/eventDescriptors.js';
import { sample } from '../../search/fastCheckRuns.js';
import { snapshotSituations } from '../shards/groupSituations.js';
import { MachineWorkload, type MachineWorkloadOptions } from '../shards/machineWorkload.js';
import { type ActivityModel, ActivitySimulator } from './activitySimulator.js';
import { actorSchedules, type CallFields, type StartCommand } from './actorSchedules.js';
import { ChartCoverage, type Unreached } from './chartCoverage.js';
import {
  type ActorInvariants,
  type ActorsState,
  InstanceObserver,
  invariantLaws,
  livenessLaws,
  noFailureLaw,
} from './instanceLaws.js';
import { replyReader } from './receivedReplies.js';
import { startWorkers } from './simulatedWorkers.js';

type AnyShardable = Shardable<any, any, any, any>;
type Requests = readonly unknown[];

/** The options that determine the run of a case. */
export interface PlayedSearch<Ms extends MachinesByName> {
  /** The result of `replicate`. */
  readonly machines: Replicated<Ms>;
  /**
   * A model for each async activity, by its name in `actors`, or else by the `id` of its `invoke`.
   * A callback or an observable without a model runs as it is, and must not use real time.
   */
  readonly activities?: Readonly<Record<string, ActivityModel>>;
  /** The number of workers, 0 to 9, which crash, freeze and restart. Default: 0. */
  readonly workers?: number;
  /** Conditions that must hold after every log entry. */
  readonly invariants?: ActorInvariants<Ms>;
  /** Conditions that must hold within `settleMs` once the faults have ended. */
  readonly eventually?: ActorInvariants<Ms>;
  /** How long timers and activities may go on after the faults, in virtual ms. Default: 15,000. */
  readonly settleMs?: number;
  /** Whether an instance may fail, as it does on an error without `onError`. Default: false. */
  readonly mayFail?: boolean;
  /** Returns further invariants for one run. `state` stays up to date. */
  readonly laws?: (state: ActorsState<Ms>) => readonly GroupsLaw[];
  /** Wraps the state machine of each server that starts. */
  readonly wrap?: (machine: AnyShardable, server: GroupServer) => AnyShardable;
}

export interface ActorSearch<Ms extends MachinesByName, OtherCommand = never>
  extends PlayedSearch<Ms>,
    Pick<
      Search,
      'seed' | 'failuresMax' | 'shrinkRunsMax' | 'reportDirectory' | 'strict' | 'waive'
    > {
  /**
   * Generates the events that clients send, each with the machine and key of its instance. With
   * `start: { input }` the client starts it first, and the event is optional. A workflow
   * needs that. With `create: false` the event creates no instance.
   */
  readonly command: ArbitraryLike<(ActorCommand<Ms> & CallFields) | OtherCommand>;
  /** The number of groups, 1 to 9 (default 1). With several, instances move between them. */
  readonly groups?: number;
  /** The size of each group, or the sizes to choose from. Default: mostly 3. */
  readonly servers?: number | readonly number[];
  /** The allowed kinds of fault of servers and networks. Default: all. */
  readonly faults?: readonly FaultKind[];
  /** Number of schedules to run (default 100). */
  readonly runs?: number;
  /** The states and transitions that no run needs to reach, each with the reason. */
  readonly unreachable?: Readonly<Record<string, string>>;
}

export interface ActorSearchResult extends SearchResult<readonly unknown[]> {
  readonly unreached: Unreached;
}

const defaultSettleMs = 15_000;
/** The time that an activity's outcome gets to enter the log, in virtual ms. */
const outcomeDelayMs = 100;

const optionNames: OptionNames<ActorSearch<MachinesByName>> = {
  ...commonOptionNames,
  machines: true,
  activities: true,
  invariants: true,
  eventually: true,
  settleMs: true,
  mayFail: true,
  wrap: true,
  workers: true,
  groups: true,
  unreachable: true,
};

/** Searches for a schedule in which replicated actors violate an invariant. */
export function searchActors<Ms extends MachinesByName>(
  search: ActorSearch<Ms, StartCommand<keyof Ms & string>>,
): ActorSearchResult {
  const { machines, command, groups = 1, servers, faults, settleMs = defaultSettleMs } = search;
  assertTestOptions('assertActorLaws', search, optionNames);
  const doubts = new Doubts(search);
  assertConditions({ invariants: search.invariants, eventually: search.eventually });
  if (!Number.isInteger(groups) || groups < 1 || groups > 9)
    throw new RangeError(`groups: ${groups} is not a whole number from 1 to 9`);
  const { workers = 0 } = search;
  if (!Number.isInteger(workers) || workers < 0 || workers > 9)
    throw new RangeError(`workers: ${workers} is not a whole number from 0 to 9`);
  if (!(settleMs >= 1_000 && settleMs <= 100_000))
    throw new RangeError(`settleMs: ${settleMs} is not a number from 1,000 to 100,000`);
  if (typeof machines?.shardOf !== 'function')
    throw new TypeError('machines must be the result of replicate');
  const versionCode = (machines() as never as Searchable)[attachSearch]({}).versionCode();
  const coverage = ChartCoverage.ofVersionCode(versionCode);
  const roots = new Map(
    [...versionCode.machines].map(([id, { chart }]) => [
      publicNameOf(versionCode, id),
      chart.original.root,
    ]),
  );
  const samples = sample(command as fc.Arbitrary<any>, { seed: 1, numRuns: 200 });
  assertWorkflowsStart(versionCode, samples);
  for (const { machine, event } of samples) {
    const root = roots.get(machine);
    if (
      root &&
      typeof event?.type === 'string' &&
      !event.type.startsWith('@') &&
      !isDescribed(event.type, eventDescriptorsIn(root))
    )
      doubts.add(
        'unknown-name',
        `${machine} has no transition for the event ${event.type}`,
        event.type,
      );
  }
  doubts.assertNone();
  const schedules = actorSchedules({
    machines,
    versionCode,
    command,
    activityNames: Object.keys(search.activities ?? {}),
    groupCount: groups,
    servers: servers === undefined ? undefined : [servers].flat(),
    faults,
    settleMs,
  });
  const play = (testCase: Case<Requests>) => runCase(search, testCase, simulateGroups, coverage);
  const result = runSearch({ failuresMax: 1, runs: 100, ...search, schedules, play });
  const { unreached } = coverage;
  if (result.found === undefined) {
    doubts.addUnreached('state', unreached.states, search.unreachable);
    doubts.addUnreached('transition', unreached.transitions, search.unreachable);
    doubts.assertNone();
  }
  return { ...result, unreached };
}

/** Throws if the commands never start a workflow, since every run would pass without testing it. */
function assertWorkflowsStart(
  versionCode: VersionCode,
  samples: readonly (CallFields & { readonly machine: string })[],
): void {
  const charts = [...versionCode.machines.values()].map(({ chart }) => chart.original);
  const children = new Set(
    charts.flatMap(linksOf).flatMap((it) => (it.question ? [] : it.machine)),
  );
  for (const [storedName, cause] of versionCode.explicitMachines ?? []) {
    const name = publicNameOf(versionCode, storedName);
    const commands = samples.filter(({ machine }) => machine === name);
    if (cause === 'option' || children.has(name) || commands.length === 0) continue;
    if (commands.some(({ start }) => start !== undefined)) continue;
    const remedy = 'add `start: {}` or `start: { input }` to some of its commands';
    throw new TypeError(`only start creates the workflow ${name}; ${remedy}`);
  }
}

/**
 * Runs {@link searchActors} and returns its result. Throws {@link LawBroken} on a violation.
 *
 * @example
 * ```ts
 * import * as fc from 'fast-check';
 * import { replicate } from 'raftchart';
 * import { assertActorLaws } from 'raftchart/properties';
 * import { createMachine } from 'xstate';
 *
 * const order = createMachine({
 *   initial: 'open',
 *   states: { open: { on: { pay: 'paid' } }, paid: {}, refunded: {} },
 * });
 * const { unreached } = assertActorLaws({
 *   machines: replicate({ order }),
 *   command: fc.record({
 *     machine: fc.constant('order' as const),
 *     key: fc.constantFrom('a', 'b'),
 *     event: fc.constant({ type: 'pay' }),
 *   }),
 *   unreachable: { 'order.refunded': 'no transition leads there' },
 *   runs: 1, // Use hundreds in a real test.
 * });
 * console.log(unreached.states.join()); // order.refunded
 * ```
 */
export function assertActorLaws<Ms extends MachinesByName>(
  search: ActorSearch<Ms, StartCommand<keyof Ms & string>>,
): ActorSearchResult {
  const result = searchActors(search);
  if (result.found === undefined) return result;
  const recording = runCase(search, result.found.case, (options) =>
    filmGroups({ ...options, guards: true }),
  );
  throw brokenLaw(result.found, recording, search.reportDirectory, () => ({ isSum: false }));
}

/**
 * Replays one case, to its end or to the first violation. It takes the `case` of a failure, or the
 * parsed JSON from the message of {@link LawBroken}.
 *
 * @example
 * ```ts
 * import * as fc from 'fast-check';
 * import { replicate } from 'raftchart';
 * import { type ActorSearch, assertActorLaws, LawBroken, playActors } from 'raftchart/properties';
 * import { createMachine } from 'xstate';
 *
 * const door = createMachine({
 *   initial: 'shut',
 *   states: { shut: { on: { push: 'open' } }, open: {} },
 * });
 * const search: ActorSearch<{ door: typeof door }> = {
 *   machines: replicate({ door }),
 *   command: fc.constant({ machine: 'door', key: 'a', event: { type: 'push' } }),
 *   invariants: { Shut: ({ instances }) => instances.every((it) => it.snapshot.matches('shut')) },
 *   failuresMax: 1,
 * };
 * try {
 *   assertActorLaws(search);
 * } catch (error) {
 *   if (!(error instanceof LawBroken)) throw error;
 *   const { violations } = playActors(search, error.found.case); // or JSON.parse(savedSchedule)
 *   console.log(violations[0]?.law); // Shut
 * }
 * ```
 */
export function playActors<Ms extends MachinesByName>(
  search: PlayedSearch<Ms>,
  testCase: Case<readonly unknown[]> | Readonly<Record<'seed' | 'servers', number>>,
): Run {
  assertTestOptions('playActors', search, optionNames);
  assertConditions({ invariants: search.invariants, eventually: search.eventually });
  if ('schedule' in testCase) return runCase(search, testCase, simulateGroups);
  const schedule = { deviations: [], ...testCase } as unknown as GroupsSchedule<Requests>;
  return runCase(search, { schedule, seed: testCase.seed }, simulateGroups);
}

function clientOptionsOf(
  { connection }: GroupsSchedule<Requests>,
  seed: number,
): Pick<MachineWorkloadOptions, 'routing' | 'createBatcher'> {
  if (connection === 'routed') return { routing: actorRouting };
  // A saved schedule without the field must replay as it was found.
  if (connection === undefined) return { routing: { batching: seed % 4 < 2 } };
  return {
    routing: { batching: false },
    createBatcher: (execute, clock) => new DirectBatcher(execute, clock),
  };
}

/** @internal Builds the options of a case's simulation, and passes them to `run`. */
export function runCase<T>(
  search: PlayedSearch<any>,
  { schedule: anySchedule, seed }: Case<Requests>,
  run: (options: SimulatedGroupsOptions<Requests>) => T,
  coverage?: ChartCoverage,
): T {
  const { machines, wrap = (machine) => machine, settleMs = defaultSettleMs } = search;
  const schedule = anySchedule as GroupsSchedule<Requests>;
  let clock = { nowMs: 0 };
  const activities = new ActivitySimulator({
    models: search.activities ?? {},
    faults: schedule.activityFaults ?? [],
    seed,
    timeoutMsMax: settleMs / 2,
    nowMs: () => clock.nowMs,
  });
  const observer = new InstanceObserver(activities.attempts, (name) => coverage?.onInstance(name));
  const viewsByMachine = new WeakMap<object, InstanceViews>();
  const recorder: GroupsWatch = {
    sometimes: {},
    appliedIn: (applied) => observer.record(applied, viewsByMachine.get(applied.machine)!),
    isWaiting: () =>
      clock.nowMs < activities.busyUntilMs + outcomeDelayMs || observer.hasWorkWithin(settleMs),
  };
  // Log time never goes back, so after a jump of a wall clock a timer may wait for hours.
  const hasJump = schedule.windows.some(({ fault }) =>
    ['clockJump', 'strobe'].includes(fault.kind),
  );
  const isStalled = () => hasJump && observer.hasWorkWithin(Number.POSITIVE_INFINITY);
  const result = run({
    schedule,
    seed,
    stateMachine(server) {
      const { group, id, execute } = server;
      const machine = machines(id, { isSimulated: true });
      const views: InstanceViews = (machine as never as Searchable)[attachSearch]({
        intercept: (attempt) => activities.run(attempt, group, views.versionCode()),
        onTransitions: coverage && ((transitions) => coverage.onTransitions(transitions)),
      });
      const isFirst = group === schedule.groups[0];
      const wrapped = sharded(wrap(machine, server), { group, isFirst, neighbours: { execute } });
      viewsByMachine.set(wrapped, views);
      return wrapped;
    },
    workload(context) {
      clock = context.clock;
      activities.timeline = context.tracer.timeline;
      const machine = machines(undefined, { isSimulated: true }) as AnyShardable;
      const { workers: count = 0 } = search;
      const versionCode = (machine as never as Searchable)[attachSearch]().versionCode();
      if (count > 0) {
        const faultsEndMs = schedule.load.reduce((ms, { at }) => Math.max(ms, at), 0);
        const intercept = (attempt: OfferedAttempt, group: string) =>
          activities.run(attempt, group, versionCode);
        context.clock.schedule(0, () =>
          startWorkers({ machines, count, seed, faultsEndMs, intercept }, context),
        );
      }
      const clients = clientOptionsOf(schedule, seed);
      const workload = new MachineWorkload({ machine, model: undefined, ...clients }, context);
      activities.idleMs = () => workload.idleMsBefore(clock.nowMs);
      observer.readReplies = replyReader(workload, versionCode);
      return workload;
    },
    laws: [...perGroupLaws, snapshotSituations],
    groupsLaws: [
      { name: 'Sightings of Instances', sentence: 'Instances change.', watch: () => recorder },
      ...(search.mayFail === true ? [] : [noFailureLaw(observer)]),
      ...invariantLaws(search.invariants ?? {}, observer),
      ...livenessLaws(search.eventually ?? {}, observer, isStalled),
      ...(search.laws?.(observer) ?? []),
      ...(schedule.groups.length > 1 ? moveLaws(statusView(machines.shardCount)) : []),
    ],
  });
  if (activities.unmodelled === undefined) return result;
  const name = JSON.stringify(activities.unmodelled);
  throw new TypeError(
    `the activity ${name} is async and needs a model, such as ` +
      `activities: { ${name}: { output: fc.nat() } }`,
  );
}
