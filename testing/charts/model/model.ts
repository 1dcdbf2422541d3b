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
import { LoopDetector } from '../../../machines/xstate/loopDetector.js';
import { statesIn } from '../../../machines/xstate/stateNodes.js';
import {
  activeNodes,
  allowRepeatedSystemIds,
  type BoundAction,
  type BuiltInActionParams,
  builtInActionTypes,
  type ExecutedAction,
  giveIdleParent,
  hostedActor,
  implementationsOf,
  inertScope,
  onTransitionsTaken,
  parseBuiltInEvent,
} from '../../../machines/xstate/xstateInternals.js';
import {
  actorEndedBy,
  type Child,
  canReceive,
  finishedAfterAction,
  finishedAfterEvent,
  type PendingChild,
  runningChildren,
  startedAfterAction,
  unnamedPromises,
  withOwnId,
} from './childActors.js';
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
  /** XState forgets the timers of an id when another with that id is set or fires. */
  readonly uncancellable?: readonly ModelTimer[];
}

export const initialClock: ModelClock = { nowMs: 0, timers: [] };

/** Returns the clock after a step's actions have armed or cancelled timers. */
function clockAfter(
  clock: ModelClock,
  executedActions: readonly ExecutedAction[],
  self: unknown,
): ModelClock {
  return executedActions.reduce((before, { type, params }) => {
    const { event, id, sendId, delay, to } = Object(params) as BuiltInActionParams;
    if (type === builtInActionTypes.cancel) return withoutTimer(before, sendId);
    const isToSelf =
      type === builtInActionTypes.raise || (type === builtInActionTypes.sendTo && to === self);
    const isTimer = isToSelf && typeof delay === 'number';
    return isTimer ? withTimer(before, { event, id, delayMs: delay }) : before;
  }, clock);
}

export function withTimer(clock: ModelClock, timer: Omit<ModelTimer, 'dueMs'>): ModelClock {
  const timers = [...clock.timers, { ...timer, dueMs: clock.nowMs + timer.delayMs }];
  return {
    ...clock,
    timers: timers.toSorted((a, b) => a.dueMs - b.dueMs),
    uncancellable: forgottenAfter(clock, timer),
  };
}

export function withoutTimer(clock: ModelClock, id: string, owner?: number): ModelClock {
  const isKept = (timer: ModelTimer) =>
    timer.id !== id || timer.owner !== owner || clock.uncancellable?.includes(timer);
  return { ...clock, timers: clock.timers.filter(isKept) };
}

function forgottenAfter(
  { timers, uncancellable }: ModelClock,
  { id, owner }: Omit<ModelTimer, 'dueMs'>,
): ModelTimer[] {
  return timers.filter(
    (timer) =>
      (id !== undefined && timer.id === id && timer.owner === owner) ||
      uncancellable?.includes(timer),
  );
}

/** Advances the clock to its next timer and removes that timer. */
export function clockAtNextTimer(clock: ModelClock): ModelClock {
  const next = clock.timers[0]!;
  return {
    timers: clock.timers.slice(1),
    uncancellable: forgottenAfter(clock, next),
    nowMs: Math.max(clock.nowMs, next.dueMs),
  };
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
  /** All actors by their number, if the model runs child machines. */
  readonly actors?: readonly AnyActorRef[];
  readonly pending: readonly PendingChild[];
  /** The ids of the children that the transitions in `lines` have invoked. */
  readonly started?: readonly string[];
  /** The children that have delivered their result or were stopped. */
  readonly finished?: readonly Child[];
  /** The times at which a proof can be in this state (audit/zones.ts). */
  readonly zone?: readonly (readonly number[])[] | undefined;
  /** With a zone, the index of the previous state's timer that led here, or -1. */
  readonly fired?: number;
}

/** Whether the timer at `index` can expire next. Without a zone, only the first can. */
export function canBeNext({ zone }: ModelState, index: number): boolean {
  return zone?.slice(1).every((row, i) => row[index + 1]! >= (i < index ? 1 : 0)) ?? index === 0;
}

/** What a checker can set and observe in a model. */
export interface ModelHooks {
  readonly platform?: ModelPlatform;
  /** Whether an actor's error that no transition handles leads to a state, instead of throwing. */
  readonly allowsCrash?: boolean;
  /** Called when a step differs from that of a real actor. */
  onGap?(message: string): void;
  /** Called when a child takes the id of one that still runs. */
  onReplaced?(id: string): void;
  /** Called with the initial state whenever a tree of actors is created for a step. */
  onRebuilt?(snapshot: AnyMachineSnapshot): void;
  /** Called before a machine in a tree of actors starts. */
  onMachine?(machine: AnyStateMachine): void;
  onAction?(action: BoundAction): void;
  /** Called, perhaps repeatedly, for each child that does not run. */
  onStub?(actor: AnyActorRef): void;
  /** Replaces the delivery of an event from a tree of actors to an actor outside it. */
  sendOutside?(target: AnyActorRef, event: EventObject): void;
}

/** Throws the error of a machine that has failed on `event`, unless the hooks allow it. */
export function throwIfFailed(
  { status, error }: AnyMachineSnapshot,
  event: EventObject | undefined,
  { allowsCrash }: ModelHooks,
): void {
  if (status !== 'error') return;
  if (allowsCrash !== true || parseBuiltInEvent(event?.type ?? '')?.kind !== 'error') throw error;
}

/** The most events that a machine may send to itself in one step. */
const selfSendsMax = 1_000;

/** A machine as a pure function of events and time. Its methods rethrow the machine's errors. */
export interface Model {
  /** The names of all transitions. */
  readonly lines: readonly string[];
  initialState(): ModelState;
  /** Whether the test may send `event` in this state. */
  canReceive(state: ModelState, event: EventObject): boolean;
  /** Returns the state after `event`, without advancing time. */
  step(state: ModelState, event: EventObject): ModelState;
  /** Advances time to the next timer and fires it. With a zone, `index` says which is next. */
  fireNextTimer(state: ModelState, index?: number): ModelState;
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
  readonly #platform: ModelPlatform;
  readonly #hooks: ModelHooks;
  /** The actors that the current macrostep has found by their system ids. */
  readonly #lookups = new Map<string, AnyActorRef>();
  readonly #loops = new LoopDetector();
  #mailbox: EventObject[] = [];
  #takenTransitions: string[] = [];
  #executedActions: ExecutedAction[] = [];

  constructor(machine: AnyStateMachine, start: ModelStart, hooks: ModelHooks = {}) {
    this.#hooks = hooks;
    this.#platform = hooks.platform ?? new ModelPlatform();
    this.#machine = machine;
    this.#start = start;
    this.#transitionNames = transitionNames(machine);
    this.#scope = this.#loops.run(() =>
      inertScope(
        machine,
        start.input,
        (action) => this.#executedActions.push(action),
        this.#loops.inspect,
      ),
    );
    giveIdleParent(this.#scope.self);
    this.#scope.self.send = (event) => void this.#mailbox.push(event);
    allowRepeatedSystemIds(this.#scope, (id, actor) => this.#lookups.set(id, actor));
    onTransitionsTaken(this.#scope, (lines) => this.#recordTransitions(lines));
  }

  get lines(): readonly string[] {
    return [...this.#transitionNames.values()];
  }

  initialState(): ModelState {
    const { input, from } = this.#start;
    const clock = from === undefined ? initialClock : { nowMs: 0, timers: this.#timersOf(from) };
    return this.#runStep(clock, 0, () =>
      this.#macrostep(
        { clock, pending: [] },
        undefined,
        () => from ?? this.#machine.getInitialSnapshot(this.#scope, input),
      ),
    );
  }

  canReceive({ snapshot, finished, pending }: ModelState, event: EventObject): boolean {
    return withOwnId(event, pending) !== event || canReceive(event, snapshot, finished);
  }

  step(state: ModelState, event: EventObject): ModelState {
    return this.#runStep(state.clock, (state.stepCount ?? 0) + 1, () =>
      this.#receive(state, withOwnId(event, state.pending)),
    );
  }

  fireNextTimer(state: ModelState): ModelState {
    const { clock } = state;
    return this.step({ ...state, clock: clockAtNextTimer(clock) }, clock.timers[0]!.event);
  }

  /** Takes a first macrostep, and then one for each event that the machine sends to itself. */
  #runStep(clock: ModelClock, stepCount: number, takeFirst: () => ModelState): ModelState {
    this.#takenTransitions = [];
    this.#mailbox = [];
    this.#platform.nowMs = clock.nowMs;
    return this.#platform.runStep(stepCount, () => {
      const first = takeFirst();
      let state = first;
      for (const [index, event] of this.#mailbox.entries()) {
        if (state.snapshot.status !== 'active') break;
        // If a chart forwards an event to an actor that the model lacks, XState sends it back.
        if (index === selfSendsMax) {
          this.#hooks.onGap?.(`the machine keeps sending ${event.type} to itself`);
          return { ...first, stepCount };
        }
        state = this.#receive(state, event);
      }
      return Object.assign(state, { stepCount });
    });
  }

  #receive(state: ModelState, event: EventObject): ModelState {
    const { snapshot, clock } = state;
    const finished = finishedAfterEvent(state.finished ?? [], event, snapshot);
    const pending = state.pending.filter(({ id }) => id !== actorEndedBy(event));
    hostedActor.setSnapshot(this.#scope.self, snapshot);
    return this.#macrostep({ clock, finished, pending }, event, () =>
      this.#machine.transition(snapshot, event, this.#scope),
    );
  }

  #macrostep(
    before: Pick<ModelState, 'clock' | 'finished' | 'pending'>,
    cause: EventObject | undefined,
    run: () => unknown,
  ): ModelState {
    const { self } = this.#scope;
    this.#executedActions = [];
    if (this.#lookups.size > 0) this.#lookups.clear();
    const snapshot = this.#loops.run(run) as AnyMachineSnapshot;
    throwIfFailed(snapshot, cause, this.#hooks);
    const actions = this.#executedActions;
    for (const action of actions) {
      this.#hooks.onAction?.(action as BoundAction);
      if (action.type !== builtInActionTypes.sendTo) continue;
      const { to, event, delay } = action.params as BuiltInActionParams;
      if (to === self && typeof delay !== 'number') this.#mailbox.push(event);
    }
    const unnamed = unnamedPromises(before.pending, actions, snapshot);
    for (const { id, actor } of before.pending)
      if (
        actor &&
        !unnamed.includes(actor) &&
        snapshot.children[id] !== actor &&
        !actions.some(({ params }) => params === actor)
      )
        this.#hooks.onReplaced?.(id);
    const finished = actions.reduce(finishedAfterAction, before.finished ?? []);
    const running =
      snapshot.status === 'active' ? runningChildren(snapshot, finished, unnamed) : [];
    for (const [systemId, found] of this.#lookups) {
      const actor = running.find(({ id }) => id === found.id)?.actor;
      if (actor !== found && !before.pending.some((child) => actor && child.actor === actor))
        this.#hooks.onGap?.(
          `the system id ${systemId} may have been released; set \`children: true\``,
        );
    }
    // The children in the option `from` are the user's own actors.
    for (const { actor } of running)
      if (actor && hostedActor.parentOf(actor) === self) this.#hooks.onStub?.(actor);
    return {
      snapshot,
      finished,
      pending: running.map(({ id, actor }) => ({
        id,
        actor,
        logic: actor && hostedActor.logicOf(actor),
      })),
      started: actions.reduce(startedAfterAction, []),
      lines: [...this.#takenTransitions],
      clock: clockAfter(before.clock, actions, self),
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

export function transitionsOf({ transitions, always = [] }: StateNode): AnyTransitionDefinition[] {
  return [...transitions.values(), always].flat();
}

function namedTransitionsIn({ transitions, always = [] }: StateNode, name: string) {
  return [...transitions, ['always', always] as const].flatMap(([event, candidates]) =>
    candidates.map(
      (transition, index) => [transition, `${name}: ${event} line ${index + 1}`] as const,
    ),
  );
}
