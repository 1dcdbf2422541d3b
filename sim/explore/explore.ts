/**
 * Bounded explicit-state model checking of the production server statechart, in the style of TLC.
 *
 * A simulation samples one interleaving. This search starts from a new cluster or a given state,
 * takes every enabled action in every order, and checks the safety properties of Figure 3 in each
 * state. It is breadth-first, so a counterexample is a shortest one.
 *
 * Parts:
 * - `exploredServer.ts`: a server and its disk as an immutable value, without time.
 * - `stateSpace.ts`: cluster states, their enabled actions (`action.ts`) and their successors.
 * - `stepCache.ts`: interns servers and messages, and runs each distinct server step only once.
 * - `stateFacts.ts`, `fingerprint.ts`: a 64-bit fingerprint that is equal for states that differ
 * only by a permutation of the servers (symmetry reduction).
 * - `search.ts`: the search itself. `safetyProperties.ts` has the invariants, and `history.ts` the
 *   history variables that they need.
 *
 * Limits: the result holds only within the {@link Bounds}, so it reports why the search ended
 * and which bounds pruned states. Visited states are stored as fingerprints only, and a collision
 * would hide a state. Snapshots, reads, leases and liveness are not explored.
 */

import { firstEntry } from '../../actors/bootstrap.js';
import { assertKnownOptions, type KnownOptions } from '../../machines/basics/knownOptions.js';
import { server as productionMachine, type ServerSnapshot } from '../../machines/server.js';
import type { Leadership } from '../../machines/state/leadership.js';
import { defaultSettings, type Settings } from '../../machines/state/settings.js';
import type { ServerView } from '../run.js';
import { actionIndexOf, actionNameOf, isMessageAction } from './action.js';
import { type Bounds, defaultBounds } from './bounds.js';
import {
  bootstrappedState,
  type DiskSpeed,
  ServerStepper,
  type ServerStepResult,
} from './exploredServer.js';
import { Fingerprints } from './fingerprint.js';
import { historyFromSnapshots } from './history.js';
import { figureThreeInvariants, type StateInvariant } from './safetyProperties.js';
import { BreadthFirstSearch, type SearchEnd, type SearchProgress } from './search.js';
import { describeMessage } from './stateFacts.js';
import { type ClusterState, type PruningBound, StateSpace } from './stateSpace.js';

/** Thrown if a step in the `prefix` option is not enabled. The message lists the enabled ones. */
export class PrefixError extends Error {
  constructor(message: string) {
    super(message);
    this.name = 'PrefixError';
  }
}

/**
 * Performs the actions named in `lines`, which are in the format of a trace, and returns the
 * resulting state. Throws a {@link PrefixError} if an action cannot be performed. An abbreviated
 * line selects the first enabled action whose text starts with that line. `DropMessages` drops all
 * messages in flight. A `#` starts a comment, and a leading number is ignored.
 */
function applyPrefix(space: StateSpace, initial: ClusterState, lines: readonly string[]) {
  let state = initial;
  for (const [i, rawLine] of lines.entries()) {
    const line = rawLine.replace(/#.*/u, '').trim().replace(/^\d+ /u, '');
    if (line === '') continue;
    const location = `line ${i + 1} of the prefix, "${line}"`;
    state =
      line === 'DropMessages'
        ? { ...state, messages: [] }
        : takeTracedAction(space, state, line, location);
  }
  return state;
}

function takeTracedAction(space: StateSpace, state: ClusterState, line: string, location: string) {
  const enabled = space.actionsOf(state);
  const lines = enabled.map((action) => actionLine(space, state, action));
  const index = lines.includes(line)
    ? lines.indexOf(line)
    : lines.findIndex((candidate) => candidate.startsWith(line));
  if (index < 0) {
    // Leave out `DuplicateMessage` and `DropMessage`, because they repeat the messages listed under
    // `Receive`.
    const listedActions = lines.filter((other) => !/^(Duplicate|Drop)Message/u.test(other));
    throw new PrefixError(
      `${location}: no such action is enabled; enabled: ${listedActions.join('; ')}`,
    );
  }
  const successor = space.successor(state, enabled[index]!);
  if ('state' in successor) return successor.state;
  const { detail } = 'broken' in successor ? successor.broken : { detail: successor.cut };
  throw new PrefixError(`${location}: ${detail}`);
}

function actionLine(stateSpace: StateSpace, { messages }: ClusterState, action: number): string {
  const name = actionNameOf(action);
  const index = actionIndexOf(action);
  if (!isMessageAction(name)) return `${name} ${stateSpace.ids[index]}`;
  const { to, message } = stateSpace.steps.envelopes.values[messages[index]!]!;
  return `${name} ${message.from} -> ${stateSpace.ids[to]} ${describeMessage(message)}`;
}

function traceOf(stateSpace: StateSpace, initial: ClusterState, path: readonly number[]): string[] {
  let state = initial;
  return path.map((action) => {
    const line = actionLine(stateSpace, state, action);
    const successor = stateSpace.successor(state, action);
    if ('state' in successor) ({ state } = successor);
    return line;
  });
}

export interface ExploreOptions {
  /** Cluster size, 1 to 5. Default 3. */
  readonly servers?: number | undefined;
  /** The server states to start from, taken from `Simulation.view()`. Default: a new cluster. */
  readonly from?: readonly ServerView[] | undefined;
  /** Actions to take before the search starts, in the format of a trace. */
  readonly prefix?: readonly string[] | undefined;
  /** Limits of the search; see {@link Bounds}. */
  readonly bounds?: Partial<Bounds> | undefined;
  /** Whether a write becomes durable in a separate action. Default `instant`. */
  readonly disk?: DiskSpeed | undefined;
  /** Whether states that differ only by a permutation of the servers count as one. Default true. */
  readonly symmetry?: boolean | undefined;
  /** The invariants to check. Default: the safety properties in Figure 3 of the Raft paper. */
  readonly laws?: readonly StateInvariant[] | undefined;
  /** Timeouts and limits of the protocol. Default: `defaultSettings`. */
  readonly settings?: Partial<Settings> | undefined;
  /** Replaces the server statechart, for mutation testing. */
  readonly machine?: typeof productionMachine | undefined;
  /** Returns the time in ms. Without it, the search has no time limit and reports no rate. */
  readonly nowMs?: (() => number) | undefined;
  /** Called with the progress each time the search has visited all states at one depth. */
  readonly onDepth?: ((progress: SearchProgress) => void) | undefined;
}

/** A violated invariant and its counterexample. */
export interface ExploredViolation {
  readonly law: string;
  readonly detail: string;
  /** The actions that lead to the violation, one per line, after those of the `prefix` option. */
  readonly trace: readonly string[];
}

export interface Exploration {
  /** Why the search ended. */
  readonly end: SearchEnd;
  /** For each bound that was exceeded, how many successor states were skipped because of it. */
  readonly cuts: Readonly<Partial<Record<PruningBound, number>>>;
  readonly violation: ExploredViolation | undefined;
  /** The number of distinct states, and the number of actions taken to find them. */
  readonly states: number;
  readonly steps: number;
  /** The greatest depth reached, in actions. */
  readonly depth: number;
  readonly milliseconds: number;
  /** Distinct states per second; 0 without a clock. */
  readonly statesPerSecond: number;
  /** The number of distinct server states and messages. */
  readonly serverStates: number;
  readonly messages: number;
  /** The bytes used by the visited set. `frontierBytes` is the peak size of the search frontier. */
  readonly tableBytes: number;
  readonly frontierBytes: number;
  /** Coverage counters: how often each notable event occurred. A zero means it went untested. */
  readonly sometimes: Readonly<Record<string, number>>;
}

const knownExploreOptions: KnownOptions<ExploreOptions> = {
  servers: true,
  from: true,
  prefix: true,
  bounds: true,
  disk: true,
  symmetry: true,
  laws: true,
  settings: true,
  machine: true,
  nowMs: true,
  onDepth: true,
};

/**
 * Explores all states within the bounds.
 * @throws PrefixError if an action of the prefix is not enabled
 * @throws RangeError if there are more than five servers, or one in `from` is down
 *
 * @example
 * ```ts
 * import { explore } from 'raftchart/sim';
 *
 * const { violation } = explore({ servers: 2, bounds: { newTerms: 1, depth: 6 } });
 * console.log(violation); // undefined
 * ```
 */
export function explore(options: ExploreOptions): Exploration {
  assertKnownOptions('explore', options, knownExploreOptions);
  assertKnownOptions('explore: bounds', options.bounds, defaultBounds);
  const { laws = figureThreeInvariants, nowMs = () => 0, onDepth = () => {} } = options;
  const bounds = { ...defaultBounds, ...options.bounds };
  const startMs = nowMs();
  const { stateSpace, initial } = initialState(options, bounds);
  const search = new BreadthFirstSearch({ stateSpace, bounds, laws, nowMs, onDepth });
  const end = search.run(initial);
  const milliseconds = nowMs() - startMs;
  const { counterexample, visited } = search;
  return {
    end,
    cuts: Object.fromEntries(Object.entries(search.cuts).filter(([, count]) => count > 0)),
    violation: counterexample && {
      law: counterexample.law,
      detail: counterexample.detail,
      trace: traceOf(stateSpace, initial, counterexample.path),
    },
    states: visited.size,
    steps: search.steps,
    depth: search.depth,
    milliseconds,
    statesPerSecond: milliseconds === 0 ? 0 : Math.round((visited.size * 1_000) / milliseconds),
    serverStates: stateSpace.steps.servers.values.length,
    messages: stateSpace.steps.envelopes.values.length,
    tableBytes: visited.bytes,
    frontierBytes: search.frontierBytes,
    sometimes: coverageOf(stateSpace),
  };
}

/** Returns the state after the actions of the `prefix` option, to which no bounds apply. */
function initialState(options: ExploreOptions, bounds: Bounds) {
  const { machine = productionMachine, disk = 'instant', prefix = [], from } = options;
  const settings = { ...defaultSettings, ...options.settings };
  const ids = from?.map(({ id }) => id) ?? idsOf(options.servers ?? 3);
  const steps = new ServerStepper(machine, settings, disk);
  const fingerprints = new Fingerprints(ids, options.symmetry ?? true);
  const stateSpace = new StateSpace(ids, steps, fingerprints);
  const servers = from === undefined ? newServers(steps, ids) : runningServers(steps, from);
  const history = historyFromSnapshots(servers.map(({ server }) => server.snapshot));
  const beforePrefix = stateSpace.stateOf(servers, history);
  const initial = stateSpace.applyBounds(applyPrefix(stateSpace, beforePrefix, prefix), bounds);
  return { stateSpace, initial };
}

function idsOf(servers: number): string[] {
  return Array.from({ length: servers }, (_, i) => `S${i + 1}`);
}

function newServers(steps: ServerStepper, ids: readonly string[]): ServerStepResult[] {
  const entry = firstEntry(Object.fromEntries(ids.map((id) => [id, ''])));
  return ids.map((id) => ({ server: steps.restart(id, bootstrappedState(entry)), sends: [] }));
}

function runningServers(steps: ServerStepper, views: readonly ServerView[]): ServerStepResult[] {
  return views.map(({ id, snapshot }) => {
    if (snapshot !== undefined) return steps.resume(withoutTimes(snapshot));
    throw new RangeError(`${id} is down: choose a moment of the run at which every server is up`);
  });
}

/** Returns the coverage counters: in how many distinct steps or histories each event occurs. */
function coverageOf({ steps, histories }: StateSpace): Record<string, number> {
  const counts = {
    'a leader was elected': 0,
    'an entry was committed': 0,
    'the end of a log was overwritten': 0,
    'a leader was elected after a commit': 0,
  };
  for (const { before, after, historyDelta } of steps.all()) {
    if (historyDelta?.election !== undefined) counts['a leader was elected']++;
    if (historyDelta?.commits.length) counts['an entry was committed']++;
    const logBefore = steps.servers.values[before]!.snapshot.context.log;
    const logAfter = steps.servers.values[after]!.snapshot.context.log;
    const index = Math.min(logBefore.lastIndex, logAfter.lastIndex);
    if (logBefore.termAt(index) !== logAfter.termAt(index))
      counts['the end of a log was overwritten']++;
  }
  for (const { elections, commits } of histories.values) {
    const isAfterCommit = elections.some(({ term }) => commits.some(({ inTerm }) => inTerm < term));
    if (isAfterCommit) counts['a leader was elected after a commit']++;
  }
  return counts;
}

function withoutTimes(snapshot: ServerSnapshot): ServerSnapshot {
  const { leaderContactMs, leadership } = snapshot.context;
  const context = {
    ...snapshot.context,
    leaderContactMs: Math.min(leaderContactMs, 0),
    leadership: leadership && leadershipWithoutTimes(leadership),
  };
  return { ...snapshot, context } as ServerSnapshot;
}

function leadershipWithoutTimes(leadership: Leadership): Leadership {
  const followers = Object.entries(leadership.progress).map(([id, progress]) => {
    const { installing } = progress;
    const times = { movedMs: 0, contactMs: 0, answeredSentMs: 0 };
    return [id, { ...progress, ...times, installing: installing && { ...installing, sentMs: 0 } }];
  });
  return { ...leadership, progress: Object.fromEntries(followers) };
}
