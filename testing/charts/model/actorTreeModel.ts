/**
 * Runs a machine and its child machines as a model. The actors are XState's own, without side
 * effects: plain actions do not run, and children that are not machines never act by themselves.
 *
 * Actors are mutable, so each step rebuilds them by replaying the events that led to its state.
 */

import {
  type AnyActorLogic,
  type AnyActorRef,
  type AnyEventObject,
  type AnyStateMachine,
  type AnyTransitionDefinition,
  type EventObject,
  fromTransition,
} from 'xstate';
import { LoopDetector } from '../../../machines/xstate/loopDetector.js';
import { statesIn } from '../../../machines/xstate/stateNodes.js';
import {
  type BoundAction,
  builtInActionTypes,
  giveIdleParent,
  HostedSystem,
  hostedActor,
  implementationsOf,
  invokedSources,
  parseBuiltInEvent,
  type ScheduledEvent,
  type SystemHost,
} from '../../../machines/xstate/xstateInternals.js';
import {
  actorEndedBy,
  type Child,
  finishedAfterAction,
  finishedAfterEvent,
  isMachine,
  isUnnamedPromise,
  type PendingChild,
  runningChildren,
  startedAfterAction,
  withOwnId,
} from './childActors.js';
import {
  clockAtNextTimer,
  initialClock,
  type Model,
  type ModelClock,
  type ModelHooks,
  type ModelState,
  throwIfFailed,
  transitionNames,
  withoutTimer,
  withTimer,
} from './model.js';
import { ModelPlatform } from './modelPlatform.js';

export const toChildType = 'raftchart.toChild';

interface ChildEvent extends EventObject {
  readonly child: string;
  readonly event: EventObject;
}

/**
 * Returns a test event that goes directly to a child machine, named by its `id` or `systemId`. The
 * system under test gets `{ type: 'raftchart.toChild', child, event }`.
 */
export function toChild(child: string, event: AnyEventObject): never {
  return { type: toChildType, child, event } satisfies ChildEvent as never;
}

/** An event, and the number of its receiving actor. Actors are numbered in creation order. */
interface Delivery {
  readonly target: number;
  readonly atMs?: number;
  readonly event: EventObject;
}

interface TreeState extends ModelState {
  readonly deliveries: readonly Delivery[];
  readonly tree: ActorTree;
}

export class ActorTreeModel implements Model {
  readonly #machine: AnyStateMachine;
  readonly #input: unknown;
  readonly #names = new TransitionNames();
  readonly #platform: ModelPlatform;
  readonly #hooks: ModelHooks;

  constructor(machine: AnyStateMachine, input: unknown, hooks: ModelHooks) {
    this.#hooks = hooks;
    this.#platform = hooks.platform ?? new ModelPlatform();
    this.#machine = machine;
    this.#input = input;
    this.#names.add(machine, '');
  }

  get lines(): readonly string[] {
    return this.#names.all();
  }

  initialState(): ModelState {
    return this.#replay([], initialClock);
  }

  canReceive(state: ModelState, event: EventObject): boolean {
    return (state as TreeState).tree.deliveryOf(withOwnId(event, state.pending)) !== undefined;
  }

  step(state: ModelState, event: EventObject): ModelState {
    const { deliveries, tree, clock } = state as TreeState;
    const delivery = tree.deliveryOf(withOwnId(event, state.pending));
    return delivery === undefined
      ? state
      : this.#replay([...deliveries, { ...delivery, atMs: clock.nowMs }], clock);
  }

  fireNextTimer(state: ModelState): ModelState {
    const { deliveries, clock } = state as TreeState;
    const { target = 0, event, dueMs } = clock.timers[0]!;
    return this.#replay([...deliveries, { target, event, atMs: dueMs }], clockAtNextTimer(clock));
  }

  /** Rebuilds the actors by replaying `deliveries`. `clock` is the time before the last of them. */
  #replay(deliveries: readonly Delivery[], clock: ModelClock): TreeState {
    let lastEvent: EventObject | undefined;
    const tree = this.#platform.runStep(0, () => {
      this.#platform.nowMs = 0;
      const rebuilt = new ActorTree(this.#machine, this.#input, this.#names, this.#hooks);
      this.#hooks.onRebuilt?.(rebuilt.actors[0]!.getSnapshot());
      for (const delivery of deliveries) {
        // A chart that depends on chance may leave the path of the previous replay.
        if (!rebuilt.canDeliver(delivery)) break;
        this.#platform.nowMs = delivery.atMs ?? 0;
        rebuilt.deliver(delivery, clock);
        lastEvent = delivery.event;
      }
      return rebuilt;
    });
    const [snapshot, ...children] = tree.runningMachines().map((actor) => actor.getSnapshot());
    throwIfFailed(snapshot, lastEvent, this.#hooks);
    const { lines, started, actors } = tree;
    const pending = snapshot.status === 'active' ? tree.pendingChildren() : [];
    return {
      snapshot,
      children,
      lines,
      started,
      actors,
      pending,
      clock: tree.clock,
      deliveries,
      tree,
    };
  }
}

/**
 * Names the transitions of a machine and its children. For example, `payment > open: pay line 1` is
 * the first transition for the event `pay` in state `open` of the child `payment`.
 */
class TransitionNames {
  readonly #machines = new Set<AnyStateMachine>();
  readonly #names = new Map<AnyTransitionDefinition, string>();

  add(machine: AnyStateMachine, prefix: string): void {
    if (this.#machines.has(machine)) return;
    this.#machines.add(machine);
    for (const [transition, name] of transitionNames(machine))
      this.#names.set(transition, prefix + name);
    const inlineChildren = statesIn(machine.root).flatMap(invokedSources).filter(isMachine);
    const namedChildren = Object.entries(implementationsOf(machine).actors);
    for (const [name, logic] of [
      ...namedChildren,
      ...inlineChildren.map((child) => [child.id, child] as const),
    ])
      if (isMachine(logic)) this.add(logic, `${prefix}${name} > `);
  }

  nameOf(transition: AnyTransitionDefinition): string | undefined {
    return this.#names.get(transition);
  }

  all(): readonly string[] {
    return [...this.#names.values()];
  }
}

const inertLogic: AnyActorLogic = fromTransition(() => undefined, undefined);

const { raise, sendTo, cancel, spawnChild, stopChild } = builtInActionTypes;
const actionsToRun: ReadonlySet<string> = new Set([raise, sendTo, cancel, spawnChild, stopChild]);

/** XState cannot start a machine whose initial state invokes an unimplemented actor. */
function allowMissingChildren(actor: AnyActorRef): void {
  const start = actor.start.bind(actor);
  actor.start = () => {
    const { children = {} } = actor.getSnapshot();
    for (const id of Object.keys(children)) if (children[id] === undefined) delete children[id];
    return start();
  };
}

/** A live tree of XState actors. It records the transitions and timers of its latest step. */
class ActorTree implements SystemHost {
  lines: string[] = [];
  started: readonly string[] = [];
  clock = initialClock;
  /** The finished children of each machine. */
  readonly #finished = new Map<AnyActorRef, readonly Child[]>();
  /** The real logic of each actor that does not run, until the actor gets its result. */
  readonly #stubs = new Map<AnyActorRef, AnyActorLogic>();
  readonly #hooks: ModelHooks;
  /** The parent of the root, which is outside the model. */
  #parent: AnyActorRef | undefined;
  readonly #names: TransitionNames;
  readonly #loops = new LoopDetector();
  readonly #system = new HostedSystem(this);
  readonly #actors: AnyActorRef[] = [];

  constructor(machine: AnyStateMachine, input: unknown, names: TransitionNames, hooks: ModelHooks) {
    this.#hooks = hooks;
    this.#names = names;
    this.#loops.run(() => {
      const root = this.#system.createRoot(machine, machine.id, input);
      // Ignore errors here and read them from the snapshot. XState throws unobserved ones globally.
      root.subscribe({ error: () => {} });
      root.start();
    });
    this.#reportStubs();
  }

  get actors(): readonly AnyActorRef[] {
    return this.#actors;
  }

  canDeliver({ target, event }: Delivery): boolean {
    const receiver = this.#actors[target];
    if (receiver === undefined || this.#actors[0]!.getSnapshot().status === 'error') return false;
    return actorEndedBy(event) === undefined || isMachine(hostedActor.logicOf(receiver));
  }

  deliver({ target, event }: Delivery, clock: ModelClock): void {
    this.lines = [];
    this.started = [];
    this.clock = clock;
    const receiver = this.#actors[target]!;
    const endedId = actorEndedBy(event);
    if (endedId !== undefined) {
      const snapshot = receiver.getSnapshot();
      this.#finished.set(receiver, finishedAfterEvent(this.#finishedOf(receiver), event, snapshot));
      this.#stubs.delete(snapshot.children[endedId]);
    }
    this.#loops.run(() => this.relay(receiver, event));
    this.#reportStubs();
  }

  #finishedOf(machine: AnyActorRef): readonly Child[] {
    return this.#finished.get(machine) ?? [];
  }

  #reportStubs(): void {
    for (const actor of this.#stubs.keys()) {
      if (!hostedActor.isRunning(actor)) continue;
      this.#hooks.onStub?.(actor);
      const { status, children } = hostedActor.parentOf(actor)!.getSnapshot();
      if (status === 'active' && (children[actor.id] ?? actor) !== actor)
        this.#hooks.onReplaced?.(actor.id);
    }
  }

  pendingChildren(): PendingChild[] {
    return this.runningMachines().flatMap((machine) => this.#pendingOf(machine));
  }

  #pendingOf(machine: AnyActorRef): PendingChild[] {
    const unnamed = [...this.#stubs]
      .filter(
        ([actor, logic]) =>
          hostedActor.parentOf(actor) === machine && isUnnamedPromise({ id: actor.id, logic }),
      )
      .map(([actor]) => actor);
    return runningChildren(machine.getSnapshot(), this.#finishedOf(machine), unnamed)
      .filter(({ actor }) => actor === undefined || this.#stubs.has(actor))
      .map(({ id, actor }) => ({ id, actor, logic: actor && this.#stubs.get(actor) }));
  }

  /** Returns the root, and the child machines that have not ended. */
  runningMachines(): readonly AnyActorRef[] {
    return this.#actors.filter(
      (actor, number) =>
        number === 0 || (hostedActor.isRunning(actor) && isMachine(hostedActor.logicOf(actor))),
    );
  }

  /** Finds the receiver of a test event. Returns undefined if the event cannot happen now. */
  deliveryOf(event: EventObject): Delivery | undefined {
    const machines = this.runningMachines();
    const deliveryTo = (actor: AnyActorRef | undefined, delivered: EventObject) =>
      actor && { target: this.#actors.indexOf(actor), event: delivered };
    const childNamed = (id: string) =>
      machines.slice(1).find((actor) => actor.id === id || actor === this.#system.get(id));
    if (event.type === toChildType) {
      const { child, event: innerEvent } = event as ChildEvent;
      return deliveryTo(childNamed(child), innerEvent);
    }
    const builtIn = parseBuiltInEvent(event.type);
    if (builtIn?.kind === 'after') return undefined;
    if (builtIn?.isOfActor !== true) return deliveryTo(machines[0], event);
    // The model runs child machines, so the test must not inject their done or error events.
    const receiver = machines.find((actor) =>
      this.#pendingOf(actor).some(({ id }) => id === builtIn.about),
    );
    return deliveryTo(receiver, event);
  }

  nextSessionId(): string {
    return `x:${this.#actors.length}`;
  }

  onCreated(actor: AnyActorRef): void {
    if (this.#actors.length === 0) this.#parent = giveIdleParent(actor);
    this.#actors.push(actor);
    const logic = hostedActor.logicOf(actor);
    if (isMachine(logic)) {
      this.#names.add(logic, `${logic.id} > `);
      this.#hooks.onMachine?.(logic);
      allowMissingChildren(actor);
    } else {
      this.#stubs.set(actor, logic);
      hostedActor.setLogic(actor, inertLogic);
    }
    const withoutEffects = (action: BoundAction): BoundAction => {
      this.#hooks.onAction?.(action);
      this.started = startedAfterAction(this.started, action);
      this.#finished.set(actor, finishedAfterAction(this.#finishedOf(actor), action));
      return actionsToRun.has(action.type) ? action : { ...action, exec: undefined };
    };
    hostedActor.intercept(actor, withoutEffects, () => {});
  }

  onMicrostep(_: AnyActorRef, __: EventObject, taken: readonly AnyTransitionDefinition[]): void {
    this.#loops.onMicrostep(taken);
    for (const transition of taken) {
      const name = this.#names.nameOf(transition);
      if (name !== undefined) this.lines.push(name);
    }
  }

  /** Gives an event for an outside actor to the hook for it, and returns whether it did. */
  #divert(target: AnyActorRef, event: EventObject): boolean {
    if (target === this.#parent || this.#actors.includes(target)) return false;
    this.#hooks.sendOutside?.(target, event);
    return this.#hooks.sendOutside !== undefined;
  }

  relay(target: AnyActorRef, event: EventObject): void {
    if (this.#divert(target, event)) return;
    if (!hostedActor.isStopped(target)) hostedActor.enqueue(target, event);
  }

  schedule({ source, target, event, delay, id }: ScheduledEvent): void {
    if (target === this.#parent || this.#divert(target, event)) return;
    const [owner, receiver] = [this.#actors.indexOf(source), this.#actors.indexOf(target)];
    this.clock = withTimer(this.clock, { event, id, delayMs: delay, owner, target: receiver });
  }

  cancel(source: AnyActorRef, id: string): void {
    this.clock = withoutTimer(this.clock, id, this.#actors.indexOf(source));
  }

  cancelAll(source: AnyActorRef): void {
    const owner = this.#actors.indexOf(source);
    const timers = this.clock.timers.filter(
      (timer) => timer.owner !== owner || this.clock.uncancellable?.includes(timer),
    );
    this.clock = { ...this.clock, timers };
  }
}
