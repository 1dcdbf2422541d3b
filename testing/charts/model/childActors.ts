/** The invoked and spawned actors that a model does not run. Each of them ends at most once. */
import type { AnyActorRef, AnyMachineSnapshot, AnyStateMachine, EventObject } from 'xstate';
import {
  activeNodes,
  type BuiltInActionParams,
  builtInActionTypes,
  type ExecutedAction,
  hostedActor,
  isPromiseLogic,
  parseBuiltInEvent,
} from '../../../machines/xstate/xstateInternals.js';

export interface Child {
  readonly id: string;
  /** Undefined if the actor has no implementation, or if the start state lists no children. */
  readonly actor: AnyActorRef | undefined;
}

/** A child whose events the test supplies, and that has not ended. */
export interface PendingChild extends Child {
  readonly logic: unknown;
}

/**
 * Returns the children of a state that are not `finished`. XState keeps listing those. It lists
 * only the latest child of a `spawnChild` without an id, so `unnamed` supplies such promises.
 */
export function runningChildren(
  snapshot: AnyMachineSnapshot,
  finished: readonly Child[],
  unnamed: readonly AnyActorRef[] = [],
): Child[] {
  const { children } = snapshot;
  const ids = new Set(Object.keys(children).filter((id) => children[id] !== undefined));
  for (const { invoke } of activeNodes(snapshot)) for (const { id } of invoke) ids.add(id);
  for (const { id, actor } of finished) if (children[id] === actor) ids.delete(id);
  const listed = [...ids].map((id) => ({ id, actor: children[id] }));
  if (unnamed.length === 0) return listed;
  return [
    ...listed.filter(({ actor }) => !unnamed.includes(actor)),
    ...[...new Set(unnamed)]
      .filter((actor) => !finished.some(({ id }) => id === actor.id))
      .map((actor) => ({ id: actor.id, actor })),
  ];
}

/** Whether a child ends like a promise. One without an implementation is taken to. */
export function isPromise({ logic }: Pick<PendingChild, 'logic'>): boolean {
  return logic === undefined || (!isMachine(logic) && isPromiseLogic(logic));
}

export function isUnnamedPromise(child: Pick<PendingChild, 'id' | 'logic'>): boolean {
  return isGeneratedId(child.id) && isPromise(child);
}

/** Returns the promises without an id that a step inherits or spawns, the oldest first. */
export function unnamedPromises(
  pending: readonly Child[],
  actions: readonly ExecutedAction[],
  { children }: AnyMachineSnapshot,
): AnyActorRef[] {
  const actors = Object.values<AnyActorRef>(children);
  for (const { actor } of pending) if (actor) actors.push(actor);
  for (const { type, params } of actions)
    if (type === builtInActionTypes.spawnChild) actors.push(Object(params).actorRef);
  return actors
    .filter(
      (actor) => actor && isUnnamedPromise({ id: actor.id, logic: hostedActor.logicOf(actor) }),
    )
    .sort((a, b) => Number(a.id.slice(2)) - Number(b.id.slice(2)));
}

/** Returns a child's id in test events. Pending promises without an id are numbered from 1. */
export function testIdOf(child: PendingChild, pending: readonly PendingChild[]): string {
  if (!isUnnamedPromise(child)) return child.id;
  return `(spawned ${pending.filter(isUnnamedPromise).indexOf(child) + 1})`;
}

/** Returns a test event as the machine gets it, with a promise's own id in place of its number. */
export function withOwnId(event: EventObject, pending: readonly PendingChild[]): EventObject {
  if (!event.type.includes('.(spawned ')) return event;
  const testId = actorEndedBy(event);
  const actorId = pending.find((child) => testIdOf(child, pending) === testId)?.id;
  if (actorId === undefined) return event;
  const own = { type: event.type.replace(testId!, actorId), actorId };
  // A copy would count as a read of the payload.
  const holderOf = (name: PropertyKey): object => (Object.hasOwn(own, name) ? own : event);
  return new Proxy(own, {
    get: (_, name) => Reflect.get(holderOf(name), name),
    has: (_, name) => name in holderOf(name),
    ownKeys: () => Reflect.ownKeys({ ...event, ...own }),
    getOwnPropertyDescriptor: (_, name) =>
      Reflect.getOwnPropertyDescriptor({ ...event, ...own }, name),
  });
}

/**
 * Whether `event` can be sent in a state. Events from an invoked or spawned actor can be sent only
 * while that actor is running. Timer events cannot be sent at all: the clock fires them.
 */
export function canReceive(
  { type }: EventObject,
  snapshot: AnyMachineSnapshot,
  finished: readonly Child[] = [],
): boolean {
  const builtIn = parseBuiltInEvent(type);
  if (builtIn?.isOfActor !== true) return builtIn?.kind !== 'after';
  return runningChildren(snapshot, finished).some(({ id }) => id === builtIn.about);
}

/** Returns the id of the actor that `event` ends, if it is a done or error event. */
export function actorEndedBy({ type }: EventObject): string | undefined {
  const builtIn = parseBuiltInEvent(type);
  return builtIn?.isOfActor === true && builtIn.kind !== 'snapshot' ? builtIn.about : undefined;
}

/** Returns the children that have finished, once `snapshot` receives `event`. */
export function finishedAfterEvent(
  finished: readonly Child[],
  event: EventObject,
  snapshot: AnyMachineSnapshot,
): readonly Child[] {
  const id = actorEndedBy(event);
  return id === undefined ? finished : [...finished, { id, actor: snapshot.children[id] }];
}

/** Returns the children that have finished, without one that `action` starts again or stops. */
export function finishedAfterAction(
  finished: readonly Child[],
  { type, params }: ExecutedAction,
): readonly Child[] {
  const { id } = Object(params) as BuiltInActionParams;
  if (type === builtInActionTypes.spawnChild) return finished.filter((child) => child.id !== id);
  // An invocation that `stopChild` ends still belongs to an active state.
  if (type === builtInActionTypes.stopChild && id !== undefined)
    return [...finished.filter((child) => child.id !== id), { id, actor: undefined }];
  return finished;
}

/** Returns the ids of the children that have started, including one that `action` starts. */
export function startedAfterAction(
  started: readonly string[],
  { type, params }: ExecutedAction,
): readonly string[] {
  return type === builtInActionTypes.spawnChild
    ? [...started, String((params as BuiltInActionParams).id)]
    : started;
}

/** Whether an id is one that XState gives a spawned actor. It differs from run to run. */
export function isGeneratedId(id: string): boolean {
  return /^(?:x:\d+|undefined)$/u.test(id);
}

export function isMachine(logic: unknown): logic is AnyStateMachine {
  return 'getStateNodeById' in Object(logic);
}

/** Whether a state has a child machine, even one that has ended by itself. */
export function hasChildMachine({ children }: AnyMachineSnapshot): boolean {
  return Object.values<AnyActorRef | undefined>(children).some(
    (child) => child !== undefined && isMachine(hostedActor.logicOf(child)),
  );
}

export function isActor(value: object): value is AnyActorRef {
  return 'sessionId' in value && 'getSnapshot' in value;
}

export function childName({ id }: { readonly id: string }): string {
  return isGeneratedId(id) ? 'a spawned actor' : `the actor ${id}`;
}
