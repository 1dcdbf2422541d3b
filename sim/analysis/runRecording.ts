/**
 * A detailed recording ("film") of a run, with everything that its page and diagram show: the
 * trace, the state changes of each step, and the linearization of the history.
 */

import { assertKnownOptions, type KnownOptions } from '../../machines/basics/knownOptions.js';
import type { ServerId } from '../../machines/state/entry.js';
import { SimulatedGroups, type SimulatedGroupsOptions } from '../groups/simulatedGroups.js';
import type { Law } from '../law.js';
import type { Model } from '../linearizability/model.js';
import type { Recording } from '../recording.js';
import type { Operation } from '../run.js';
import type { Schedule } from '../schedule.js';
import { Simulation, type SimulationOptions } from '../simulation.js';
import type { TraceEvent } from '../trace.js';
import { type Linearization, linearizationOf } from './linearization.js';
import { type StateChange, stateChanges, stateName } from './stateChanges.js';

export interface FilmOptions<C, R> extends Omit<SimulationOptions<C, R>, 'onEvent'> {
  /** Stops at this virtual time, in ms. Default: the end of the schedule. */
  readonly until?: number | undefined;
  /** If set, the history is checked for linearizability against this model. */
  readonly model?: Model<any, any, any> | undefined;
}

export interface GroupsFilmOptions<C> extends Omit<SimulatedGroupsOptions<C>, 'onEvent'> {
  /** Stops at this virtual time, in ms. Default: the end of the schedule. */
  readonly until?: number | undefined;
  /** Checks the history for linearizability, and returns the result to show on the page. */
  readonly linearize?: ((history: readonly Operation[]) => Linearization | undefined) | undefined;
}

/** The state of a server after a step, and what the step changed. */
export interface Frame {
  /** The path of the active state, such as `leader.serving`. */
  readonly state: string;
  readonly changes: readonly StateChange[];
}

/** A detailed recording of a run, for `toHtml` and `toSvg`. */
export interface Film extends Recording {
  readonly schedule: Schedule<any>;
  readonly seed: number;
  readonly servers: readonly ServerId[];
  /** The server state and changes after each step, by the number of the step's trace event. */
  readonly frames: ReadonlyMap<number, Frame>;
  /** The times at which processes died, in order. */
  readonly ends: readonly { readonly server: ServerId; readonly at: number }[];
  /** The result of the linearizability check, if a model was given. */
  readonly linearization?: Linearization;
}

const knownFilmOptions: KnownOptions<FilmOptions<any, any>> = {
  until: true,
  model: true,
  machine: true,
  codec: true,
  guards: true,
  schedule: true,
  seed: true,
  stateMachine: true,
  laws: true,
  clientMachine: true,
  protocolTrace: true,
};

/**
 * Runs a schedule like `simulate`, or up to `until`, and records it in detail.
 *
 * @example
 * ```ts
 * import { writeFileSync } from 'node:fs';
 * import { runningSum } from 'raftchart/properties';
 * import { film, toHtml } from 'raftchart/sim';
 *
 * const schedule = { servers: 3, forMs: 1_000, windows: [], load: [], deviations: [] };
 * writeFileSync('run.html', toHtml(film({ schedule, seed: 1, stateMachine: runningSum })));
 * ```
 */
export function film<C, R>(options: FilmOptions<C, R>): Film {
  assertKnownOptions('film', options, knownFilmOptions);
  const { model, until, ...simulated } = options;
  const linearize = model && ((history: readonly Operation[]) => linearizationOf(history, model));
  return recordRun(
    { ...simulated, until, linearize },
    (hooks) => new Simulation({ ...simulated, ...hooks }),
  );
}

/** Runs a schedule like `simulateGroups`, or up to `until`, and records it in detail. */
export function filmGroups<C>(options: GroupsFilmOptions<C>): Film {
  const { until: _until, linearize: _linearize, ...simulated } = options;
  return recordRun(options, (hooks) => new SimulatedGroups({ ...simulated, ...hooks }));
}

type RecordableRun = Pick<Simulation, 'view' | 'finish' | 'runUntil' | 'result'>;

function recordRun(
  options: Pick<GroupsFilmOptions<unknown>, 'seed' | 'laws' | 'until' | 'linearize'> &
    Pick<Film, 'schedule'>,
  create: (hooks: { laws: readonly Law[]; onEvent: (event: TraceEvent) => void }) => RecordableRun,
): Film {
  const trace: TraceEvent[] = [];
  const frames = new Map<number, Frame>();
  const ends: { server: ServerId; at: number }[] = [];
  const runningServers = new Set<ServerId>();
  let simulation: RecordableRun | undefined;
  const onEvent = (event: TraceEvent) => {
    // If a process is found to be down now, it died just after the previous event.
    const at = trace.at(-1)?.at ?? 0;
    for (const { id, isUp } of simulation?.view() ?? []) {
      const isRestart = event.type === 'step' && event.event === 'Restart' && event.server === id;
      if ((isRestart || !isUp) && runningServers.delete(id)) ends.push({ server: id, at });
    }
    if (event.type === 'step') runningServers.add(event.server);
    trace.push(event);
  };
  const laws = [frameRecorder(trace, frames), ...(options.laws ?? [])];
  simulation = create({ laws, onEvent });
  const { schedule, seed = 0, until, linearize } = options;
  if (until === undefined) simulation.finish();
  else simulation.runUntil(until);
  const run = simulation.result();
  const servers = simulation.view().map(({ id }) => id);
  const linearization = linearize?.(run.history);
  const checkResult = linearization && { linearization };
  return { schedule, seed, servers, run, trace, frames, ends, ...checkResult };
}

/** Returns a pseudo-invariant that only records the state after each step in `frames`. */
function frameRecorder(trace: readonly TraceEvent[], frames: Map<number, Frame>): Law {
  const recordFrame: NonNullable<ReturnType<Law['watch']>['step']> = (_, { before, after }) => {
    const changes = stateChanges(before?.context, after.context);
    frames.set(trace.at(-1)!.number, { state: stateName(after), changes });
    return undefined;
  };
  return {
    name: 'Witness',
    sentence: 'What happens is seen.',
    watch: () => ({ sometimes: {}, step: recordFrame, started: recordFrame }),
  };
}
