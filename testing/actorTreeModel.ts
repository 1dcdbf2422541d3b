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
  type AnyMachineSnapshot,
  type AnyStateMachine,
  type AnyTransitionDefinition,
  type EventObject,
  fromTransition,
  StateMachine,
} from 'xstate';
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
} from '../machines/xstateInternals.js';
import {
  canReceive,
  clockAtNextTimer,
  finishedAfter,
  initialClock,
  type Model,
  type ModelClock,
  type ModelState,
  statesIn,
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
  readonly #platform = new ModelPlatform();

  constructor(machine: AnyStateMachine, input: unknown) {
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
    return (state as TreeState).tree.deliveryOf(event) !== undefined;
  }

  step(state: ModelState, event: EventObject): ModelState {
    const { deliveries, tree, clock } = state as TreeState;
    const delivery = tree.deliveryOf(event);
    return delivery === undefined ? state : this.#replay([...deliveries, delivery], clock);
  }

  fireNextTimer(state: ModelState): ModelState {
    const { deliveries, clock } = state as TreeState;
    const { target = 0, event } = clock.timers[0]!;
    return this.#replay([...deliveries, { target, event }], clockAtNextTimer(clock));
  }

  /** Rebuilds the actors by replaying `deliveries`. `clock` is the time before the last of them. */
  #replay(deliveries: readonly Delivery[], clock: ModelClock): TreeState {
    const tree = this.#platform.runStep(0, () => {
      const rebuilt = new ActorTree(this.#machine, this.#input, this.#names);
      for (const delivery of deliveries) rebuilt.deliver(delivery, clock);
      return rebuilt;
    });
    const [snapshot, ...children] = tree.runningMachines().map((actor) => actor.getSnapshot());
    if (snapshot.status === 'error') throw snapshot.error;
    return { snapshot, children, lines: tree.lines, clock: tree.clock, deliveries, tree };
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

/** A live tree of XState actors. It records the transitions and timers of its latest step. */
class ActorTree implements SystemHost {
  lines: string[] = [];
  clock = initialClock;
  #finished: readonly AnyActorRef[] = [];
  /** The parent of the root, which is outside the model. */
  #parent: AnyActorRef | undefined;
  readonly #names: TransitionNames;
  readonly #system = new HostedSystem(this);
  readonly #actors: AnyActorRef[] = [];

  constructor(machine: AnyStateMachine, input: unknown, names: TransitionNames) {
    this.#names = names;
    const root = this.#system.createRoot(machine, machine.id, input);
    // Ignore errors here and read them from the snapshot. XState throws unobserved ones globally.
    root.subscribe({ error: () => {} });
    root.start();
  }

  deliver({ target, event }: Delivery, clock: ModelClock): void {
    this.lines = [];
    this.clock = clock;
    const receiver = this.#actors[target]!;
    this.#finished = finishedAfter(event, receiver.getSnapshot(), this.#finished);
    this.relay(receiver, event);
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
    // The model runs child machines, so the test must not inject their done or error events.
    if (builtIn?.isOfActor === true && childNamed(builtIn.about) !== undefined) return undefined;
    const receiver = machines.find((actor) =>
      canReceive(event, actor.getSnapshot() as AnyMachineSnapshot, this.#finished),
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
    if (isMachine(logic)) this.#names.add(logic, `${logic.id} > `);
    else hostedActor.setLogic(actor, inertLogic);
    const withoutEffects = (action: BoundAction): BoundAction =>
      actionsToRun.has(action.type) ? action : { ...action, exec: undefined };
    hostedActor.intercept(actor, withoutEffects, () => {});
  }

  onMicrostep(_: AnyActorRef, __: EventObject, taken: readonly AnyTransitionDefinition[]): void {
    for (const transition of taken) {
      const name = this.#names.nameOf(transition);
      if (name !== undefined) this.lines.push(name);
    }
  }

  relay(target: AnyActorRef, event: EventObject): void {
    if (!hostedActor.isStopped(target)) hostedActor.enqueue(target, event);
  }

  schedule({ source, target, event, delay, id }: ScheduledEvent): void {
    if (target === this.#parent) return;
    const [owner, receiver] = [this.#actors.indexOf(source), this.#actors.indexOf(target)];
    this.clock = withTimer(this.clock, { event, id, delayMs: delay, owner, target: receiver });
  }

  cancel(source: AnyActorRef, id: string): void {
    this.clock = withoutTimer(this.clock, id, this.#actors.indexOf(source));
  }

  cancelAll(source: AnyActorRef): void {
    const owner = this.#actors.indexOf(source);
    const timers = this.clock.timers.filter((timer) => timer.owner !== owner);
    this.clock = { ...this.clock, timers };
  }
}

function isMachine(logic: unknown): logic is AnyStateMachine {
  return logic instanceof StateMachine;
}
