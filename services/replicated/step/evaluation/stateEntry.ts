/**
 * Enters the states that a deploy makes active, such as a new region or substate.
 *
 * No transition of a chart can enter one region without exiting its siblings. So the states are
 * active already, and XState takes one targetless transition with the actions of their entry, in
 * its usual order: entry actions, timers, invocations, and the actions of `initial`. Raised events
 * and `always` transitions follow in the same macrostep. Work that has moved into such a state
 * continues, so the transition does not start it.
 */
import {
  type AnyActorRef,
  type AnyMachineSnapshot,
  type AnyStateNode,
  type AnyTransitionDefinition,
  enqueueActions,
  raise,
  spawnChild,
} from 'xstate';
import {
  activeStateNodes,
  afterEventType,
  hostedActor,
  type Invocation,
  withSelectedTransition,
} from '../../../../machines/xstate/xstateInternals.js';
import { RealDate } from '../../sandbox/virtualDate.js';
import { withCheckedDelay } from './checkedDelays.js';
import { type ActorUpgrade, eventWithoutData } from './upgradeStep.js';

/** The type of the event that the entry actions get. */
export const entryEventType = 'xstate.enter';

export const entryRemedy = 'set the new state in `migrate`';

/** Returns a state's entry actions as written, without those that start its timers. */
export function entryActionsOf({ config }: AnyStateNode): readonly unknown[] {
  return [config.entry ?? []].flat();
}

/** Returns the actions of the `initial` transition that leads to a state. */
export function initialActionsOf(node: AnyStateNode): readonly unknown[] {
  const initial = node.parent?.type === 'compound' ? node.parent.initial : undefined;
  return initial?.target.includes(node) ? initial.actions : [];
}

export function hasEntryActions(node: AnyStateNode): boolean {
  return entryActionsOf(node).length + initialActionsOf(node).length > 0;
}

export function startsOnEntry({ entered }: ActorUpgrade, invocation: Invocation): boolean {
  return entered.some(({ invoke }) => invoke.includes(invocation));
}

export interface EntryHost {
  /** Returns the latest child that `parent` has created under this id. */
  childOf(parent: AnyActorRef, id: string): AnyActorRef;
  reject(reason: string): void;
}

/** Enters the new states of all actors of one instance. */
export class StateEntry {
  readonly #host: EntryHost;
  readonly #waiting: Map<AnyActorRef, ActorUpgrade>;
  /** An entry action may send to a child that its state invokes, before that child exists. */
  readonly #standIns = new Map<object, () => AnyActorRef>();

  constructor(host: EntryHost, upgrades: Iterable<readonly [AnyActorRef, ActorUpgrade]>) {
    this.#host = host;
    this.#waiting = new Map(upgrades);
  }

  run(): void {
    for (const actor of this.#waiting.keys()) this.#enter(actor);
  }

  /** Returns the actor that gets an event for `target`, once it has entered its own new states. */
  prepareReceiver(target: AnyActorRef): AnyActorRef {
    this.#enter(target);
    return this.#standIns.get(target)?.() ?? target;
  }

  #enter(actor: AnyActorRef): void {
    const upgrade = this.#waiting.get(actor);
    this.#waiting.delete(actor);
    if (upgrade === undefined || !hostedActor.isRunning(actor)) return;
    const subject = `the entry into ${upgrade.entered[0]!.id}`;
    const event = eventWithoutData(entryEventType, (field) => {
      // An action may log the whole event.
      if (field === 'toJSON') return;
      const problem = `${subject} leads to code that reads event.${field}, but has no event`;
      this.#host.reject(`${problem}; use the context, or ${entryRemedy}`);
    });
    const snapshot = actor.getSnapshot() as AnyMachineSnapshot;
    const children = { ...snapshot.children };
    for (const { id } of upgrade.invocations.filter((it) => startsOnEntry(upgrade, it))) {
      children[id] = { id };
      this.#standIns.set(children[id], () => this.#host.childOf(actor, id));
    }
    const stored = Object.entries(snapshot.context ?? {});
    const checkContext = enqueueActions(({ context }) => {
      const [field] = stored.find(([name, old]) => !keepsData(old, context[name])) ?? [];
      if (field === undefined) return;
      const problem = `${subject} would replace the data in context.${field}`;
      this.#host.reject(`${problem}; keep a stored value in the action, or ${entryRemedy}`);
    });
    const transition = transitionOf(activeStateNodes(snapshot)[0]!, upgrade, checkContext);
    hostedActor.setSnapshot(
      actor,
      withSelectedTransition({ ...snapshot, children }, event, transition),
    );
    hostedActor.enqueue(actor, event);
    // A deploy must not end a child, even if its parent has an `onError`.
    const { status, error } = actor.getSnapshot() as AnyMachineSnapshot;
    if (status !== 'error') return;
    const problem = `${subject} throws (${Object(error).message ?? error})`;
    this.#host.reject(`${problem}; correct it, or ${entryRemedy}`);
  }
}

/** Whether `next` has all the data of `old`. `0` and `false` are data, but `''` is none. */
function keepsData(old: unknown, next: any): boolean {
  if (old === undefined || old === null || old === '' || Object.is(old, next)) return true;
  if (typeof old !== 'object') return false;
  if (old instanceof RealDate) return old.getTime() === next?.getTime?.();
  if (old instanceof Set) return [...old].every((it) => next?.has?.(it));
  if (old instanceof Map)
    return [...old].every(([key, it]) => next?.has?.(key) && keepsData(it, next.get(key)));
  // An actor has cyclic references, and only the same actor can stand for it.
  if (typeof Object(old).send === 'function') return false;
  return Object.entries(old).every(([key, it]) => key in Object(next) && keepsData(it, next[key]));
}

function transitionOf(
  source: AnyStateNode,
  { entered, delays, invocations }: ActorUpgrade,
  lastAction: unknown,
): AnyTransitionDefinition {
  const startTimer = ({ node, delay }: ActorUpgrade['delays'][number]): unknown => {
    const type = afterEventType(node.id, delay);
    return raise({ type }, { id: type, delay } as never);
  };
  const startChild = ({ src, id, systemId, input, onSnapshot }: Invocation): unknown =>
    spawnChild(src, { id, systemId, input, syncSnapshot: Boolean(onSnapshot) } as never);
  const written = entered.flatMap((node) => [
    ...initialActionsOf(node),
    ...entryActionsOf(node),
    ...delays.filter((it) => it.node === node).map(startTimer),
    ...node.invoke.filter((it) => invocations.includes(it)).map(startChild),
  ]);
  const actions = [...written.map(withCheckedDelay), lastAction];
  return { source, eventType: entryEventType, target: undefined, reenter: false, actions } as never;
}
