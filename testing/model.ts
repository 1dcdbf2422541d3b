/**
 * Runs a machine as a pure model: it steps without an actor, executes no side effects, and reports
 * the transitions that each step takes, including eventless ones. The model keeps its own clock.
 * Events take no time on that clock; only timers and explicit waits advance it.
 */
import type {
  AnyActorRef,
  AnyActorScope,
  AnyMachineSnapshot,
  AnyStateMachine,
  AnyTransitionDefinition,
  EventObject,
} from 'xstate';
import {
  activeNodes,
  allowRepeatedSystemIds,
  type BuiltInActionParams,
  builtInActionTypes,
  type ExecutedAction,
  giveIdleParent,
  implementationsOf,
  inertScope,
  onTransitionsTaken,
  parseBuiltInEvent,
} from '../machines/xstateInternals.js';
import { ModelPlatform } from './modelPlatform.js';

export interface ModelTimer {
  readonly event: EventObject;
  readonly id: string | undefined;
  readonly dueMs: number;
  readonly delayMs: number;
  /**
   * The numbers of the actors that set the timer (`owner`) and that receive its event (`target`).
   * Set only if the model runs child machines.
   */
  readonly owner?: number;
  readonly target?: number;
}

export interface ModelClock {
  readonly nowMs: number;
  /** The armed timers, ordered by due time. */
  readonly timers: readonly ModelTimer[];
}

export const initialClock: ModelClock = { nowMs: 0, timers: [] };

/** Returns the clock after a step's actions have armed or cancelled timers. */
function clockAfter(clock: ModelClock, executedActions: readonly ExecutedAction[]): ModelClock {
  return executedActions.reduce((before, { type, params }) => {
    const { event, id, sendId, delay } = Object(params) as BuiltInActionParams;
    if (type === builtInActionTypes.cancel) return withoutTimer(before, sendId);
    const isTimer = type === builtInActionTypes.raise && delay !== undefined;
    return isTimer ? withTimer(before, { event, id, delayMs: delay }) : before;
  }, clock);
}

export function withTimer(clock: ModelClock, timer: Omit<ModelTimer, 'dueMs'>): ModelClock {
  const timers = [...clock.timers, { ...timer, dueMs: clock.nowMs + timer.delayMs }];
  return { ...clock, timers: timers.toSorted((a, b) => a.dueMs - b.dueMs) };
}

export function withoutTimer(clock: ModelClock, id: string, owner?: number): ModelClock {
  const last = clock.timers.findLast((timer) => timer.id === id && timer.owner === owner);
  return { ...clock, timers: clock.timers.filter((timer) => timer !== last) };
}

/** Advances the clock to its next timer and removes that timer. */
export function clockAtNextTimer({ nowMs, timers }: ModelClock): ModelClock {
  return { nowMs: Math.max(nowMs, timers[0]!.dueMs), timers: timers.slice(1) };
}

/** Advances the clock to 1 ms before its next timer. */
export function clockBeforeNextTimer(clock: ModelClock): ModelClock {
  const nowMs = Math.max(clock.nowMs, (clock.timers[0]?.dueMs ?? 0) - 1);
  return { ...clock, nowMs };
}

/** A state of the model. `lines` names the transitions that led to it from the previous state. */
export interface ModelState {
  readonly snapshot: AnyMachineSnapshot;
  readonly lines: readonly string[];
  readonly clock: ModelClock;
  /** The number of steps that led here, which seeds the random numbers of the next. */
  readonly stepCount?: number;
  /** The snapshots of the running child machines, if the model runs them. */
  readonly children?: readonly AnyMachineSnapshot[];
  /** The spawned actors that have delivered their result. XState keeps listing them as children. */
  readonly finished?: readonly AnyActorRef[];
}

/** A machine as a pure function of events and time. Its methods rethrow the machine's errors. */
export interface Model {
  /** The names of all transitions. */
  readonly lines: readonly string[];
  initialState(): ModelState;
  /** Whether the test may send `event` in this state. */
  canReceive(state: ModelState, event: EventObject): boolean;
  /** Returns the state after `event`, without advancing time. */
  step(state: ModelState, event: EventObject): ModelState;
  /** Advances time to the next timer and fires it. */
  fireNextTimer(state: ModelState): ModelState;
}

/** Where a model starts: the machine's input, and optionally a state to start in. */
export interface ModelStart {
  readonly input?: unknown;
  /** A state to start in, instead of the machine's initial state. */
  readonly from?: AnyMachineSnapshot | undefined;
}

/** The model of a machine alone. Its children do not run. */
export class MachineModel implements Model {
  readonly #machine: AnyStateMachine;
  readonly #start: ModelStart;
  readonly #scope: AnyActorScope;
  readonly #transitionNames: ReadonlyMap<AnyTransitionDefinition, string>;
  readonly #platform = new ModelPlatform();
  #takenTransitions: string[] = [];
  #executedActions: ExecutedAction[] = [];

  constructor(machine: AnyStateMachine, start: ModelStart) {
    this.#machine = machine;
    this.#start = start;
    this.#transitionNames = transitionNames(machine);
    this.#scope = inertScope(machine, start.input, (action) => this.#executedActions.push(action));
    giveIdleParent(this.#scope.self);
    allowRepeatedSystemIds(this.#scope);
    onTransitionsTaken(this.#scope, (lines) => this.#recordTransitions(lines));
  }

  get lines(): readonly string[] {
    return [...this.#transitionNames.values()];
  }

  initialState(): ModelState {
    const { input, from } = this.#start;
    const clock = from === undefined ? initialClock : { nowMs: 0, timers: this.#timersOf(from) };
    return this.#runStep(
      clock,
      0,
      () => from ?? this.#machine.getInitialSnapshot(this.#scope, input),
    );
  }

  canReceive({ snapshot, finished }: ModelState, event: EventObject): boolean {
    return canReceive(event, snapshot, finished);
  }

  step(
    { snapshot, clock, finished = [], stepCount = 0 }: ModelState,
    event: EventObject,
  ): ModelState {
    const next = this.#runStep(clock, stepCount + 1, () =>
      this.#machine.transition(snapshot, event, this.#scope),
    );
    return { ...next, finished: finishedAfter(event, snapshot, finished) };
  }

  fireNextTimer({ snapshot, clock, finished = [], stepCount = 0 }: ModelState): ModelState {
    const { event } = clock.timers[0]!;
    const after = clockAtNextTimer(clock);
    const next = this.#runStep(after, stepCount + 1, () =>
      this.#machine.transition(snapshot, event, this.#scope),
    );
    return { ...next, finished };
  }

  #runStep(clock: ModelClock, stepCount: number, step: () => unknown): ModelState {
    this.#takenTransitions = [];
    this.#executedActions = [];
    const snapshot = this.#platform.runStep(stepCount, step) as AnyMachineSnapshot;
    if (snapshot.status === 'error') throw snapshot.error;
    return {
      snapshot,
      stepCount,
      lines: this.#takenTransitions,
      clock: clockAfter(clock, this.#executedActions),
    };
  }

  /** Returns the timers of the start state given by the `from` option, as if set at time 0. */
  #timersOf(snapshot: AnyMachineSnapshot): readonly ModelTimer[] {
    const { delays } = implementationsOf(this.#machine);
    const { context } = snapshot;
    const msOf = (delay: unknown): number => {
      const resolved = typeof delay === 'string' ? delays[delay] : delay;
      return typeof resolved === 'function'
        ? resolved({ context, event: { type: '' } })
        : Number(resolved);
    };
    const timers = activeNodes(snapshot).flatMap(({ after }) =>
      after.map(({ eventType: type, delay }) => ({
        event: { type },
        id: type,
        dueMs: msOf(delay),
        delayMs: msOf(delay),
      })),
    );
    const distinctTimers = timers.filter(
      ({ id }, index) => timers.findIndex((timer) => timer.id === id) === index,
    );
    return distinctTimers.toSorted((a, b) => a.dueMs - b.dueMs);
  }

  #recordTransitions(transitions: readonly AnyTransitionDefinition[]): void {
    for (const transition of transitions) {
      const name = this.#transitionNames.get(transition);
      // The initial transition has no name and is not counted.
      if (name !== undefined) this.#takenTransitions.push(name);
    }
  }
}

/**
 * Whether `event` can be sent in a state. Events from an invoked or spawned actor can be sent only
 * while that actor is running. Timer events cannot be sent at all: the clock fires them.
 */
export function canReceive(
  { type }: EventObject,
  snapshot: AnyMachineSnapshot,
  finished: readonly AnyActorRef[] = [],
): boolean {
  const builtIn = parseBuiltInEvent(type);
  if (builtIn?.kind === 'after') return false;
  if (builtIn?.isOfActor !== true || isInvoked(builtIn.about, snapshot)) return true;
  const child = snapshot.children[builtIn.about];
  return child !== undefined && !finished.includes(child);
}

function isInvoked(actorId: string, snapshot: AnyMachineSnapshot): boolean {
  return activeNodes(snapshot).some(({ invoke }) => invoke.some(({ id }) => id === actorId));
}

/** Returns the id of the actor that `event` ends, if it is a done or error event. */
export function actorEndedBy({ type }: EventObject): string | undefined {
  const builtIn = parseBuiltInEvent(type);
  return builtIn?.isOfActor === true && builtIn.kind !== 'snapshot' ? builtIn.about : undefined;
}

/** Returns the spawned actors that have finished, once `snapshot` has received `event`. */
export function finishedAfter(
  event: EventObject,
  snapshot: AnyMachineSnapshot,
  finished: readonly AnyActorRef[],
): readonly AnyActorRef[] {
  const id = actorEndedBy(event);
  const child = id === undefined || isInvoked(id, snapshot) ? undefined : snapshot.children[id];
  return child === undefined ? finished : [...finished, child];
}

type StateNode = AnyStateMachine['root'];

/**
 * Returns every transition of a machine with its name, in chart order. A name such as `open: pay
 * line 1` consists of the state, the event, and the transition's position among that event's
 * transitions. Diagrams use the same names. If two states share a key, the state's id is used, as
 * in `order.open: pay line 1`.
 */
export function transitionNames(
  machine: AnyStateMachine,
): ReadonlyMap<AnyTransitionDefinition, string> {
  const states = statesIn(machine.root);
  const nameOf = ({ key, id }: StateNode) =>
    states.filter((other) => other.key === key).length > 1 ? id : key;
  return new Map(states.flatMap((state) => namedTransitionsIn(state, nameOf(state))));
}

export function statesIn(state: StateNode): readonly StateNode[] {
  return [state, ...Object.values(state.states as Record<string, StateNode>).flatMap(statesIn)];
}

function namedTransitionsIn({ transitions, always = [] }: StateNode, name: string) {
  return [...transitions, ['always', always] as const].flatMap(([event, candidates]) =>
    candidates.map(
      (transition, index) => [transition, `${name}: ${event} line ${index + 1}`] as const,
    ),
  );
}
